import type { z } from "zod";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import type { EntryId, Handle, PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { Entry } from "../../state/journal/types.ts";
import type { bootstrapPayload, CephAccess } from "../decisions.ts";
import type { Order } from "./agent.ts";
import type { Executor, Outcome } from "./controller.ts";
import type { PlannerDeps } from "./planner-deps.ts";

/** Secrets of Ceph, kept in etcd. */
export type CephSecrets = Readonly<z.infer<typeof bootstrapPayload>>;

export interface ExecutorDeps extends Pick<PlannerDeps, "ceph" | "isAway" | "removals" | "services"> {
  /** The secrets, made at the first asking; fenced by the lease. */
  readonly secrets: () => Promise<CephSecrets>;
  readonly access: (signal: AbortSignal) => Promise<CephAccess>;
  /** Hand an order to a node's agent and wait for its result. */
  readonly order: (peer: PeerId, order: Order, signal: AbortSignal) => Promise<Json>;
  /** Record that the entry is in an agent's hands: from now on only its acknowledgement can end it early. */
  readonly handed: (entry: EntryId) => Promise<void>;
  /** Give the entry a new number, because its agent has obeyed a later one. */
  readonly restamp: (entry: EntryId) => Promise<Entry>;
  /** Ask an agent for its durable promise not to carry the entry out; false when it has been. */
  readonly cancel: (peer: PeerId, entry: Entry, signal: AbortSignal) => Promise<boolean>;
  readonly voters: VoterChange;
  /** The node is dead and is being removed, or was: nothing waits for it, and no promise of its agent is needed. */
  readonly isGone: (peer: PeerId) => boolean;
  /** Whether the mesh has a connection to it now. */
  readonly isConnected: (peer: PeerId) => boolean;
  /** Milliseconds that one Ceph command may take now: under half of what is left of the lease. */
  readonly callMs: () => number;
  /** The current number of an entry: it may have been re-stamped. */
  readonly current: (entry: EntryId) => Entry;
  /** The secrets that follow the present ones: made once for each decision. */
  readonly nextSecrets: (entry: Entry) => Promise<CephSecrets>;
  /** Fenced by the lease. */
  readonly keepSecrets: (secrets: CephSecrets) => Promise<void>;
  /** Members that are alive, by handle. */
  readonly alive: () => ReadonlyMap<string, PeerId>;
  /** Own addresses of a living member; null of one that is away. */
  readonly addressesOf: (peer: PeerId) => readonly string[] | null;
  /** Use this to reach Ceph from now on, on this node. */
  readonly adopt: (access: CephAccess) => Promise<void>;
}

export interface VoterChange {
  /** Take the etcd member with this id out, if it is still there; never one that has joined since. */
  remove(memberId: string, handle: Handle): Promise<void>;
  /** Take the voter or learner of this name out; done when it is no longer in etcd. */
  takeOut(handle: Handle, signal: AbortSignal): Promise<void>;
  /** Make the node a learner if it is neither that nor a voter; the members of etcd afterwards. */
  addLearner(handle: Handle): Promise<readonly { handle: Handle; peer: PeerId }[]>;
  /** Promote, waiting until the learner has caught up. */
  promote(handle: Handle, signal: AbortSignal): Promise<void>;
}

/** What the engine does for any executor. */
export interface ExecutorTools {
  /** Throws NOT_INITIALIZED before Ceph is there. */
  readonly ceph: () => CephCommands;
  /** Hand the entry to its agent. */
  readonly give: (entry: Entry, payload: Json, signal: AbortSignal) => Promise<Json>;
  readonly withdraw: (entry: Entry, reason: string, signal: AbortSignal) => Promise<Outcome>;
}

/** A feature's executors, by the kind of decision. */
export type Executors = (deps: ExecutorDeps, tools: ExecutorTools) => Record<string, Executor>;

/** For several commands in a row: each gets the time that the lease leaves when it begins. */
export function withinLease(callMs: () => number, signal: AbortSignal): CallOptions {
  return {
    get deadlineMs(): number {
      return callMs();
    },
    signal,
  };
}
