import { daemonPid, unitName } from "#ceph/daemons/deps.ts";
import { endSessions, mdsTimeoutMs, untilServed } from "#control/services/cephfs-sessions.ts";
import type {
  Deployment,
  LocalDaemon,
  LocalNode,
  ProbeFailure,
  RefusedClient,
  Restart,
} from "#control/services/daemon-kind.ts";
import { DeploymentRecord } from "#control/services/deployment-record.ts";
import { assertPortFreeOn } from "#control/services/free-port-of.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { WaitOptions } from "#process/wait-until.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { factLimits } from "#state/document/node-facts.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import {
  checkNfsProgram,
  configureNfs,
  fenceGraceRecords,
  killNfs,
  nfsKey,
  prepareNfs,
  promptNfsGraceChecks,
  readStoredNfs,
  reconcileExports,
  reconcileStart,
  removeNfs,
  retryExports,
  runsNfs,
  type StoredNfs,
  startNfs,
  storeNfs,
  waitNfsClaimed,
  waitNfsServing,
  withExports,
} from "./ganesha.ts";
import { type NfsExport, nfsSettings } from "./ganesha-config.ts";
import { isInGrace, readNfsLog, refusalsIn, unfinishedStarts } from "./ganesha-log.ts";
import { hasLoadedCephModule, type NfsProgram, nfsMajor, nfsProgram } from "./ganesha-program.ts";
import { describeSlowClients } from "./grace.ts";
import { MissingExports, missingExports } from "./missing-exports.ts";
import { nfsUser } from "./names.ts";
import { probeNfs } from "./probe.ts";
import { type NfsConfig, nfsFingerprint } from "./spec.ts";
import { shownExports } from "./stored-exports.ts";

/** The time that the gateway gets to mount its exports and to listen, once their file systems are served. */
const startTimeoutMs = 120_000;
/** ganesha itself ends its grace period after at most 90 seconds. */
const reclaimTimeoutMs = 150_000;
/** After a planned move, the successor has normally evicted this host's sessions within this time. */
const successorMs = 10_000;

const userOf = ({ settings, rank }: StoredNfs): string => nfsUser({ cluster: settings.cluster, rank });
const exportedBy = ({ exports }: StoredNfs): ReadonlySet<string> => new Set(exports.map(({ fs }) => fs));

/** This node's NFS gateway. */
export class LocalNfsGateway implements LocalDaemon<NfsConfig> {
  readonly #node: LocalNode;
  readonly #missing = new MissingExports();
  readonly #here: DeploymentRecord;
  readonly #sessionsMs: number;
  /** What is appended to the messages about the current grace period. */
  #graceCause = "";
  /** True from the stop for a planned move until the gateway is removed or starts again. */
  #isMoving = false;
  /** The gateway process for which `retryExports` has closed the sessions of earlier processes. */
  #cleanedPid: number | null = null;

  /** `sessionsMs` is the time for closing former CephFS sessions, which takes as long as a metadata server's takeover. */
  constructor(node: LocalNode, { sessionsMs = 60_000 } = {}) {
    this.#node = node;
    this.#sessionsMs = sessionsMs;
    this.#here = new DeploymentRecord(node.memory, "ceph/nfs-decision");
  }

