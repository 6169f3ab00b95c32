import type { Logger } from "pino";
import type { PeerId } from "#ids/ids.ts";
import type { InterfaceFact } from "./cidr.ts";
import type { Clock } from "./clock.ts";
import type { LobbyClient, LobbyDiscovery, MembershipHooks, MemberView } from "./context.ts";
import type { FormationDecisions } from "./decisions.ts";
import type { DurableStore } from "./lifecycle.ts";
import type { MembershipSettings } from "./settings.ts";

export interface MembershipOptions {
  /** Host name, as shown to people. */
  readonly name: string;
  readonly version: string;
  readonly settings?: Partial<MembershipSettings>;
  /** When the host booted, in epoch milliseconds. The join window starts then. Default: the time of construction. */
  readonly bootedAt?: number;
}

export interface MembershipDeps {
  readonly identity: { readonly peerId: PeerId };
  readonly lobby: LobbyClient;
  /** The port of this node's lobby, or null while it is not known. */
  readonly lobbyPort: () => number | null;
  readonly discovery: LobbyDiscovery;
  readonly staticPeers?: () => readonly { readonly address: string; readonly port: number }[];
  readonly store: DurableStore;
  readonly clock?: Clock;
  readonly random?: () => number;
  readonly decisions?: Partial<FormationDecisions>;
  readonly log: Logger;
  readonly interfaces: () => readonly InterfaceFact[];
  readonly disks: () => { readonly count: number; readonly bytes: number };
  /** The member's state for answering lobby requests, or null until its mesh and journal are open. */
  readonly memberView: () => MemberView | null;
  readonly hooks: MembershipHooks;
}
