import { placedDaemons } from "#control/services/placed-daemons.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { clientRecords } from "#features/access/connect/records.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import { assess, type CopyHistory, type Finding, type MirroredDirectory } from "./assessment.ts";
import { readDirectories } from "./directories.ts";
import { guardReceivedDirectories, SentDirectories } from "./directory-copies.ts";
import { mirrorBySnapshots, sendParentSnapshot } from "./enable-images.ts";
import { listFileReplication } from "./file-replication.ts";
import { bypassedAt, bypassNote } from "./kernel-clients.ts";
import { importsOf, listRemotes } from "./remotes.ts";
import { isSnapshotPrimary, noteSchedule, readSchedules, type Schedules } from "./schedules.ts";
import { type Asker, here, namespaceOf, specOf } from "./site-rbd.ts";
import { type MirrorProblem, type MirrorState, mirrorStateEntry } from "./stored-state.ts";
import {
  isExcluded,
  isUnfinished,
  isWhollyMirrored,
  parentsFirst,
  type SurveyedImage,
  type SurveyedPool,
  setImageNote,
  surveyPools,
} from "./survey.ts";

/** The entry stays small, however many images there are. */
const mostProblemsOfAKind = 10;
const mostCopies = 100;

export const watchMirrors: ReconcilerFactory = (member) => {
  const watch = new MirrorWatch(member);
  return [
    { triggers: [], failureMessage: "could not check the mirrors", run: (signal) => watch.run(signal) },
  ];
};

const subjectOf = ({ container, name, site }: MirrorProblem): string =>
  JSON.stringify([container, name, site]);
const keyOf = (problem: MirrorProblem): string => `${problem.kind} ${subjectOf(problem)}`;

/** Checks the mirrors on the leader, and stores the result for every member. Any member can take over at any moment. */
export class MirrorWatch {
  readonly #member: MemberContext;
  #checkedAt = Number.NEGATIVE_INFINITY;
  #histories: ReadonlyMap<string, CopyHistory> = new Map();
  /** Since when each image or directory has had a problem. */
  #foundSince: ReadonlyMap<string, number> = new Map();
  /** The IDs of the images that were new at the previous check. */
  #newImages: ReadonlySet<string> = new Set();
  /** By the UUID of each file system's peer. */
  #sent: ReadonlyMap<string, SentDirectories> = new Map();

