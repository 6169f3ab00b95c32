import type { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { EntryId, Handle, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import type { bootstrapPayload, CephAccess } from "../decisions.ts";
import type { Task } from "./agent.ts";
import { minimumCallMs } from "./call-timeouts.ts";
import type { Executor, Outcome } from "./controller.ts";
import type { PlannerDeps } from "./planner-deps.ts";

/** Ceph's secrets, which are stored in etcd. */
export type CephSecrets = Readonly<z.infer<typeof bootstrapPayload>>;

export interface ExecutorDeps
  extends Pick<PlannerDeps, "ceph" | "isUnreachable" | "members" | "removals" | "services"> {
  /**
   * Returns Ceph's secrets, and creates them at the first call. The write to etcd succeeds only while this node holds
   * the lease.
   */
  readonly secrets: () => Promise<CephSecrets>;
  readonly access: (signal: AbortSignal) => Promise<CephAccess>;
  /** Sends a task to a node's agent, and waits for the result. */
  readonly sendTask: (peer: PeerId, task: Task, signal: AbortSignal) => Promise<Json>;
  /**
   * Records that the entry was sent to its agent. From then on, abandoning the entry needs the agent's acknowledgement.
   */
  readonly handed: (entry: EntryId) => Promise<void>;
  /**
   * Gives the entry a new, higher decision number. This is needed if its agent has already executed a decision with a
   * higher number, and so rejects the entry as stale.
   */
  readonly restamp: (entry: EntryId) => Promise<Entry>;
  /**
   * Asks an agent for its durable promise not to execute the entry. Returns false if the agent has already executed it.
   */
  readonly cancel: (peer: PeerId, entry: Entry, signal: AbortSignal) => Promise<boolean>;
  readonly voters: VoterChange;
  /**
   * Whether the node is dead and has been or is being removed. Nothing waits for such a node, or for its agent to
   * acknowledge a cancellation.
   */
  readonly isGone: (peer: PeerId) => boolean;
  /** Whether the mesh is connected to the node at this moment. */
  readonly isConnected: (peer: PeerId) => boolean;
  /**
   * The timeout in milliseconds for a Ceph command that starts now. The timeout is less than half of the lease's
   * remaining time. Executors use it through `withinLease`.
   */
  readonly callMs: () => number;
  /** The entry's current state in the journal. The entry may have received a new decision number in the meantime. */
  readonly current: (entry: EntryId) => Entry;
  /**
   * Returns the new Ceph keys that this decision installs in place of the current keys. The keys are generated at the
   * first call, and later calls for the same decision return the same keys.
   */
  readonly nextSecrets: (entry: Entry) => Promise<CephSecrets>;
  /** Stores Ceph's secrets. The write to etcd succeeds only while this node holds the lease. */
  readonly storeSecrets: (secrets: CephSecrets) => Promise<void>;
  /** The members that are online, by handle. */
  readonly alive: () => ReadonlyMap<string, PeerId>;
  /** The addresses of a member; null if it is offline. */
  readonly addressesOf: (peer: PeerId) => readonly string[] | null;
  /** Makes this node use these monitors and keys to reach Ceph from now on. */
  readonly adopt: (access: CephAccess) => Promise<void>;
}

export interface VoterChange {
  /** Removes the etcd member with this ID if it still exists. A member that has joined since is never removed. */
  remove(memberId: string, handle: Handle): Promise<void>;
  /** Removes the voter or learner with this name, and resolves when etcd no longer lists it. */
  removeByHandle(handle: Handle, signal: AbortSignal): Promise<void>;
  /** Adds the node as a learner, unless it is already a learner or a voter. Returns etcd's members after the change. */
  addLearner(handle: Handle): Promise<readonly { handle: Handle; peer: PeerId }[]>;
  /** Promotes a learner to a voter, after waiting until it has caught up. */
  promote(handle: Handle, signal: AbortSignal): Promise<void>;
}

/** The helpers that every executor gets. */
export interface ExecutorTools {
  /** Throws NOT_INITIALIZED until Ceph has been bootstrapped. */
  readonly ceph: () => CephCommands;
  /** Sends the entry to its agent as a task, and returns the result. */
  readonly sendToAgent: (entry: Entry, payload: Json, signal: AbortSignal) => Promise<Json>;
  readonly withdraw: (entry: Entry, reason: string, signal: AbortSignal) => Promise<Outcome>;
}

/** A feature's executors, by the kind of decision. */
export type Executors = (deps: ExecutorDeps, tools: ExecutorTools) => Record<string, Executor>;

/**
 * Call options for a series of commands. Each command's timeout is computed from the lease's remaining time when it
 * starts. The timeout is longer if a command of the previous attempt has timed out (see `extendAfterTimeout`).
 */
export function withinLease(
  callMs: () => number,
  signal: AbortSignal,
): CallOptions & { readonly signal: AbortSignal } {
  return {
    get deadlineMs(): number {
      return Math.max(callMs(), minimumCallMs(signal));
    },
    signal,
  };
}
