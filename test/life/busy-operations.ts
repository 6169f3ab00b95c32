// The commands and faults of a busy period. None of them waits for its result.
import type { RouteName } from "#features/routes.ts";
import type { BusyOwner } from "./busy-owner.ts";
import { pick } from "./choice.ts";
import type { SeenOsd } from "./observation.ts";

/** What a step acts on. `variant` chooses everything else. */
export interface Target {
  readonly host: string;
  readonly osd: SeenOsd;
  readonly variant: number;
  readonly confirms: boolean;
}

export interface BusyOperation {
  /** Empty for a fault. */
  readonly routes: readonly RouteName[];
  readonly weight: number;
  run(busy: BusyOwner, target: Target): unknown;
}

/** The longest outage lets Ceph mark OSDs out. */
const outageSeconds = (variant: number): number => pick([20, 60, 20, 180, 60, 720], variant) ?? 0;
const anyHost = ({ owner }: BusyOwner, variant: number): string => pick(owner.hosts, variant) ?? "";

function downtime({ consents }: BusyOwner, confirms: boolean): object {
  consents.acceptsDowntime ||= confirms;
  return { accept_downtime: confirms };
}

export const busyOperations = {
  replaceDisk: {
    routes: ["replaceDisk"],
    weight: 15,
    run: (busy, { osd, variant, confirms }) =>
      busy.replace(osd, { isUsed: variant % 2 === 1, hasSerial: variant % 4 < 3, confirms }),
  },
  removeDisk: {
    routes: ["removeDisk"],
    weight: 2,
    run(busy, { host, osd }) {
      busy.removed.add(osd.id);
      busy.start(host, "removeDisk", { osdid: osd.id });
    },
  },
  enterMaintenance: {
    routes: ["maintenance", "recordPermit"],
    weight: 6,
    run: (busy, { host, variant }) => busy.enterMaintenance(anyHost(busy, variant), host, variant % 4 < 3),
  },
  exitMaintenance: {
    routes: ["maintenance"],
    weight: 3,
    run: (busy, { host, variant }) =>
      busy.exitMaintenance(host, pick([...busy.maintenances.keys()], variant) ?? host),
  },
  upgrade: {
    routes: ["upgrade"],
    weight: 3,
    run: (busy, { host, confirms }) =>
      busy.start(host, "upgrade", { all: true, ...downtime(busy, confirms) }),
  },
  changeConfig: {
    routes: ["changeConfig", "resetConfig"],
    weight: 3,
    run(busy, { host, variant }) {
      const key = "osd_op_num_shards";
      if (variant % 4 === 3) busy.start(host, "resetConfig", { key });
      else busy.start(host, "changeConfig", { key, value: String(variant + 1) });
    },
  },
  changeNetworks: {
    routes: ["changeNetworks"],
    weight: 2,
    run: (busy, { host, variant }) =>
      busy.start(host, "changeNetworks", { clusterNetwork: variant % 3 === 2 ? null : "198.51.100.0/24" }),
  },
  restartInTurn: {
    routes: ["restartInTurn"],
    weight: 2,
    run: (busy, { host, variant }) =>
      busy.start(host, "restartInTurn", { service: pick(["osd", "mon"], variant) }),
  },
  restartDaemon: {
    routes: ["restartOsd", "restartService"],
    weight: 3,
    run(busy, { host, osd, variant }) {
      if (variant % 2 === 1) return busy.start(host, "restartService", { service: "mon" });
      // In a smaller cluster, the command is obeyed without a check, like `disk stop`.
      if (busy.owner.hosts.length < 3) return;
      // The command has no flag for it, and also works in a cluster that cannot spare the OSD.
      busy.consents.acceptsDowntime = true;
      busy.start(osd.host, "restartOsd", { osdid: osd.id });
    },
  },
  rollOut: {
    routes: ["rebootCluster", "runUpdate", "rollOutPackage", "recordRollout"],
    weight: 4,
    run(busy, { host, variant, confirms }) {
      const consent = downtime(busy, confirms);
      if (variant % 2 === 0) busy.start(host, "rebootCluster", consent);
      else if (variant % 4 === 1) busy.start(host, "runUpdate", { reboot: "always", ...consent });
      else busy.start(host, "rollOutPackage", { path: "/package.deb", reboot: "never", ...consent });
    },
  },
  cancel: {
    routes: ["cancelJob", "cancelRollout", "cancelDiskRemoval"],
    weight: 3,
    run(busy, { host, osd, variant }) {
      const id = pick(busy.timeline.jobsOn(host), variant);
      if (variant % 3 === 0) busy.start(host, "cancelDiskRemoval", { osdid: osd.id });
      else if (id === undefined) busy.start(host, "cancelRollout", {});
      else busy.start(host, "cancelJob", { id });
    },
  },
  switchOsd: {
    routes: ["stopOsd", "startOsd"],
    weight: 2,
    run(busy, { osd: { id, host } }) {
      busy.consents.stopped.add(id);
      busy.start(host, busy.timeline.isUp(id) ? "stopOsd" : "startOsd", { osdid: id });
    },
  },
  repairCopies: {
    routes: ["repairCopies"],
    weight: 1,
    run: (busy, { host }) => busy.start(host, "repairCopies", {}),
  },
  losePower: {
    routes: [],
    weight: 4,
    run(busy, { host, variant }) {
      busy.note(`${host} is off for ${outageSeconds(variant)} seconds, and its disks get other names`);
      busy.timeline.reboot(host, outageSeconds(variant));
    },
  },
  killDaemon: {
    routes: [],
    weight: 3,
    run(busy, { host }) {
      busy.note(`microcephd on ${host} is killed`);
      busy.timeline.killDaemon(host);
    },
  },
  crashOsd: {
    routes: [],
    weight: 5,
    run(busy, { osd, variant }) {
      busy.note(`osd.${osd.id} is down for ${outageSeconds(variant)} seconds`);
      busy.timeline.crashOsd(osd.id, outageSeconds(variant));
    },
  },
  breakDisk: {
    routes: [],
    weight: 1,
    run: (busy, { osd }) => busy.timeline.breakDisk(osd.id) && busy.note(`the disk of osd.${osd.id} breaks`),
  },
  damageCopies: {
    routes: [],
    weight: 3,
    run(busy, { osd }) {
      busy.note(`a scrub finds damaged copies on osd.${osd.id}`);
      busy.timeline.damageCopies(osd.id);
    },
  },
  timeOut: {
    routes: [],
    weight: 4,
    run(busy, { variant, confirms }) {
      const [to, oneIn] = confirms
        ? (["Ceph", 10 + variant] as const)
        : (["members", 2 + (variant % 8)] as const);
      busy.note(`for two minutes, one of ${oneIn} calls to ${to} times out`);
      busy.timeline.setTimeouts({ to, oneIn, seconds: 120, seed: variant });
    },
  },
} satisfies Record<string, BusyOperation>;
