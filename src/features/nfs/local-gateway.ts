import { unitName } from "../../ceph/daemons/deps.ts";
import type { WaitOptions } from "../../ceph/daemons/wait-until.ts";
import { endSessions, untilServed } from "../../control/services/cephfs-sessions.ts";
import type {
  Deployment,
  LocalDaemon,
  LocalNode,
  ProbeFailure,
  Restart,
} from "../../control/services/daemon-kind.ts";
import { assertPortFreeOn } from "../../control/services/free-port-of.ts";
import { PlacedHere } from "../../control/services/placed-here.ts";
import { MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { NodeFacts } from "../../state/document/cluster-document.ts";
import { mostOfFacts } from "../../state/document/entry-schemas.ts";
import type { DecisionNumber } from "../../state/journal/types.ts";
import {
  checkNfsProgram,
  configureNfs,
  followExports,
  type KeptNfs,
  keptNfs,
  nfsKey,
  prepareNfs,
  removeNfs,
  runsNfs,
  startNfs,
  waitNfsClaimed,
  waitNfsServing,
} from "./ganesha.ts";
import { type NfsExport, nfsSettings } from "./ganesha-config.ts";
import { type NfsProgram, nfsProgram } from "./ganesha-program.ts";
import { missingExports } from "./missing-exports.ts";
import { nfsUser } from "./names.ts";
import { probeNfs } from "./probe.ts";
import { type NfsConfig, nfsFingerprint } from "./spec.ts";
import { shownExports } from "./stored-exports.ts";

/** Milliseconds that metadata servers get to serve what it exports; after a boot the whole cluster may be starting. */
const servedMs = { placed: 180_000, booted: 600_000 };
/** Milliseconds that it gets then to mount that and listen. */
const servingMs = 120_000;
/** Milliseconds for claims: ganesha itself ends its grace period after 90 s. */
const claimMs = 150_000;

const userOf = ({ settings, rank }: KeptNfs): string => nfsUser({ cluster: settings.cluster, rank });
const exportedBy = ({ exports }: KeptNfs): ReadonlySet<string> => new Set(exports.map(({ fs }) => fs));

/** This node's NFS gateway. */
export class LocalNfsGateway implements LocalDaemon<NfsConfig> {
  readonly #node: LocalNode;
  readonly #here: PlacedHere;
  readonly #sessionsMs: number;

  /** `sessionsMs` is the time for closing former CephFS sessions, which takes as long as a metadata server's takeover. */
  constructor(node: LocalNode, { sessionsMs = 60_000 } = {}) {
    this.#node = node;
    this.#sessionsMs = sessionsMs;
    this.#here = new PlacedHere(node.memory, "ceph/nfs-decision");
  }

  /** Throws MISSING_PROGRAM and PORT_IN_USE before anything is changed, and DEADLINE_EXCEEDED. */
  async deploy({ key, config, cluster, by, confirm, signal }: Deployment<NfsConfig>): Promise<void> {
    const rank = config.rank ?? null;
    if (rank === null)
      throw new MicrocephError("STALE_DECISION", "the decision gives the NFS gateway no rank");
    const settings = nfsSettings.parse(config);
    const exports = shownExports(cluster);
    await this.#here.inOrder(async () => {
      const deps = this.#node;
      const handle = this.#node.handle;
      await checkNfsProgram(deps);
      const before = await keptNfs(deps, handle);
      const own = before !== null && (await runsNfs(deps, handle)) ? before.settings.port : null;
      if (settings.port !== own) await assertPortFreeOn(handle, settings.port);
      await confirm();
      this.#here.placed(by, before !== null && nfsFingerprint(before.settings) !== nfsFingerprint(settings));
      await prepareNfs(deps, { handle, key, told: { settings, rank, exports } });
      // No other one still has this rank: a decision took it off first.
      await this.#untilServed("all", { deadlineMs: servedMs.placed, signal });
      // That may have taken minutes.
      await confirm();
      await startNfs(deps, handle);
      await waitNfsServing(settings, handle, { deadlineMs: servingMs, signal });
      this.#here.serves(by);
    });
  }

  /**
   * Restart it, with the program that is installed now; it serves once it listens and its former clients have claimed
   * their locks again, or ganesha stops waiting for them. Throws NOT_FOUND, DEADLINE_EXCEEDED, CANCELLED.
   */
  async restart({ report, signal }: Restart): Promise<void> {
    const deps = this.#node;
    const handle = this.#node.handle;
    let since = 0;
    await this.#here.inOrder(async () => {
      const kept = await keptNfs(deps, handle);
      if (kept === null) throw new MicrocephError("NOT_FOUND", `${handle} has no NFS gateway`);
      // What is installed now may need another one, and the pool of the gateways may be a new one.
      await configureNfs(deps, handle, kept, { rejoin: true });
      since = Date.now();
      await deps.runner.restart(unitName("nfs", handle));
      await waitNfsServing(kept.settings, handle, { deadlineMs: servingMs, signal });
      await this.#endFormerSessions(kept, signal);
    });
    report("waiting for clients to reclaim their locks");
    await waitNfsClaimed(deps, handle, since, { deadlineMs: claimMs, signal });
  }

  /**
   * ganesha 9 identifies its CephFS sessions differently from ganesha 6, so it does not reclaim them. The metadata
   * server would keep their capabilities for five minutes, and block every client that needs one.
   */
  async #endFormerSessions(kept: KeptNfs, signal: AbortSignal): Promise<void> {
    const ceph = this.#node.commands();
    const pid = (await this.#node.runner.status(unitName("nfs", this.#node.handle)))?.pid ?? null;
    if (ceph === null || pid === null) return;
    const wait = { deadlineMs: this.#sessionsMs, signal };
    await endSessions(ceph, userOf(kept), exportedBy(kept), wait, pid).catch((error: unknown) => {
      signal.throwIfAborted();
      this.#node.log.warn(
        { error: messageOf(error) },
        "could not close the former CephFS sessions of the NFS gateway",
      );
    });
  }

  /** Take back a placing that does not work out; one that runs already, or changed another, has taken effect. */
  undo(config: NfsConfig): Promise<boolean> {
    return this.#here.inOrder(async () => {
      const kept = await keptNfs(this.#node, this.#node.handle);
      if (kept === null || kept.rank !== config.rank) return true;
      if (nfsFingerprint(kept.settings) !== nfsFingerprint(config)) return true;
      if (this.#here.isChanged || (await runsNfs(this.#node, this.#node.handle))) return false;
      await removeNfs(this.#node, this.#node.handle);
      this.#here.forget();
      return true;
    });
  }

  /** Whether this node has one. */
  get isHere(): boolean {
    return this.#here.isHere;
  }

  /** The exports are these now. @returns whether that was news */
  updateExports(exports: readonly NfsExport[]): Promise<boolean> {
    return this.#here.inOrder(() => followExports(this.#node, this.#node.handle, exports));
  }

  /** It was removed from this node by that decision. @returns whether it was there */
  remove(by: DecisionNumber): Promise<boolean> {
    return this.#here.drop(by, async () => {
      const kept = await keptNfs(this.#node, this.#node.handle);
      await removeNfs(this.#node, this.#node.handle);
      const ceph = this.#node.commands();
      if (ceph === null || kept === null) return;
      await endSessions(ceph, userOf(kept), exportedBy(kept), { deadlineMs: this.#sessionsMs }).catch(
        (error: unknown) =>
          this.#node.log.warn(
            { error: messageOf(error) },
            "could not close the CephFS sessions of the NFS gateway; they expire in five minutes",
          ),
      );
    });
  }

  /** Adopt it at boot, or start it once it can serve: it may have been removed until then. */
  async start(signal: AbortSignal): Promise<void> {
    // Another one may have its rank, and this node not know it yet.
    await this.#untilServed("own", { deadlineMs: servedMs.booted, signal });
    if (signal.aborted) return;
    await this.#here.inOrder(() => startNfs(this.#node, this.#node.handle));
  }

  /** One that runs has nothing to wait for; one file system that nobody serves does not keep it from the others. */
  async #untilServed(of: "own" | "all", wait: WaitOptions): Promise<void> {
    const kept = await keptNfs(this.#node, this.#node.handle);
    if (kept === null || (await runsNfs(this.#node, this.#node.handle))) return;
    this.#node.log.info({ rank: kept.rank }, "the NFS gateway starts once its file systems are served");
    const exported = async (): Promise<ReadonlySet<string>> => {
      const now = await keptNfs(this.#node, this.#node.handle);
      return now?.rank === kept.rank ? exportedBy(now) : new Set();
    };
    await untilServed(this.#node.commands, userOf(kept), of, exported, wait).catch((error: unknown) =>
      this.#node.log.warn(
        { error: messageOf(error) },
        "stopped waiting for the file systems of the NFS gateway",
      ),
    );
  }

  forget(): void {
    this.#here.forget();
  }

  storedKey(): ReturnType<LocalDaemon["storedKey"]> {
    return nfsKey(this.#node, this.#node.handle);
  }

  async probe(signal: AbortSignal): Promise<ProbeFailure | null> {
    const stored = await keptNfs(this.#node, this.#node.handle);
    return stored && probeNfs(stored.settings.bind ?? "127.0.0.1", stored.settings.port, signal);
  }

  async faults(): Promise<Partial<NodeFacts>> {
    const missing = await missingExports(this.#node, this.#node.handle);
    return missing.length === 0 ? {} : { missingExports: missing.slice(0, mostOfFacts.missingExports) };
  }

  program(): Promise<NfsProgram | null> {
    return nfsProgram(this.#node, this.#node.handle);
  }
}