  constructor(member: MemberContext) {
    this.#member = member;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { document, deps, cephView } = this.#member;
    if (!this.#isLeader()) return;
    const stored = mirrorStateEntry.get(document.view().services);
    if (stored === undefined && !this.#mayMirror()) return;
    if (!cephView.answers || deps.steadyNow() - this.#checkedAt < policyDelayMs("mirrorCheck")) return;
    this.#checkedAt = deps.steadyNow();
    const state = await this.#check({ cluster: this.#member, signal }, stored).catch((error: unknown) => {
      signal.throwIfAborted();
      const before = stored ?? { checkedAt: deps.now(), copies: [], problems: [] };
      return { ...before, error: messageOf(error).slice(0, 300) };
    });
    const isEmpty = state.error === null && state.copies.length + state.problems.length === 0;
    if (this.#isLeader() && (!isEmpty || stored !== undefined))
      mirrorStateEntry.put(document, isEmpty ? null : state);
  }

  #isLeader(): boolean {
    const { ok, holder } = this.#member.quorum.report();
    return ok && holder === this.#member.self;
  }

  /** Decided from memory, so that a cluster without another site never asks Ceph. A site can receive without an import. */
  #mayMirror(): boolean {
    return (
      Object.keys(importsOf(this.#member)).length > 0 ||
      placedDaemons(this.#member.journal.entries()).some(({ type }) => type.endsWith("-mirror"))
    );
  }

  async #check(asker: Asker, stored: MirrorState | undefined): Promise<MirrorState> {
    const now = this.#member.deps.now();
    // This comes first, so that no other failure leaves the owner's files unprotected.
    const held = await guardReceivedDirectories(asker);
    const pools = await surveyPools(asker);
    const hasSchedules = pools.some(({ images }) => images.some(isSnapshotPrimary));
    const schedules = hasSchedules ? await readSchedules(asker) : () => undefined;
    await this.#reconcileImages(asker, pools, schedules);
    const { copies, findings, histories } = assess(
      {
        ...{ now, pools, schedules, held, clients: clientRecords(this.#member) },
        directories: await this.#directories(asker),
        ...{ settleMs: 3 * policyDelayMs("mirrorCheck"), graceMs: policyDelayMs("mirrorGrace") },
      },
      this.#histories,
    );
    this.#histories = histories;
    const problems = await withLocalNames(asker, this.#lasting(findings, stored?.problems ?? []));
    return { checkedAt: now, error: null, copies: copies.slice(0, mostCopies), problems };
  }

  async #directories(asker: Asker): Promise<MirroredDirectory[]> {
    const found: MirroredDirectory[] = [];
    const sent = new Map<string, SentDirectories>();
    for (const { volume, peers, folders } of await listFileReplication(asker.cluster, asker.signal)) {
      const [peer] = peers;
      const paths = folders.map(({ path }) => path);
      if (peer !== undefined)
        sent.set(peer.uuid, this.#sent.get(peer.uuid) ?? new SentDirectories(volume, peer.name));
      const copies = await sent.get(peer?.uuid ?? "")?.check(asker, paths);
      const sources = paths.length === 0 ? {} : await readDirectories(asker, volume, paths);
      for (const progress of folders) {
        const copy = copies?.get(progress.path) ?? { verifiedAt: null };
        found.push({
          volume,
          site: peer?.name ?? null,
          progress,
          copy,
          source: sources[progress.path] ?? null,
        });
      }
    }
    this.#sent = sent;
    return found;
  }

  /** The delay runs on while a problem changes its kind. A problem that an earlier leader has reported needs no delay. */
  #lasting(findings: readonly Finding[], reported: readonly MirrorProblem[]): MirrorProblem[] {
    const now = this.#member.deps.steadyNow();
    const since = new Map(
      findings.map(({ problem }) => [subjectOf(problem), this.#foundSince.get(subjectOf(problem)) ?? now]),
    );
    this.#foundSince = since;
    const known = new Set(reported.map(keyOf));
    const lasting = findings
      .filter(
        ({ problem, delayMs }) =>
          known.has(keyOf(problem)) || now - (since.get(subjectOf(problem)) ?? now) >= delayMs,
      )
      .map(({ problem }) => problem);
    return [...Map.groupBy(lasting, ({ kind }) => kind).values()].flatMap((some) =>
      some.slice(0, mostProblemsOfAKind),
    );
  }

  /** Mirrors the new images of pools that are mirrored by snapshots, and writes the notes that the other site needs. */
  async #reconcileImages(asker: Asker, pools: readonly SurveyedPool[], schedules: Schedules): Promise<void> {
    const rbd = here(asker);
    const attempt = (image: SurveyedImage, work: Promise<void>): Promise<void> =>
      work.catch((error: unknown) =>
        this.#member.deps.log.warn(
          { image: specOf(image), error: messageOf(error) },
          "could not update the mirroring of an image",
        ),
      );
    for (const image of pools.flatMap(({ images }) => images)) {
      const { mirroring, notes } = image;
      const schedule = schedules(image);
      if (isSnapshotPrimary(image) && schedule !== undefined && notes.schedule === undefined)
        await attempt(image, noteSchedule(rbd, image, schedule));
      // The copy stays incomplete after the client has unmapped the image.
      if (mirroring?.isPrimary && bypassedAt(image) === "this site")
        await attempt(image, setImageNote(rbd, image, "bypassed", bypassNote(image)));
    }
    const unmirrored = parentsFirst(pools.flatMap(newImagesOf));
    // An image is left alone for one check, because it may be temporary, or a command may be changing its mirroring.
    for (const image of unmirrored.filter(({ id }) => this.#newImages.has(id))) {
      const schedule = pools.find(({ pool }) => pool === image.pool)?.notes.schedule;
      const work = mirrorBySnapshots(rbd, image, schedule).then(() => sendParentSnapshot(rbd, image, pools));
      await attempt(image, work);
    }
    this.#newImages = new Set(unmirrored.map(({ id }) => id));
  }
}

/** Adds this site's name to the problems whose remedy names it. */
async function withLocalNames(
  { cluster, signal }: Asker,
  problems: MirrorProblem[],
): Promise<MirrorProblem[]> {
  const needsName = ({ kind }: MirrorProblem): boolean =>
    ["directory-held", "bypassed-failover"].includes(kind);
  const remotes = problems.some(needsName) ? await listRemotes(cluster, signal) : [];
  return problems.map((problem) => {
    const localName = remotes.find(({ name }) => name === problem.site)?.local_name;
    return localName && needsName(problem) ? { ...problem, localName } : problem;
  });
}

/** A new namespace has to be enabled at both sites, which only `replication enable` does. */
function newImagesOf(pool: SurveyedPool): SurveyedImage[] {
  if (pool.mode !== "image" || !isWhollyMirrored(pool) || pool.peers.length === 0) return [];
  return pool.images.filter(
    (image) =>
      image.mirroring === null &&
      !isExcluded(image) &&
      !isUnfinished(image) &&
      pool.namespaces[namespaceOf(image)] !== null,
  );
}
