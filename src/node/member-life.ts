import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "pino";
import type { CephNode } from "#control/ceph-node.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { Handle } from "#ids/ids.ts";
import type { Contact } from "#mesh/lobby/messages.ts";
import { chooseHandle } from "#mesh/membership/handle-choice.ts";
import type { Founded } from "#mesh/membership/lifecycle.ts";
import { restoredDirectory } from "#state/etcd/snapshot.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { isDuplicate } from "./duplicates/duplicate-text.ts";
import { ClusterRuntime } from "./member/cluster-runtime.ts";
import type { ClusterDeps } from "./member/member-context.ts";
import type { NodeContext } from "./node-context.ts";
import { markReset } from "./node-reset.ts";
import type { DaemonSettings } from "./settings.ts";
import { waitAtMost } from "./wait-at-most.ts";

const handleKey = "handle";
/** The longest time that the start of the monitor waits for the other members' journals. */
const journalWaitMs = 5_000;

/**
 * Stores the handle that this node takes if it creates a cluster. By default, the handle is derived from the node's
 * name.
 */
export function storeHandle(store: Pick<LocalStore, "put">, handle: Handle): void {
  store.put(handleKey, handle);
}

interface LifeDeps {
  readonly settings: DaemonSettings;
  readonly log: Logger;
  readonly node: NodeContext;
  readonly cephNode: (handle: Handle) => CephNode;
  /** Returns those dependencies of `ClusterRuntime` that cannot be taken from `node`. */
  readonly cluster: () => Pick<
    ClusterDeps,
    | "discoveredPeers"
    | "interfaces"
    | "inject"
    | "restartIfIdle"
    | "declarations"
    | "reconcilers"
    | "decisions"
    | "agentSteps"
    | "onFounding"
    | "holdsData"
  >;
  readonly readProgramVersions: () => Promise<void>;
  readonly checkSoleMonitor: () => Promise<void>;
  readonly announce: () => void;
}

/** Starts and stops the components that run while this node is a member. Membership transitions run one at a time. */
export class MemberLife {
  readonly #deps: LifeDeps;
  #cluster: ClusterRuntime | null = null;
  #changing: Promise<void> = Promise.resolve();
  #resumed: Promise<void> | null = null;
  #stopped = false;

  constructor(deps: LifeDeps) {
    this.#deps = deps;
  }

  /** Null unless this node is a member. */
  get cluster(): ClusterRuntime | null {
    return this.#cluster;
  }

  /** Resolves when every change of membership that has begun, such as joining or leaving a cluster, is complete. */
  async settled(): Promise<void> {
    await this.#changing;
  }

  /** Prevents any further transition from starting. */
  close(): void {
    this.#stopped = true;
  }

  async stop(): Promise<void> {
    this.close();
    await this.#changing.catch(() => undefined);
    await this.#cluster?.stop();
  }

  /**
   * The first step at startup, which needs only the local disk. On a member, it starts the Ceph daemons. On a node that
   * was removed from its cluster, it finishes the interrupted cleanup.
   */
  resume(): Promise<void> {
    this.#resumed ??= this.#resume();
    return this.#resumed;
  }

  async #resume(): Promise<void> {
    const { node, cephNode, log } = this.#deps;
    const { lifecycle } = node.membership;
    if (lifecycle.state === "member") {
      await cephNode(lifecycle.certificate.handle)
        .startAll(() => this.mayMonitorJoin(), this.#deps.checkSoleMonitor)
        .catch((error) => log.error({ error: messageOf(error) }, "Ceph was not started"));
      return;
    }
    await this.retire().catch((error) =>
      log.error(
        { error: messageOf(error) },
        "could not finish cleaning up after the removal from the cluster",
      ),
    );
  }

