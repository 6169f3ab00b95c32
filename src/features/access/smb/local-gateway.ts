import { isDeepStrictEqual } from "node:util";
import { entityOf, prepareKeyedDaemon, storedKey } from "#ceph/daemons/keyed-daemon.ts";
import { mdsTimeoutMs } from "#control/services/cephfs-sessions.ts";
import type {
  Deployment,
  LocalDaemon,
  LocalNode,
  ProbeFailure,
  RefusedClient,
  Restart,
} from "#control/services/daemon-kind.ts";
import { writerTimeoutMs } from "#control/services/daemon-kind.ts";
import { DeploymentRecord } from "#control/services/deployment-record.ts";
import { assertPortFreeOn } from "#control/services/free-port-of.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { say, withCommand } from "#health/text.ts";
import { hasPackage } from "#node/services/service-packages.ts";
import { StableCause, withoutNumbers } from "#process/stable-cause.ts";
import { pollUntil, waitUntil } from "#process/wait-until.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import { connectionsToClose, withdrawnShares } from "./changed-rights.ts";
import { connectionLimit } from "./connection-limit.ts";
import type { SambaRecords } from "./contract.ts";
import { gatewayEviction } from "./fence.ts";
import { Handover, recordSource } from "./handover.ts";
import { listShare } from "./list-share.ts";
import { writtenFilesIn } from "./locks.ts";
import { outdatedLogins, readLogins } from "./logins.ts";
import { probeSmb } from "./probe.ts";
import { refusalsIn } from "./refusals.ts";
import {
  checkSamba,
  closeUsersConnections,
  configureSamba,
  endOtherSessions,
  failedSignIns,
  hasModuleMismatch,
  lacksSignInLogger,
  readStored,
  reloadSamba,
  removeSamba,
  type StoredSamba,
  sambaActivity,
  sambaConnections,
  sambaLocks,
  sambaPackages,
  sambaPid,
  sambaProgram,
  startSamba,
  stopSamba,
  untilUnused,
  wouldEmptyFiles,
  writeStored,
} from "./samba.ts";
import type { Login } from "./samba-config.ts";
import { type Desired, desiredDigest, desiredOf, servedShares, shareDigest } from "./served.ts";
import { keepingSessions, sharesOfUsers } from "./sessions.ts";
import { type SmbConfig, smbFingerprint, smbSettings, smbUser } from "./spec.ts";

const startTimeoutMs = 60_000;
const pollIntervalMs = 250;
/** How long a refused connection is reported, so that a busy gateway does not raise one incident after another. */
const reportLimitMs = 600_000;
/** How long a necessary restart waits for a moment without writers. A virtual machine never closes its image. */
const idleTimeoutMs = 600_000;
const passwordCheckIntervalMs = 300_000;

/** The definitions under which clients may be connected when an update begins. */
function formerSharesOf({ shares, formerShares }: StoredSamba): NonNullable<StoredSamba["formerShares"]> {
  if (formerShares === undefined) return { confirmed: shares, attempted: [] };
  const { confirmed, attempted } = formerShares;
  const known = new Set([...confirmed, ...attempted].map((one) => JSON.stringify(one)));
  return { confirmed, attempted: [...attempted, ...shares.filter((one) => !known.has(JSON.stringify(one)))] };
}

function withoutLogins(logins: readonly Login[], others: readonly Login[]): Login[] {
  return logins.filter((one) => !others.some(({ name, hash }) => name === one.name && hash === one.hash));
}

/** This node's SMB gateway. */
export class LocalSmbGateway implements LocalDaemon<SmbConfig> {
  readonly #node: LocalNode;
  readonly #here: DeploymentRecord;
  readonly handover: Handover;
  #applied: string | null = null;
  #updateError: string | undefined;
  readonly #updateCause = new StableCause<string>(3);
  /** True while the gateway runs as an earlier version started it. */
  #isOutdated = false;
  #isReadOnly = false;
  #unsafeSince: number | null = null;
  #appliedLimit: number | null = null;
  /** The passwords that were read in advance. They are held in memory only. */
  #standbyLogins: readonly Login[] = [];
  /** The stored logins whose password has changed without a change of the account. */
  #outdatedLogins: readonly Login[] = [];
  #passwordsCheckedAt = Number.NEGATIVE_INFINITY;
  /** The last time that a probe found every connection in use. */
  #full: { readonly limit: number; readonly at: number } | null = null;

