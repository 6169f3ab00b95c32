import { isShareFailover } from "#features/storage/share-volumes/received-copy.ts";
import { sharesDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import type { HealthCode } from "#health/codes/topics.ts";
import { type Condition, type ConditionKind, defineCondition } from "#health/condition.ts";
import { mayRun, run, say, type Text } from "#health/text.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import { subvolumeAround } from "./directories.ts";
import type { MirrorProblem, MirrorState } from "./stored-state.ts";

const defaultSchedule = "5m";

const imageOf = ({ container, name }: MirrorProblem): string => `${container}/${name}`;
const directoryOf = ({ container, name }: MirrorProblem): string => `${name} of ${container}`;
const inWords = (time: string): string => `${time.slice(0, 16).replace("T", " ")} UTC`;
const copySite = ({ isReceived, site }: MirrorProblem): string => (isReceived ? "this site" : site);
const completeSite = ({ isReceived, site }: MirrorProblem): string => (isReceived ? site : "this site");
const localName = (one: MirrorProblem): string => one.localName ?? "SITE";
const resourceOf = (one: MirrorProblem): string => (one.isWholePool ? one.container : imageOf(one));

function copyAge(name: string, problem: MirrorProblem): Text {
  return problem.detail === undefined
    ? say`${copySite(problem)} has no complete copy of ${name} yet`
    : say`the copy of ${name} at ${copySite(problem)} is from ${inWords(problem.detail)}`;
}

function switchToSnapshots(problem: MirrorProblem): Text {
  const name = resourceOf(problem);
  const command = run("mirrorBySnapshots", {
    name,
    site: problem.site,
    schedule: defaultSchedule,
    yes: true,
  });
  return say`to mirror ${name} by snapshots instead, which deletes its journal-mode copies at ${problem.site} and copies them again, ${command}`;
}

function checkLink(daemon: "rbd-mirror" | "cephfs-mirror", where: string): Text {
  return say`check that ${daemon} runs at ${where}, and that the sites reach each other. If a site's key or addresses have changed, export a new token there, and ${mayRun("importRemote")} at the other site`;
}

function takeSnapshot({ name }: MirrorProblem): Text {
  return name.startsWith(`${sharesDirectory}/`)
    ? say`give the share a snapshot policy, or take a snapshot of the share`
    : say`take snapshots of that directory or subvolume itself, because those of a parent directory are not mirrored`;
}

function declare(
  code: HealthCode,
  problem: (problem: MirrorProblem) => Text,
  advice: (problem: MirrorProblem) => Text,
): ConditionKind<MirrorProblem> {
  const severity = code === "MIRROR_INCOMPLETE" ? "error" : "warning";
  // Ceph's own health ignores mirrors.
  return defineCondition({ code, severity, problem, advice, healthCheck: "some data is not being mirrored" });
}

const kinds: Readonly<Record<MirrorProblem["kind"], ConditionKind<MirrorProblem>>> = {
  bypassed: declare(
    "MIRROR_INCOMPLETE",
    (one) =>
      say`the copy of ${imageOf(one)} at ${copySite(one)} lacks the writes of a Linux client, which cannot use journal mode`,
    (one) =>
      one.isReceived
        ? say`do not rely on this copy. The same incident at ${one.site} shows the repair`
        : switchToSnapshots(one),
  ),
  "bypassed-failover": declare(
    "MIRROR_INCOMPLETE",
    (one) =>
      say`an incomplete copy of ${imageOf(one)} was promoted at ${copySite(one)}, and only ${completeSite(one)} has the earlier writes of a Linux client`,
    (one) =>
      say`save the image's data at ${completeSite(one)} first, because a resync there erases those writes. Finally, at the primary site, ${mayRun("mirrorBySnapshots", { name: resourceOf(one), site: one.isReceived ? one.site : localName(one), schedule: defaultSchedule, yes: true })}`,
  ),
  unmappable: declare(
    "MIRROR_INCOMPLETE",
    (one) =>
      say`${imageOf(one)} is mirrored in journal mode, so the Linux client ${one.detail ?? ""} cannot map it, and its copy at ${one.site} may lack that client's writes`,
    switchToSnapshots,
  ),
  "mapped-copy": declare(
    "MIRROR_INCOMPLETE",
    (one) =>
      say`the Linux client ${one.detail ?? ""} has mapped ${imageOf(one)}, which is only a copy at this site, so its writes are not mirrored and damage the copy`,
    (one) =>
      say`save the client's new data, and unmap the image. Then, to replace the copy with the image of ${one.site}, ${run("resyncImage", { name: imageOf(one), yes: true })}`,
  ),
  unmirrored: declare(
    "MIRROR_MISSING",
    (one) => say`${imageOf(one)} is not mirrored to ${one.site}, although its pool is`,
    (one) => {
      const { container: name, site, schedule } = one;
      const enable =
        schedule === undefined
          ? run("mirrorByJournal", { name, site })
          : run("mirrorBySnapshots", { name, site, schedule });
      return say`if the image needs no copy, ${mayRun("stopMirroringImage", { name: imageOf(one) })}. Otherwise ${enable}`;
    },
  ),
  "unmirrored-kernel": declare(
    "MIRROR_MISSING",
    (one) =>
      say`${imageOf(one)} is not mirrored to ${one.site}, because its pool is in journal mode, which Linux clients cannot use`,
    (one) =>
      say`if the image needs no copy, ${mayRun("stopMirroringImage", { name: imageOf(one) })}. Otherwise, ${switchToSnapshots(one)}`,
  ),
  "half-converted": declare(
    "MIRROR_MISSING",
    (one) =>
      say`${imageOf(one)} is not mirrored to ${one.site}, because its change to snapshot mode was interrupted`,
    (one) =>
      run("mirrorBySnapshots", {
        name: imageOf(one),
        site: one.site,
        schedule: one.schedule ?? defaultSchedule,
      }),
  ),
  "no-peer": declare(
    "MIRROR_NO_PEER",
    (one) => say`no site receives the mirrored images of ${one.container}, because the pool has no peer`,
    (one) => {
      const [name, site, schedule] = [resourceOf(one), "SITE", one.schedule ?? defaultSchedule];
      const enable =
        one.detail === "journal"
          ? mayRun("mirrorByJournal", { name, site })
          : mayRun("mirrorBySnapshots", { name, site, schedule });
      return say`if the images need no copy, ${mayRun("stopMirroringImage", { name: one.container })}. Otherwise ${enable}`;
    },
  ),
  unscheduled: declare(
    "MIRROR_MISSING",
    (one) => say`${imageOf(one)} has no schedule of mirror snapshots, so new writes do not reach ${one.site}`,
    (one) => run("scheduleMirror", { name: imageOf(one), schedule: one.schedule ?? defaultSchedule }),
  ),
  split: declare(
    "MIRROR_SPLIT",
    (one) =>
      say`this site and ${one.site} have each been primary for ${imageOf(one)} independently, so the image is not mirrored`,
    (one) =>
      say`choose the site whose data you keep. At the other site, save what you need, stop the image's clients, ${mayRun("demoteImage", { name: imageOf(one) })} if the image is still primary there, and then ${mayRun("resyncImage", { name: imageOf(one) })}`,
  ),
  failed: declare(
    "MIRROR_FAILED",
    (one) =>
      say`mirroring of ${imageOf(one)} with ${one.site} has failed: ${one.detail ?? "no reason is known"}`,
    (one) =>
      say`repair the cause, and mirroring continues by itself. If the copy is damaged, ${mayRun("resyncImage", { name: imageOf(one) })} at ${copySite(one)}`,
  ),
  stale: declare(
    "MIRROR_STALE",
    (one) => copyAge(imageOf(one), one),
    (one) => checkLink("rbd-mirror", copySite(one)),
  ),
  unreported: declare(
    "MIRROR_STALE",
    (one) => say`no mirror daemon is copying ${imageOf(one)} to ${copySite(one)}`,
    (one) => checkLink("rbd-mirror", copySite(one)),
  ),
  subvolume: declare(
    "MIRROR_MISSING",
    (one) =>
      say`nothing of ${directoryOf(one)} reaches ${one.site}, because the snapshots belong to the subvolume around that directory`,
    ({ container: fs, name, site }) =>
      say`to mirror the subvolume with all its snapshots, ${run("mirrorSubvolume", { fs, site, path: subvolumeAround(name) ?? name })}`,
  ),
  "no-directory": declare(
    "MIRROR_MISSING",
    (one) => say`the mirrored directory ${directoryOf(one)} does not exist`,
    ({ container: fs, name: path }) =>
      say`if it was removed or renamed on purpose, ${run("stopMirroringDirectory", { fs, path })}`,
  ),
  "directory-no-peer": declare(
    "MIRROR_NO_PEER",
    (one) =>
      say`no site receives the mirrored directory ${directoryOf(one)}, because the file system has no peer`,
    ({ container: fs, name: path }) =>
      say`${mayRun("stopMirroringDirectory", { fs, path })}. If the directory needs a copy, then ${mayRun("mirrorSubvolume", { fs, path, site: "SITE" })}`,
  ),
  "no-snapshot": declare(
    "MIRROR_MISSING",
    (one) => say`${directoryOf(one)} has no snapshot, and only snapshots are mirrored to ${one.site}`,
    takeSnapshot,
  ),
  "old-snapshot": declare(
    "MIRROR_STALE",
    (one) => say`${copyAge(directoryOf(one), one)}, because the later changes are in no snapshot`,
    takeSnapshot,
  ),
  "directory-failed": declare(
    "MIRROR_FAILED",
    (one) => say`mirroring of ${directoryOf(one)} to ${one.site} has failed`,
    (one) =>
      say`check that ${one.site} has free space, and that nobody has changed the directory or taken a snapshot of it there. The log of cephfs-mirror has the reason`,
  ),
  "directory-held": declare(
    "MIRROR_SPLIT",
    (one) =>
      isShareFailover(one.name, one.detail)
        ? say`mirroring of ${directoryOf(one)} from ${completeSite(one)} is paused, because the share has failed over to ${copySite(one)}`
        : say`mirroring of ${directoryOf(one)} from ${completeSite(one)} is paused, because it would overwrite what was written at ${copySite(one)}, such as ${one.detail ?? "a file"}`,
    (one) => {
      const directory = { fs: one.container, path: one.name };
      const resume = mayRun("mirrorSubvolume", {
        ...directory,
        site: one.isReceived ? localName(one) : one.site,
      });
      if (isShareFailover(one.name, one.detail))
        return say`${mayRun("stopMirroringDirectory", directory)} at ${completeSite(one)}, and keep working at ${copySite(one)}. To return to the share of ${completeSite(one)} after that, save the new and changed files, remove the share at ${copySite(one)} with --delete-files, and then ${resume} at ${completeSite(one)}`;
      return say`to keep working at ${copySite(one)}, ${mayRun("stopMirroringDirectory", directory)} at ${completeSite(one)}. To resume mirroring instead, move the new and changed files out of the directory at ${copySite(one)}, and then ${resume} at ${completeSite(one)}`;
    },
  ),
  "directory-differs": declare(
    "MIRROR_INCOMPLETE",
    (one) =>
      say`the copy of ${directoryOf(one)} at ${one.site} differs from its snapshot, for example in ${one.detail ?? "a file"}`,
    (one) =>
      say`if ${one.site} has that file, move it out of the directory there. Then take a new snapshot of the directory at this site`,
  ),
  "directory-unchecked": declare(
    "MIRROR_UNCHECKED",
    (one) =>
      say`the copy of ${directoryOf(one)} at ${one.site} cannot be checked: ${one.detail ?? "no reason is known"}`,
    () => checkLink("cephfs-mirror", "this site"),
  ),
  "directory-stale": declare(
    "MIRROR_STALE",
    (one) => copyAge(directoryOf(one), one),
    () => checkLink("cephfs-mirror", "this site"),
  ),
  "directory-unreported": declare(
    "MIRROR_STALE",
    (one) => say`no mirror daemon is copying ${directoryOf(one)} to ${one.site}`,
    () => checkLink("cephfs-mirror", "this site"),
  ),
};

const unchecked = defineCondition<MirrorState>({
  code: "MIRROR_UNCHECKED",
  severity: "warning",
  problem: ({ checkedAt, error }) =>
    say`the mirrors have not been checked since ${inWords(new Date(checkedAt).toISOString())}${error === null ? "" : `: ${error}`}`,
  advice: say`resolve the other incidents first, and install the current version of MicroCeph Mesh on every {member|node}`,
});

export function mirrorConditions(state: MirrorState | undefined, now: number): Condition[] {
  if (state === undefined) return [];
  return [
    ...state.problems.map((problem) => kinds[problem.kind].raise(problem)),
    ...(now - state.checkedAt > policyDelayMs("mirrorGrace") ? [unchecked.raise(state)] : []),
  ];
}