  founded(founded: Founded): Promise<void> {
    return this.#change(async () => {
      const { node, settings } = this.#deps;
      const stored = node.store.get(handleKey);
      const handle = typeof stored === "string" ? (stored as Handle) : chooseHandle(settings.name, new Set());
      storeHandle(node.store, handle);
      await this.#run(handle, founded, []);
    });
  }

  member(handle: Handle, contacts: readonly Contact[]): Promise<void> {
    return this.#change(async () => {
      await this.#run(handle, null, contacts);
      this.#deps.announce();
    });
  }

  removed(): Promise<void> {
    return this.#change(async () => {
      await this.#end();
      this.#deps.announce();
      this.#deps.log.error(
        "this node was removed from its cluster: stopping its Ceph daemons and leaving its disks unchanged",
      );
      await this.retire();
    });
  }

  /**
   * Cleans up a node that was removed from its cluster. Removes the node's Ceph daemons, their keys, and the etcd data,
   * which contains the cluster's key.
   */
  async retire(): Promise<void> {
    const { lifecycle } = this.#deps.node.membership;
    if (lifecycle.state !== "removed") return;
    await this.#deps.cephNode(lifecycle.tombstone.handle).retire();
    const etcd = join(this.#deps.settings.stateDir, "etcd");
    for (const directory of [etcd, restoredDirectory(etcd)])
      await rm(directory, { recursive: true, force: true });
  }

  /** Removes the cluster's state, so that this node next starts as a fresh node. */
  reset(): Promise<void> {
    return this.#change(async () => {
      const { node, settings, cephNode } = this.#deps;
      const { lifecycle } = node.membership;
      const certified = lifecycle.state === "member" ? lifecycle.certificate.handle : undefined;
      const handle =
        lifecycle.state === "removed" ? lifecycle.tombstone.handle : (this.#cluster?.handle ?? certified);
      // After the reset of a removed node or of a clone, the join window stays closed. The node's former cluster still
      // exists, and would otherwise admit the fresh node at once.
      const shut = lifecycle.state === "removed" || isDuplicate(node.duplicates);
      await this.#end();
      if (handle !== undefined) await cephNode(handle).retire();
      await markReset(settings.stateDir, { now: node.now(), shut });
    });
  }

  /**
   * Whether this node's monitor may start at boot. A recovery of the cluster may have removed the monitor while this
   * node was offline. So this method first waits up to `journalWaitMs` for the other members to report their newest
   * decisions. Without this check, two removed monitors could form a separate quorum.
   */
  async mayMonitorJoin(): Promise<boolean> {
    const { node } = this.#deps;
    const { signal } = new AbortController();
    // The monitor of a removed node would take the place of a current monitor that has the same address.
    const mustNotStart = (): boolean => this.#stopped || node.membership.lifecycle.state === "removed";
    const isDone = (): boolean => mustNotStart() || this.#cluster?.hasHeardAll === true;
    await waitAtMost(journalWaitMs, isDone, { daemon: node, signal });
    return !mustNotStart() && (this.#cluster?.mayHaveMonitor ?? true);
  }

  #change(make: () => Promise<void>): Promise<void> {
    this.#changing = this.#changing.then(async () => {
      if (this.#stopped) return;
      await make();
    });
    this.#changing.catch((error) => {
      const coded = isMicrocephError(error)
        ? { code: error.code, remedy: error.remedy }
        : { stack: error instanceof Error ? error.stack : undefined };
      this.#deps.log.fatal(
        { error: messageOf(error), ...coded },
        "could not start the cluster services of this member",
      );
      // Exit, so that the service manager restarts microcephd. The new process continues from the state on disk.
      process.exit(isMicrocephError(error) ? error.exitCode : 1);
    });
    return this.#changing;
  }

  async #end(): Promise<void> {
    const cluster = this.#cluster;
    this.#cluster = null;
    await cluster?.stop();
  }

  async #run(handle: Handle, founded: Founded | null, contacts: readonly Contact[]): Promise<void> {
    if (this.#cluster !== null) return;
    const { settings, node, log, cephNode, readProgramVersions } = this.#deps;
    const { identity, membership, store, events, disks } = node;
    const { cluster } = membership.status();
    if (cluster === null) throw new Error("this node is a member, but has no record of its cluster");
    await readProgramVersions();
    this.#cluster = new ClusterRuntime(
      { identity, settings, cluster, handle, founded, contacts },
      {
        ...{ store, membership, events, log, ...this.#deps.cluster() },
        cephNode: cephNode(handle),
        // This is a getter, because the versions change when the node switches to another Ceph runtime.
        get versions() {
          return node.versions;
        },
        disks: () => disks.all.map((disk) => ({ ...disk, reasons: [...disk.reasons] })),
        partitions: () => disks.partitions,
        zeroings: node.zeroings,
        onDisks: () => disks.refresh(),
        now: () => node.now(),
        steadyNow: () => node.steadyNow(),
      },
    );
    await this.#cluster.start();
  }
}
