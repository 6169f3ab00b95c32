import { type ErasureObstacle, erasureObstacle } from "#ceph/placement/erasure.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { hasCode } from "#health/condition.ts";
import { isDiskFailure } from "#health/osd-faults.ts";
import { clause, osdName, say, type Text, worded } from "#health/text.ts";
import type { OsdDevice } from "#state/document/cluster-document.ts";
import { isDataUnavailable } from "./data-effect.ts";
import type { DiskFacts } from "./facts.ts";
import type { Situation } from "./situation.ts";

/** The advice for a disk that must not be given up yet; null if it may be replaced. `first` is what to try. */
export function keepDisk(
  situation: Situation,
  disk: DiskFacts,
  device: OsdDevice | undefined,
  first: Text = say`Check its cables.`,
): Text | null {
  if (!situation.stopped.includes(disk)) return null;
  const data = situation.data();
  const isUnknown = (data?.ofCopies ?? data?.state) === "unknown";
  const isUnavailable = data?.ofCopies === undefined && isDataUnavailable(situation, data);
  const obstacle = isUnknown ? "unknown" : obstacleOf(situation, disk);
  if (!isUnknown && !isUnavailable && (obstacle === null || obstacle === "unknown")) return null;

  const hosts = situation.down.filter(({ id }) => id !== disk.member);
  const sharesDevice = ({ node, devices }: DiskFacts): boolean =>
    node === disk.node && devices.some(({ name }) => name === device?.name);
  const others = situation.stopped.filter(
    (other) =>
      other !== disk &&
      !sharesDevice(other) &&
      !hosts.some(({ id }) => id === other.member) &&
      // The owner cannot bring a broken disk back, and need not while the remaining copies are complete.
      !(obstacle === null && isDiskFailure(other)),
  );
  const keep =
    obstacle === null
      ? say`Keep this disk for now, because too few other copies of its data are available.`
      : say`Do not erase or discard this disk, because it might hold the only copy of some data.`;
  if (hosts.length + others.length > 0) {
    const missing = (view: "terminal" | "page"): Text =>
      say`${listed([...hosts.map(({ name }) => name), ...others.map(({ osd }) => clause(osdName(osd), { view }))])}`;
    return say`${keep} Check its cables, and bring back ${worded(missing("terminal"), missing("page"))} first.`;
  }
  if (obstacle === null) return null;
  return isUnknown || (disk.fault === "hung" && disk.map?.up === true)
    ? say`Do not erase or discard this disk until the cluster has confirmed that the other disks hold all of its data. ${first}`
    : say`${keep} ${first}`;
}

/** What `disk replace` would object to, if the disk is broken. It is unknown while the snapshot is behind Ceph's status. */
function obstacleOf(
  { snapshot, stopped, groupStates, symptoms }: Situation,
  { osd }: DiskFacts,
): ErasureObstacle["kind"] | null {
  if (
    hasCode(symptoms, "OBJECT_UNFOUND") ||
    groupStates.some((state) => /down|incomplete|unfound/.test(state))
  )
    return "needed";
  if (snapshot === null || snapshot.osds.some(({ id, up }) => up && stopped.some((disk) => disk.osd === id)))
    return "unknown";
  return erasureObstacle(snapshot, { osd, mode: "replace", hasFailed: true, alsoDown: [] })?.kind ?? null;
}
