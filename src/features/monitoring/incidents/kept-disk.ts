// A replacement can keep the old disk as a way back. These functions decide when to advise that, and how to use it.
import { resumeMargin } from "#ceph/placement/drain.ts";
import { recommend, say, type Text } from "#health/text.ts";
import { isDataUnavailable } from "./data-effect.ts";
import type { DiskFacts } from "./facts.ts";
import type { Situation } from "./situation.ts";

/** A new OSD changes the share of its neighbours by chance, so they need this much free space below the nearfull ratio. */
const fillMargin = 0.1;

/**
 * Whether a new disk of the same size can take the data before the OSD is removed. The command asks the placement model,
 * which needs the new disk. No member publishes whether a DB or WAL device has space for a second OSD.
 */
export function canAddFirst({ snapshot, stopped, disks }: Situation, disk: DiskFacts): boolean {
  if (snapshot === null) return false;
  // A disk that has left its bay may be intact.
  const works = disk.map?.up === true ? !stopped.includes(disk) : disk.fault === "data-missing";
  const neighbours = snapshot.osds.filter(({ id }) =>
    disks.some(({ osd, node }) => osd === id && node === disk.node),
  );
  const limit = snapshot.ratios.nearfull - (neighbours.length > 1 ? fillMargin : resumeMargin);
  return (
    works &&
    stopped.every((one) => one === disk) &&
    disk.devices.every(({ role }) => role === "data") &&
    neighbours.every(({ usedBytes, sizeBytes }) => usedBytes <= sizeBytes * limit)
  );
}

/** The advice for a disk that has left its bay, if another failure has made it necessary again; otherwise null. */
export function reconnectAdvice(situation: Situation, disk: DiskFacts): Text | null {
  if (!isDataUnavailable(situation, situation.data())) return null;
  return say`Do not erase this disk, because some data needs it again. If you have taken it out, leave the new disk in place, and connect the old disk to ${disk.node} too, for example in a USB case. Then start it${recommend("startDisk", { osd: disk.osd })}`;
}

/** Ceph waits for the OSD that took part in a group's last writes, even if a kept disk makes the group readable. */
export function continueWithoutAdvice(
  { stopped, disks, groupStates }: Situation,
  disk: DiskFacts,
): Text | null {
  const isOnlyOutage = disk.map?.up === false && stopped.every((one) => one === disk);
  const hasKeptDisk = disks.some(({ leaving }) => leaving);
  if (!isOnlyOutage || !hasKeptDisk || !groupStates.some((state) => /\bdown\b/.test(state))) return null;
  return say`Do not erase or discard this disk, because it has the newest changes of some data. Check its cables first. If it cannot be repaired, the cluster can continue with what the other disks have, and the changes that they lack are lost${recommend("continueWithoutDisk", { osd: disk.osd })}`;
}
