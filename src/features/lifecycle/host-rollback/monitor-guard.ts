import { rm } from "node:fs/promises";
import { unitName } from "#ceph/daemons/deps.ts";
import { startMon, storeFsid } from "#ceph/daemons/mon/mon.ts";
import { haltFile } from "#ceph/daemons/mon/mon-halt.ts";
import { kinds } from "#control/decisions.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { readRecords } from "#features/protection/state-backup/backup.ts";
import { writeFileAtomic } from "#files/atomic-file.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { readFrom } from "#node/member-job.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { Poller } from "#node/poller.ts";
import { commandsOf, runnerOf } from "#node/runtime-of.ts";
import { pollUntil } from "#process/wait-until.ts";
import { type OsdEpochs, osdEpochsReply } from "./contract.ts";
import { type Halt, haltSetting, readHalt } from "./halt-record.ts";
import { mayResume, witnessesAgainst } from "./osd-epochs.ts";
import { rollbackJob } from "./rollback-job.ts";

const memberTimeoutMs = 3_000;
const monitorTimeoutMs = 15_000;
/** How long the other daemons of a booting host wait for the first comparison. */
const bootWaitMs = 10_000;
const bootPollMs = 200;

type Node = Pick<NodeContext, "cluster" | "jobs" | "log">;
type Member = Pick<
  MemberContext,
  "self" | "handle" | "voters" | "journal" | "document" | "mesh" | "forward" | "cephView" | "deps"
>;

/**
 * Halts the cluster's only monitor when an OSD has a newer map than it has. Otherwise the monitor would catch up, and the
 * OSDs would accept its maps and delete the pools that those maps lack.
 *
 * The OSDs are asked before the monitor. An OSD receives only committed maps and a monitor's epoch never decreases, so
 * the OSD can be ahead only if the monitor has lost maps.
 */
export class MonitorGuard extends Poller implements Resident {
  protected readonly everyMs = 5_000;
  readonly #node: Node;
  #isStarted = false;
  #isStopped = false;
  /** Whether a check has reached a verdict since this daemon started. */
  #hasCompared = false;

  constructor(node: Node) {
    super();
    this.#node = node;
  }

  /** The document changes when a member reconnects, which is when its OSDs reach the monitor again. */
  async follow(): Promise<void> {
    if (this.#isStopped) return;
    if (!this.#isStarted) this.start();
    this.#isStarted = true;
    void this.pollNow();
  }

  override async stop(): Promise<void> {
    this.#isStopped = true;
    await super.stop();
  }

  /** Each daemon that starts adds epochs, and a few are enough to hide a rollback. */
  async checkSoleMonitor(): Promise<void> {
    const check = async (): Promise<true | undefined> => {
      if (this.#hasCompared || this.#isStopped) return true;
      void this.pollNow();
      return undefined;
    };
    await pollUntil(check, { deadlineMs: bootWaitMs, intervalMs: bootPollMs });
  }

  protected async poll(signal: AbortSignal): Promise<void> {
    const { cluster, log } = this.#node;
    if (cluster === null) return;
    try {
      if (await this.#check(cluster, signal)) this.#hasCompared = true;
    } catch (error) {
      log.debug({ error: messageOf(error) }, "could not compare the monitor's epoch with the OSDs' epochs");
    }
  }

  /** @returns false if there is no verdict, because a member has not answered */
  async #check(cluster: Member, signal: AbortSignal): Promise<boolean> {
    const { cephNode } = cluster.deps;
    const halt = await readHalt(cephNode.deps.paths, cluster.handle);
    if (halt !== null) {
      await this.#unlessRecovering(cluster, () => keepHalted(cluster, halt));
      const members = [...cluster.journal.members().keys()];
      if (mayResume(halt, await askOsds(cluster, signal), members)) {
        await this.#unlessRecovering(cluster, () => resume(cluster));
      }
      return true;
    }
    const { monitors = [] } = cephNode.access ?? {};
    if (monitors.length !== 1 || monitors[0]?.name !== cluster.handle) return true;
    // The operator has deleted the file, or this daemon was killed while it resumed the monitor.
    if (haltSetting in cluster.document.view().settings) {
      await this.#unlessRecovering(cluster, () => resume(cluster));
    }
    // The recovery handles only a host that is also the only voter, so no other host's monitor is ever halted.
    if (cluster.voters().join() !== cluster.self || this.#isRecovering(cluster)) return true;
    const answers = await askOsds(cluster, signal);
    const found = await findRollback(cluster, answers, signal);
    if (found === null) return answers.size === cluster.journal.members().size;
    await this.#unlessRecovering(cluster, async () => {
      await writeFileAtomic(haltFile(cephNode.deps.paths, cluster.handle), JSON.stringify(found));
      const { monitorEpoch, witnesses } = found;
      this.#node.log.error(
        { monitorEpoch, witnesses },
        "stopping the monitor, because its host was rolled back to a snapshot",
      );
      await keepHalted(cluster, found);
    });
    return true;
  }

  #isRecovering({ journal }: Member): boolean {
    return (
      journal.openEntries().some(({ kind }) => kind === kinds.rebuild) ||
      this.#node.jobs.list().some(({ kind, state }) => kind === rollbackJob.kind && state === "running")
    );
  }