  constructor(node: LocalNode) {
    this.#node = node;
    this.#here = new DeploymentRecord(node.memory, "ceph/smb-decision");
    this.handover = new Handover(node);
  }

  /** Whether this node has the gateway. */
  get isHere(): boolean {
    return this.#here.isHere;
  }

  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  /** `digest` covers the shares and accounts that the gateway has applied in full, and is null if there are none. */
  async applied(): Promise<{ digest: string | null; shares: { name: string; digest: string }[] }> {
    const stored = await readStored(this.#node);
    const shares = stored?.formerShares?.confirmed ?? stored?.shares ?? [];
    return {
      digest: this.#applied,
      shares: shares.map((one) => ({ name: one.name, digest: shareDigest(one) })),
    };
  }

  /** Throws MISSING_PROGRAM and PORT_IN_USE before anything is changed, and DEADLINE_EXCEEDED. */
  deploy({ key, config, cluster, by, confirm, signal }: Deployment<SmbConfig>): Promise<void> {
    return this.#here.inOrder(async () => {
      const node = this.#node;
      const settings = smbSettings.parse(config);
      checkSamba(node);
      const ownPort = (await sambaPid(node)) === null ? null : (await readStored(node))?.settings.port;
      if (settings.port !== ownPort) await assertPortFreeOn(node.handle, settings.port);
      await confirm();
      this.#applied = null;
      // A gateway with another key belongs to a decision that has been superseded, and has been fenced.
      if ((await storedKey(node, "smb", node.handle)) !== key) await removeSamba(node);
      const source = recordSource(node.handle, config.predecessors ?? [], cluster.entries, this.isHere);
      await this.handover.inherit(source, signal);
      const fileSystems = sharesOf(cluster.services).map(({ fs }) => fs);
      const predecessors = (config.predecessors ?? []).map(smbUser);
      const evict = gatewayEviction(predecessors, fileSystems);
      await waitUntil(
        "the previous SMB gateway to be fenced",
        async () => {
          await confirm();
          return (await evict(node.commands())) || undefined;
        },
        { deadlineMs: mdsTimeoutMs.placed, intervalMs: pollIntervalMs, signal },
      );
      const desired = desiredOf(cluster.services);
      const { logins } = await readLogins(node.commands(), desired.accounts, this.#standbyLogins);
      const shares = servedShares(desired.shares, logins);
      // The first update raises the limit to what this node's budget allows.
      const stored = { settings, logins, shares, maxConnections: connectionLimit(0) };
      await confirm();
      this.#here.placed(by);
      await prepareKeyedDaemon(node, "smb", { handle: node.handle, key });
      const wasRunning = (await sambaPid(node)) !== null;
      await (source === node.handle ? this.handover.stop() : stopSamba(node));
      if (wasRunning) await this.#evictOwn(stored);
      await writeStored(node, stored);
      await this.#start(stored);
      this.#passwordsCheckedAt = Number.NEGATIVE_INFINITY;
      await this.#untilAnswering(stored, signal);
    });
  }

  /** Reads the passwords on a host to which the gateway may move. The clients would otherwise wait for that during the move. */
  async standBy({ accounts }: Pick<Desired, "accounts">): Promise<void> {
    this.#standbyLogins = (await readLogins(this.#node.commands(), accounts, this.#standbyLogins)).logins;
  }

