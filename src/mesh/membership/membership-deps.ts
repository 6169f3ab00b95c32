import type { Logger } from "pino";
import type { PeerId } from "../../ids/ids.ts";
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
  /** Epoch milliseconds of the boot whose uptime the window counts; default: the start of this object. */
  readonly bootedAt?: number;
}

export interface MembershipDeps {
  readonly identity: { readonly peerId: PeerId };
  readonly lobby: LobbyClient;
  /** Port of the own lobby; null while it is not known. */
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
  /** What a member answers from; null until its mesh and journal are open. */
  readonly memberView: () => MemberView | null;
  readonly hooks: MembershipHooks;
}