  /** Throws MISSING_PROGRAM and PORT_IN_USE before anything is changed, and DEADLINE_EXCEEDED. */
  async deploy({ key, config, cluster, by, confirm, signal }: Deployment<NfsConfig>): Promise<void> {
    const rank = config.rank ?? null;
    if (rank === null)
      throw new MicrocephError(
        "STALE_DECISION",
        "the NFS gateway was not assigned a rank (its number in the NFS cluster)",
      );
    const settings = nfsSettings.parse(config);
    const exports = shownExports(cluster);
    await this.#here.inOrder(async () => {
      const deps = this.#node;
      const handle = this.#node.handle;
      await checkNfsProgram(deps);
      const before = await readStoredNfs(deps, handle);
      const ownPort = before !== null && (await runsNfs(deps, handle)) ? before.settings.port : null;
      if (settings.port !== ownPort) await assertPortFreeOn(handle, settings.port);
      await confirm();
      this.#here.placed(by, before !== null && nfsFingerprint(before.settings) !== nfsFingerprint(settings));
      // A gateway with another key has been replaced and fenced in the meantime, and cannot serve again.
      const formerKey = (await nfsKey(deps, handle))?.key ?? key;
      if (formerKey !== key) await this.#stopAndDelete();
      const { unfenced: _, ...kept }: Omit<StoredNfs, "settings" | "rank"> =
        before === null ? { exports } : withExports(before, exports);
      const stored: StoredNfs = { ...kept, settings, rank };
      const isNew = before === null || before.unfenced === true || formerKey !== key;
      await prepareNfs(deps, { handle, key, stored: isNew ? { ...stored, unfenced: true } : stored });
      const major = nfsMajor(deps);
      // No other gateway has this rank any more, because a decision has removed the previous one.
      const [, isConfigured] = await Promise.all([
        this.#untilServed("all", { deadlineMs: mdsTimeoutMs.placed, signal }, confirm),
        this.#prepareStart(stored, major),
      ]);
      // The wait may have taken minutes, so the decision is confirmed again.
      await confirm();
      await storeNfs(deps, handle, stored);
      await startNfs(deps, handle, { isConfigured, major: await major });
      await waitNfsServing(deps, settings, handle, { deadlineMs: startTimeoutMs, signal });
      this.#here.serves(by);
      void this.#findGraceCause();
      // The gateway serves without this. Checking makes it end its grace period as soon as its clients are back.
      promptNfsGraceChecks(deps, handle, stored, signal).catch(() => undefined);
    });
  }

  /** Does what it can while the metadata servers are awaited. @returns whether the gateway is configured for its start */
  async #prepareStart(stored: StoredNfs, major: Promise<number>): Promise<boolean> {
    const node = this.#node;
    const ceph = node.commands();
    if (ceph === null || (await runsNfs(node, node.handle))) return false;
    // The first gateway of a rank has no grace object yet, and neither has a ganesha before version 7.
    await fenceGraceRecords(node, ceph, node.handle, stored).catch((error: unknown) =>
      node.log.debug(
        { error: messageOf(error) },
        "could not blocklist a previous NFS gateway; this is normal for the first gateway",
      ),
    );
    return configureNfs(node, node.handle, stored, { knownMajor: await major }).then(
      () => true,
      () => false,
    );
  }

  /**
   * Restarts the gateway with the installed binaries. Resolves when the gateway listens and its clients have reclaimed
   * their locks, or ganesha has stopped waiting for them. Throws NOT_FOUND, DEADLINE_EXCEEDED, CANCELLED.
   */
  async restart({ report, signal }: Restart): Promise<void> {
    const deps = this.#node;
    const handle = this.#node.handle;
    let since = 0;
    await this.#here.inOrder(async () => {
      const stored = await readStoredNfs(deps, handle);
      if (stored === null) throw new MicrocephError("NOT_FOUND", `${handle} has no NFS gateway`);
      // The installed version may need another configuration, and the gateways' pool may have been created again.
      await configureNfs(deps, handle, stored, { rejoin: true });
      since = Date.now();
      await deps.runner.restart(unitName("nfs", handle));
      await waitNfsServing(deps, stored.settings, handle, { deadlineMs: startTimeoutMs, signal });
      await this.#endFormerSessions(stored, signal);
    });
    await this.#findGraceCause();
    report(`waiting for clients to reclaim their locks${this.#graceCause}`);
    await waitNfsClaimed(deps, handle, since, { deadlineMs: reclaimTimeoutMs, signal });
  }

  async #findGraceCause(): Promise<void> {
    const node = this.#node;
    this.#graceCause = "";
    try {
      const stored = await readStoredNfs(node, node.handle);
      const text = stored && (await describeSlowClients({ ...stored.settings, rank: stored.rank }, node));
      if (text !== null) this.#graceCause = `. ${text}`;
    } catch (error) {
      node.log.info({ error: messageOf(error) }, "could not list the previous clients of the NFS gateway");
    }
  }

  /**
   * ganesha 9 identifies its CephFS sessions differently from ganesha 6, so it does not reclaim them. The metadata
   * server would keep their capabilities for five minutes, and block every client that needs one.
   */
  async #endFormerSessions(stored: StoredNfs, signal: AbortSignal): Promise<void> {
    const ceph = this.#node.commands();
    const pid = await daemonPid(this.#node, "nfs", this.#node.handle);
    if (ceph === null || pid === null) return;
    const wait = { deadlineMs: this.#sessionsMs, signal };
    await endSessions(ceph, userOf(stored), exportedBy(stored), wait, pid).catch((error: unknown) => {
      signal.throwIfAborted();
      this.#node.log.warn(
        { error: messageOf(error) },
        "could not close the CephFS sessions of the NFS gateway's previous process",
      );
    });
  }

  /** A deployment has taken effect if its gateway runs, or if it has replaced the settings of an earlier one. */
  undo(config: NfsConfig): Promise<boolean> {
    return this.#here.inOrder(async () => {
      const stored = await readStoredNfs(this.#node, this.#node.handle);
      if (stored === null || stored.rank !== config.rank) return true;
      if (nfsFingerprint(stored.settings) !== nfsFingerprint(config)) return true;
      if (this.#here.isChanged || (await runsNfs(this.#node, this.#node.handle))) return false;
      await removeNfs(this.#node, this.#node.handle);
      this.#here.forget();
      return true;
    });
  }

  /** Whether this node has an NFS gateway. */
  get isHere(): boolean {
    return this.#here.isHere;
  }

  /** Applies the current exports. @returns whether they have changed */
  updateExports(exports: readonly NfsExport[]): Promise<boolean> {
    return this.#here.inOrder(() => reconcileExports(this.#node, this.#node.handle, exports));
  }

  /** Lets a gateway start that exits because of a permanent fault, and restores its exports afterwards. */
  reconcileStart(): Promise<void> {
    return this.#here.inOrder(() => reconcileStart(this.#node, this.#node.handle));
  }

  /** Retries exports that the gateway could not mount. */
  retryExports(pseudoPaths: readonly string[]): Promise<void> {
    const node = this.#node;
    return this.#here.inOrder(async () => {
      await retryExports(node, node.handle, pseudoPaths);
      // No run reclaims the session of an omitted export, so it would block other clients for five minutes.
      const [stored, pid] = await Promise.all([
        readStoredNfs(node, node.handle),
        daemonPid(node, "nfs", node.handle),
      ]);
      if (stored === null || pid === this.#cleanedPid) return;
      if (unfinishedStarts(await readNfsLog(node, node.handle)).length > 0) return;
      await this.#endFormerSessions(stored, new AbortController().signal);
      this.#cleanedPid = pid;
    });
  }

  /** The gateway is killed, because an orderly stop takes seconds. Its clients repeat what they have not committed. */
  disconnect(): Promise<void> {
    return this.#here.inOrder(async () => {
      this.#isMoving = true;
      await killNfs(this.#node, this.#node.handle);
      await this.#node.runner.stop(unitName("nfs", this.#node.handle));
    });
  }

  remove(by: DecisionNumber): Promise<boolean> {
    return this.#here.drop(by, async () => {
      const stored = await readStoredNfs(this.#node, this.#node.handle);
      await this.#stopAndDelete();
      const isMoving = this.#isMoving;
      this.#isMoving = false;
      if (stored === null) return;
      if (!isMoving) return this.#endOwnSessions(stored);
      // Evicting now would only slow the successor down. The later check covers a successor that does not start.
      const check = async (): Promise<void> => {
        if (!this.isHere) await this.#endOwnSessions(stored);
      };
      setTimeout(() => void this.#here.inOrder(check).catch(() => undefined), successorMs).unref();
    });
  }

  async #endOwnSessions(stored: StoredNfs): Promise<void> {
    const ceph = this.#node.commands();
    if (ceph === null) return;
    await endSessions(ceph, userOf(stored), exportedBy(stored), { deadlineMs: this.#sessionsMs }).catch(
      (error: unknown) =>
        this.#node.log.warn(
          { error: messageOf(error) },
          "could not close the CephFS sessions of the NFS gateway; they expire in five minutes",
        ),
    );
  }

  /** On a host that can hold the virtual IP, a successor is probably starting already. */
  async #stopAndDelete(): Promise<void> {
    if ((await this.#node.virtualPorts()) !== null) await killNfs(this.#node, this.#node.handle);
    await removeNfs(this.#node, this.#node.handle);
  }

  /**
   * Adopts the gateway at boot, or starts it once its file systems are served. The gateway may be removed during that
   * wait.
   */
  async start(signal: AbortSignal): Promise<void> {
    this.#isMoving = false;
    // The rank may have moved to another host without this node knowing yet, so only this host's sessions are closed.
    await this.#untilServed("own", { deadlineMs: mdsTimeoutMs.booted, signal });
    if (signal.aborted) return;
    await this.#here.inOrder(() => startNfs(this.#node, this.#node.handle));
  }

  /**
   * Waits until metadata servers serve the exported file systems, unless the gateway already runs. A timeout is only
   * logged, so that one unserved file system does not take the other exports offline.
   */
  async #untilServed(
    evicted: "own" | "all",
    wait: WaitOptions,
    confirm?: () => Promise<void>,
  ): Promise<void> {
    const stored = await readStoredNfs(this.#node, this.#node.handle);
    if (stored === null || (await runsNfs(this.#node, this.#node.handle))) return;
    this.#node.log.info(
      { rank: stored.rank },
      "the NFS gateway will start when its file systems have an active metadata server",
    );
    let refusal: unknown;
    const exported = async (): Promise<ReadonlySet<string>> => {
      // All gateways of a rank have one user, so an outdated deployment would evict its own successor.
      await confirm?.().catch((error: unknown) => {
        refusal = error;
        throw error;
      });
      const current = await readStoredNfs(this.#node, this.#node.handle);
      return current?.rank === stored.rank ? exportedBy(current) : new Set();
    };
    await untilServed(this.#node.commands, userOf(stored), evicted, exported, wait).catch(
      (error: unknown) => {
        if (evicted === "all" && (error === refusal || wait.signal?.aborted)) throw error;
        this.#node.log.warn(
          { error: messageOf(error) },
          "stopped waiting for the file systems of the NFS gateway",
        );
      },
    );
  }

  forget(): void {
    this.#here.forget();
  }

  storedKey(): ReturnType<LocalDaemon["storedKey"]> {
    return nfsKey(this.#node, this.#node.handle);
  }

  async probe(signal: AbortSignal): Promise<ProbeFailure | null> {
    const stored = await readStoredNfs(this.#node, this.#node.handle);
    return stored && probeNfs(stored.settings.bind ?? "127.0.0.1", stored.settings.port, signal);
  }

  /** An export may not admit this host as a client, but ganesha mounts each export before it answers. */
  async workingShares(): Promise<string[]> {
    const node = this.#node;
    if (!(await hasLoadedCephModule(node, node.handle))) return [];
    const missing = await missingExports(node, node.handle);
    const exports = (await readStoredNfs(node, node.handle))?.exports ?? [];
    return exports.map(({ pseudo }) => pseudo).filter((pseudo) => !missing.includes(pseudo));
  }

  async clientDelay(): Promise<string | null> {
    if (isInGrace(await readNfsLog(this.#node, this.#node.handle)))
      return `opens no files until its previous clients have reconnected, for about a minute at most (grace period)${this.#graceCause}`;
    this.#graceCause = "";
    return null;
  }

  async faults(): Promise<Partial<NodeFacts>> {
    const missing = this.#missing.note(
      await missingExports(this.#node, this.#node.handle),
      performance.now(),
    );
    return missing.length === 0 ? {} : { missingExports: missing.slice(0, factLimits.missingExports) };
  }

  async refusedClients(): Promise<RefusedClient[]> {
    return refusalsIn(await readNfsLog(this.#node, this.#node.handle));
  }

  program(): Promise<NfsProgram | null> {
    return nfsProgram(this.#node, this.#node.handle);
  }
}