  async #unlessRecovering(cluster: Member, change: () => Promise<void>): Promise<void> {
    const { cephNode } = cluster.deps;
    // A rebuild holds the monitor's turn for minutes, and a recovery may also start while this change waits.
    if (this.#isRecovering(cluster)) return;
    await cephNode.inOrder(async () => {
      const hasStore = (await storeFsid(cephNode.deps, cluster.handle)) !== undefined;
      if (hasStore && !this.#isRecovering(cluster)) await change();
    });
  }
}

/** Members that do not answer are left out. */
async function askOsds(cluster: Member, signal: AbortSignal): Promise<Map<string, OsdEpochs>> {
  const peers = [...cluster.journal.members().keys()].filter(
    (peer) => peer === cluster.self || cluster.mesh.reaches(peer),
  );
  const answers = await Promise.allSettled(
    peers.map(async (peer) => {
      const reply = await readFrom(cluster, peer, "osdEpochs", { deadlineMs: memberTimeoutMs, signal });
      return [peer, osdEpochsReply.parse(reply)] as const;
    }),
  );
  return new Map(answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : [])));
}

async function findRollback(
  cluster: Member,
  answers: ReadonlyMap<string, OsdEpochs>,
  signal: AbortSignal,
): Promise<Halt | null> {
  const isAnyAhead = (epoch: number): boolean => Object.keys(witnessesAgainst(epoch, answers)).length > 0;
  if (!isAnyAhead(cluster.cephView.osdEpoch ?? 0)) return null;
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: monitorTimeoutMs, signal };
  const { epoch } = await ceph.osdStat(call);
  if (!isAnyAhead(epoch)) return null;
  const [{ monitors }, records] = await Promise.all([ceph.monMap(call), readRecords(ceph, call)]);
  if (monitors.length !== 1) return null;
  return { monitorEpoch: epoch, witnesses: witnessesAgainst(epoch, answers), records };
}

async function keepHalted({ deps, document, handle }: Member, { witnesses }: Halt): Promise<void> {
  await runnerOf({ deps }).stop(unitName("mon", handle));
  const text = JSON.stringify(witnesses);
  if (document.view().settings[haltSetting] !== text) document.setSetting(haltSetting, text);
}

async function resume({ deps, document, handle }: Member): Promise<void> {
  const { cephNode, log } = deps;
  await rm(haltFile(cephNode.deps.paths, handle), { force: true });
  const address = cephNode.monAddress();
  if (address !== null) await startMon(cephNode.deps, { handle, address });
  document.setSetting(haltSetting, null);
  log.warn("the monitor that was stopped after a rollback is running again");
}
