import { z } from "zod";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { inconsistentLister } from "#ceph/placement/locate-damage.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { nooutSetting, shutdownRecords } from "#features/cluster/shutdown/records.ts";
import { CapacityWatch, type MemberWatch } from "#features/storage/capacity/capacity-watch.ts";
import { memberFacts, namedMembers } from "#node/member/cluster-report.ts";
import { maintainedOf } from "#node/member/maintained.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";
import { CephEvidence, type EvidenceDeps } from "./ceph-evidence.ts";
import { StartTimer } from "./start-timer.ts";

const callTimeoutMs = 8_000;
const markOutOption = "mon_osd_down_out_interval";

/** Updates the evidence of this member after each status of Ceph, so that reads never wait for Ceph. */
export class EvidenceWatch implements Resident {
  readonly #node: Pick<NodeContext, "resident">;
  #current: MemberEvidence | null = null;

  constructor(node: Pick<NodeContext, "resident">) {
    this.#node = node;
  }

  /** Null on a node that is not a member. */
  get member(): MemberEvidence | null {
    const capacity = this.#node.resident(CapacityWatch).member;
    if (this.#current?.capacity !== capacity) {
      void this.#current?.stop();
      this.#current = capacity && new MemberEvidence(capacity);
    }
    return this.#current;
  }

  async follow(): Promise<void> {
    this.member?.start();
  }

  async stop(): Promise<void> {
    await this.#current?.stop();
  }
}

export class MemberEvidence {
  readonly capacity: MemberWatch;
  readonly evidence = new CephEvidence();
  /** The disks that have held an OSD. A replacement leaves the failed disk empty, but that disk is no spare. */
  readonly usedDisks = new Set<string>();
  readonly startTimer = new StartTimer(() => this.capacity.cluster.deps.steadyNow());
  readonly #stop = new AbortController();
  #isStarted = false;
  #update: Promise<void> | null = null;
  readonly #readInTurn = coalesceCalls(() =>
    this.#read().catch((error: unknown) =>
      this.capacity.cluster.deps.log.debug(
        { error: messageOf(error) },
        "could not read the details of Ceph's health",
      ),
    ),
  );

  constructor(capacity: MemberWatch) {
    this.capacity = capacity;
  }

  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    void this.#watch(() => this.capacity.cluster.cephView.nextPoll());
    void this.#watch(() => this.capacity.nextReading());
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#update;
  }

  /** The OSDs that Ceph last reported as down. */
  get downOsds(): number[] {
    return this.capacity.cluster.cephView.maps.osds.flatMap(({ id, up }) => (up ? [] : [id]));
  }

  /** Updates the evidence now, and again each time that `next` resolves. */
  async #watch(next: () => Promise<void>): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const changed = next();
      this.#update = this.#readInTurn();
      await this.#update;
      await changed;
    }
  }

  async #read(): Promise<void> {
    const { cluster, snapshot } = this.capacity;
    const { health, osdEpoch } = cluster.cephView;
    const { commands, placement, deps } = cluster.deps.cephNode;
    this.#timeStart();
    if (commands === null || health === null || health.answers === false) return;
    const listInconsistent = inconsistentLister(deps);
    // A value in ceph.conf overrides the monitors' database, and only a running monitor knows the result.
    const markOutInterval: EvidenceDeps["markOutInterval"] = (call) =>
      askAdminSocket(
        deps.paths.adminSocket("mon", cluster.handle),
        { prefix: "config get", var: markOutOption },
        call,
      )
        .then((answer) => z.object({ [markOutOption]: z.string() }).parse(answer)[markOutOption])
        .catch(async () => (await commands.configGet("mon", markOutOption, call)) ?? null);
    await this.evidence.update(
      {
        now: cluster.deps.now(),
        checks: health.checks,
        osdEpoch,
        downOsds: this.downOsds,
        degraded: health.recovery?.degraded ?? 0,
        snapshot,
        uuids: health.checks.length > 0 ? osdUuids(cluster) : new Map(),
        nooutHosts: namedMembers(cluster).flatMap(({ handle }) =>
          maintainedOf(cluster.document, handle)?.noout ? handle : [],
        ),
      },
      { ceph: commands, model: placement, listInconsistent, markOutInterval },
      { deadlineMs: callTimeoutMs, signal: this.#stop.signal },
    );
  }

  #timeStart(): void {
    const { cluster } = this.capacity;
    const { document, handle, cephView } = cluster;
    const records = shutdownRecords(document);
    const isStopping = records.get(handle)?.returned === false;
    this.startTimer.observe({
      phase: isStopping ? "stopping" : records.size > 0 ? "starting" : "running",
      ownsNoout: document.view().settings[nooutSetting] !== undefined,
      cephAnswers: cephView.answers,
      showsNoout:
        cephView.health?.checks.some(({ summary }) => /\bnoout\b.* flag\(s\) set/.test(summary)) ?? false,
      started: [
        ...namedMembers(cluster).flatMap(({ id, alive }) => (alive ? id : [])),
        ...cephView.maps.osds.flatMap(({ id, up }) => (up ? `osd.${id}` : [])),
      ],
    });
  }
}

/** A host keeps publishing a purged OSD until it has erased the disk, or for as long as the host is offline. */
function osdUuids(cluster: KnowsMembers): Map<number, string> {
  const purged = purgedOsds(cluster.journal.entries());
  const published = memberFacts(cluster).flatMap(([, { osds }]) => osds);
  return new Map(published.filter(({ uuid }) => !purged.has(uuid)).map(({ osd, uuid }) => [osd, uuid]));
}