  /**
   * Compares the passwords that this host holds with the monitors' ones, if the last comparison is five minutes old. The
   * next `update` and `standBy` replace those that differ. Throws the errors of Ceph.
   */
  async checkPasswords(signal: AbortSignal): Promise<void> {
    const ceph = this.#node.commands();
    if (ceph === null || performance.now() - this.#passwordsCheckedAt < passwordCheckIntervalMs) return;
    const served = (this.isHere && (await readStored(this.#node))?.logins) || [];
    // One request covers both lists, which hold the same accounts once both are current.
    const outdated = await outdatedLogins(ceph, [...this.#standbyLogins, ...served], signal);
    this.#passwordsCheckedAt = performance.now();
    this.#standbyLogins = withoutLogins(this.#standbyLogins, outdated);
    this.#outdatedLogins = outdated.filter((one) => served.includes(one));
  }

  /** A deployment has taken effect as soon as it has stored its settings, which it does only after the fencing. */
  undo(config: SmbConfig): Promise<boolean> {
    return this.#here.inOrder(async () => {
      const stored = await readStored(this.#node);
      if (stored === null) {
        await removeSamba(this.#node);
        this.forget();
        return true;
      }
      this.handover.take();
      await this.#start(stored);
      return smbFingerprint(stored.settings) !== smbFingerprint(config);
    });
  }

  /**
   * Applies the current shares and accounts. Throws NOT_READY if a password could not be read. Everything else has been
   * applied then, and that user cannot sign in.
   */
  async update(desired: Desired, maxConnections: number): Promise<void> {
    try {
      await this.#apply(desired, maxConnections);
      this.#updateError = undefined;
      this.#updateCause.clear();
    } catch (error) {
      const message = messageOf(error).slice(0, 500);
      this.#updateError = this.#updateCause.note(withoutNumbers(message), message);
      throw error;
    }
  }

  async faults(): Promise<Partial<NodeFacts>> {
    const full = this.#full;
    const isFull = full?.limit === this.#appliedLimit && performance.now() - full.at < reportLimitMs;
    return {
      ...(this.#isReadOnly && { sharesReadOnly: true }),
      ...(this.#updateError !== undefined && { shareUpdateError: this.#updateError }),
      ...(isFull && { reachedShareLimit: full.limit }),
      ...(hasModuleMismatch(this.#node) && { shareModuleMismatch: true }),
    };
  }

  async refusedClients(): Promise<RefusedClient[]> {
    return refusalsIn(await failedSignIns(this.#node));
  }

  #apply(desired: Desired, maxConnections: number): Promise<void> {
    return this.#here.inOrder(async () => {
      const node = this.#node;
      const digest = desiredDigest(desired);
      const isCurrent = digest === this.#applied && maxConnections === this.#appliedLimit;
      const outdated = this.#outdatedLogins;
      const before = isCurrent && outdated.length === 0 ? null : await readStored(node);
      if (before === null) return;
      const { logins, missing, isUnanswered } = await readLogins(
        node.commands(),
        desired.accounts,
        withoutLogins(before.logins, outdated),
      );
      const { formerShares: _, ...settled } = before;
      const serving = (users: Login[]): StoredSamba => ({
        ...settled,
        logins: users,
        shares: servedShares(desired.shares, users),
        maxConnections,
      });
      this.#applied = null;
      // Samba knows the user of a session only by name and number. New users, and users with a new password, are therefore
      // admitted in a second step, when only the sessions of the remaining users are left.
      const remaining = serving(keepingSessions(before.logins, logins));
      const hasNewUsers = remaining.logins.length < logins.length;
      const endsSessions = hasNewUsers || remaining.logins.length < before.logins.length;
      let withoutBin: string[] = [];
      if (!hasNewUsers || !isDeepStrictEqual(before, remaining))
        withoutBin = await this.#reconfigure(before, remaining, { endsSessions });
      else if ((await sambaPid(node)) !== null) await endOtherSessions(node, remaining.logins);
      if (hasNewUsers)
        withoutBin = await this.#reconfigure(remaining, serving(logins), { endsSessions: false });
      if (this.#outdatedLogins === outdated) this.#outdatedLogins = [];
      this.#appliedLimit = maxConnections;
      this.#applied = missing.length + withoutBin.length === 0 ? digest : null;
      if (isUnanswered) throw new MicrocephError("NOT_READY", "Ceph's monitors have not answered");
      if (missing.length > 0)
        throw new MicrocephError("NOT_READY", `could not read the password of ${missing.join(", ")}`);
      if (withoutBin.length > 0) {
        throw new MicrocephError(
          "MISSING_PROGRAM",
          `the running Samba is too old for the recycle bin of ${withoutBin.join(", ")}`,
          { hint: say`check for an upgrade${withCommand("checkUpgrade")}` },
        );
      }
    });
  }

  /** Returns the names of the shares whose recycle bin this Samba cannot provide. */
  async #reconfigure(
    before: StoredSamba,
    after: StoredSamba,
    { endsSessions }: { readonly endsSessions: boolean },
  ): Promise<string[]> {
    const node = this.#node;
    const formerShares = formerSharesOf(before);
    // After a crash, the gateway must not start with a former password or right, and must still know what to close.
    if (!isDeepStrictEqual(before, after)) await writeStored(node, { ...after, formerShares });
    const former = sharesOfUsers([...formerShares.confirmed, ...formerShares.attempted], after.logins);
    const { shares, users } = connectionsToClose(former, after.shares);
    const withdrawn = withdrawnShares(former, after.shares).filter((name) => shares.includes(name));
    const withoutBin = await configureSamba(node, after, withdrawn);
    if ((await sambaPid(node)) !== null) {
      await reloadSamba(node, shares);
      // A process that hangs in one step must not leave another user's connection open.
      const [closing, draining, ending] = await Promise.allSettled([
        closeUsersConnections(node, users, after.logins),
        untilUnused(node, withdrawn),
        (endsSessions || before.formerShares !== undefined) && endOtherSessions(node, after.logins),
      ]);
      for (const step of [closing, draining]) if (step.status === "rejected") throw step.reason;
      if (ending.status === "rejected") {
        // The next attempt must not close the connections that clients have opened with their new rights.
        await writeStored(node, { ...after, formerShares: { confirmed: after.shares, attempted: [] } });
        throw ending.reason;
      }
      if (withdrawn.length > 0) await configureSamba(node, after);
      // A process keeps the definition of a closed share until its next reload.
      if (shares.length > 0) await reloadSamba(node, []);
    }
    await writeStored(node, after);
    return withoutBin;
  }

  /**
   * Adopts the gateway at boot, or starts it once its former sessions are evicted. If another host has taken over in
   * the meantime, this gateway's key no longer exists, so it cannot reach any file.
   */
  async start(signal: AbortSignal): Promise<void> {
    const tryStart = (isLastTry: boolean): Promise<true | undefined> =>
      this.#here.inOrder(async () => {
        const stored = await readStored(this.#node);
        if (stored === null) return true;
        const isReady = isLastTry || (await sambaPid(this.#node)) !== null || (await this.#evictOwn(stored));
        if (!isReady) return undefined;
        await this.#start(stored);
        return true;
      });
    const wait = { deadlineMs: mdsTimeoutMs.booted, intervalMs: 8 * pollIntervalMs, signal };
    await waitUntil("metadata servers to serve the shares", () => tryStart(false), wait).catch(
      async (error: unknown) => {
        if (signal.aborted) return;
        this.#node.log.warn(
          { error: messageOf(error) },
          "starting the SMB gateway although the file systems of its shares are not available yet",
        );
        await tryStart(true);
      },
    );
  }

  /**
   * Restarts a gateway that an earlier version started without a safeguard (see `unitSpec`), or that has lost its
   * logger. For a while, the restart waits until no file is open for writing, so that it interrupts no transfer.
   */
  async restartIfUnsafe(signal: AbortSignal): Promise<void> {
    if (!this.#isOutdated && !(await lacksSignInLogger(this.#node))) {
      this.#unsafeSince = null;
      return;
    }
    this.#unsafeSince ??= performance.now();
    const isOverdue = performance.now() - this.#unsafeSince > idleTimeoutMs;
    if (isOverdue || writtenFilesIn(await this.locks()).length === 0)
      await this.restart({ signal, isPlanned: true });
  }

  /** Throws NOT_FOUND, DEADLINE_EXCEEDED. */
  async restart({ signal, isPlanned = false }: Omit<Restart, "report">): Promise<void> {
    if (isPlanned) await this.awaitWriters(signal, "restart");
    return this.#here.inOrder(async () => {
      const stored = await readStored(this.#node);
      if (stored === null) throw new MicrocephError("NOT_FOUND", `${this.#node.handle} has no SMB gateway`);
      if (!isPlanned) this.handover.take();
      await (isPlanned ? this.handover.stop() : stopSamba(this.#node));
      await this.#evictOwn(stored);
      await this.#start(stored);
      await this.#untilAnswering(stored, signal);
    });
  }

  async awaitWriters(signal: AbortSignal, action: "move" | "restart" = "move"): Promise<void> {
    const isIdle = async (): Promise<true | undefined> =>
      // Any error: a gateway that cannot list its files may hang, and its writers would not finish.
      (await this.handover.endangeredFiles(action, signal).catch(() => [])).length === 0 || undefined;
    await pollUntil(isIdle, { deadlineMs: writerTimeoutMs, intervalMs: 4 * pollIntervalMs, signal });
  }

  expectMove(): void {
    this.handover.expectMove();
  }

  disconnect(): Promise<void> {
    return this.#here.inOrder(() => this.handover.stop());
  }

  /** Waits for a removal that is stopping the gateway. */
  takeRecords(): Promise<SambaRecords | null> {
    return this.#here.inOrder(async () => this.handover.take());
  }

  remove(by: DecisionNumber): Promise<boolean> {
    return this.#here.drop(by, async () => {
      this.#applied = null;
      await this.handover.stop();
      await removeSamba(this.#node);
    });
  }

  forget(): void {
    this.#applied = null;
    this.#here.forget();
  }

  async storedKey(): ReturnType<LocalDaemon["storedKey"]> {
    const key = await storedKey(this.#node, "smb", this.#node.handle);
    return key === undefined ? undefined : { entity: entityOf("smb", this.#node.handle), key };
  }

  async probe(signal: AbortSignal): Promise<ProbeFailure | null> {
    const stored = await readStored(this.#node);
    if (stored === null) return null;
    const failure = await probeSmb("127.0.0.1", stored.settings.port, signal);
    if (failure === null || (await sambaConnections(this.#node)) < stored.maxConnections) return failure;
    // The gateway has refused the probe but serves its clients, whom a restart would interrupt.
    this.#full = { limit: stored.maxConnections, at: performance.now() };
    return null;
  }

  /** Lists two shares for each combination of Samba's modules. */
  async workingShares(signal: AbortSignal): Promise<string[]> {
    const stored = await readStored(this.#node);
    if (stored === null) return [];
    const kinds = Map.groupBy(stored.shares, (share) => `${share.hasRecycleBin} ${share.isWrittenByNfs}`);
    const sample = [...kinds.values()].flatMap((shares) => shares.slice(0, 2));
    const working: string[] = [];
    for (const { name, writers, readers } of sample) {
      const user = stored.logins.find((login) => [...writers, ...readers].includes(login.name));
      if (user === undefined) continue;
      await listShare(stored.settings.port, name, user, signal).then(
        () => working.push(name),
        (error: unknown) =>
          this.#node.log.info({ share: name, error: messageOf(error) }, "could not list a share"),
      );
    }
    if (!hasModuleMismatch(this.#node)) return working;
    this.#node.log.warn("the SMB gateway's module does not fit its Samba, so no share counts as working");
    return [];
  }

  locks(): Promise<unknown> {
    return sambaLocks(this.#node);
  }

  status(): Promise<unknown> {
    return sambaActivity(this.#node);
  }

  async program(): ReturnType<typeof sambaProgram> {
    const program = await sambaProgram(this.#node);
    return program && { ...program, replaced: program.replaced || this.#isOutdated };
  }

  /** Whether the running gateway, or else one that would start now, lets nobody write. False if Samba is missing. */
  async isReadOnly(): Promise<boolean> {
    const node = this.#node;
    if ((await sambaPid(node)) !== null && (await readStored(node))?.isReadOnly) return true;
    return sambaPackages.every(hasPackage) && wouldEmptyFiles(node);
  }

  async #start(before: StoredSamba): Promise<void> {
    const node = this.#node;
    const stored = { ...before, isReadOnly: await this.isReadOnly() };
    // The connections of a running gateway would keep their write access.
    if (stored.isReadOnly && !before.isReadOnly) await stopSamba(node);
    await writeStored(node, stored);
    this.#isReadOnly = stored.isReadOnly;
    this.#isOutdated = !(await startSamba(node, stored, this.handover.take()));
  }

  /** Sessions of processes that were killed or that hang would block their files for a minute. smbd must not be running. */
  #evictOwn({ shares }: StoredSamba): Promise<boolean> {
    const fileSystems = shares.map(({ fs }) => fs);
    return gatewayEviction([smbUser(this.#node.handle)], fileSystems)(this.#node.commands());
  }

  async #untilAnswering({ settings }: StoredSamba, signal: AbortSignal): Promise<void> {
    await waitUntil(
      `the SMB gateway of ${this.#node.handle} to answer on port ${settings.port}`,
      async () => (await probeSmb("127.0.0.1", settings.port, signal)) === null || undefined,
      { deadlineMs: startTimeoutMs, intervalMs: 200, signal },
    );
  }
}
