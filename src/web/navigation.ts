import {
  Archive,
  Bell,
  Camera,
  ChartPie,
  Container,
  Database,
  FolderOpen,
  Gauge,
  HardDrive,
  History as HistoryIcon,
  type IconNode,
  Laptop,
  LayoutDashboard,
  Power,
  Search,
  Server,
  Stethoscope,
  UserCog,
  Users as UsersIcon,
} from "lucide";
import type { ComponentType } from "preact";
import { Accounts } from "./account/accounts.tsx";
import { Alerts } from "./views/alerts.tsx";
import { Backups } from "./views/backups/backups.tsx";
import { Buckets } from "./views/buckets/buckets.tsx";
import { CapacityTrends } from "./views/capacity-trends.tsx";
import { Checks } from "./views/checks.tsx";
import { Clients } from "./views/clients.tsx";
import { Disks } from "./views/disks/disks.tsx";
import { Find } from "./views/find.tsx";
import { History } from "./views/history.tsx";
import { Nodes } from "./views/nodes.tsx";
import { Overview } from "./views/overview.tsx";
import { Performance } from "./views/performance.tsx";
import { Shares } from "./views/shares/shares.tsx";
import { Snapshots } from "./views/snapshots/snapshots.tsx";
import { System } from "./views/system.tsx";
import { Users } from "./views/users.tsx";
import { VirtualDisks } from "./views/virtual-disks.tsx";

export const groups = ["Storage", "Protection", "Cluster", "Settings"] as const;

export interface Destination {
  /** The first part of the URL's fragment. */
  readonly path: string;
  readonly title: string;
  readonly icon: IconNode;
  readonly group?: (typeof groups)[number];
  readonly View: ComponentType;
}

export const home: Destination = {
  path: "overview",
  title: "Overview",
  icon: LayoutDashboard,
  View: Overview,
};

export const destinations: readonly Destination[] = [
  home,

  { path: "shares", title: "Shares", icon: FolderOpen, group: "Storage", View: Shares },
  { path: "users", title: "Share users", icon: UsersIcon, group: "Storage", View: Users },
  { path: "buckets", title: "Buckets", icon: Container, group: "Storage", View: Buckets },
  { path: "images", title: "Virtual disks", icon: Database, group: "Storage", View: VirtualDisks },
  { path: "clients", title: "Clients", icon: Laptop, group: "Storage", View: Clients },
  { path: "capacity", title: "Capacity", icon: ChartPie, group: "Storage", View: CapacityTrends },

  { path: "alerts", title: "Alerts", icon: Bell, group: "Protection", View: Alerts },
  { path: "snapshots", title: "Snapshots", icon: Camera, group: "Protection", View: Snapshots },
  { path: "backups", title: "Backups", icon: Archive, group: "Protection", View: Backups },
  { path: "find", title: "Find a lost file", icon: Search, group: "Protection", View: Find },

  { path: "disks", title: "Disks", icon: HardDrive, group: "Cluster", View: Disks },
  { path: "nodes", title: "Nodes", icon: Server, group: "Cluster", View: Nodes },
  { path: "performance", title: "Performance", icon: Gauge, group: "Cluster", View: Performance },
  { path: "doctor", title: "Checks", icon: Stethoscope, group: "Cluster", View: Checks },
  { path: "history", title: "History", icon: HistoryIcon, group: "Cluster", View: History },

  { path: "accounts", title: "Accounts", icon: UserCog, group: "Settings", View: Accounts },
  { path: "system", title: "Updates and power", icon: Power, group: "Settings", View: System },
];
