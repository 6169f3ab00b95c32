import type { UnerasedDisk } from "#api/contract/disks.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { NodeContext } from "#node/node-context.ts";
import { formerDisk, lostListText } from "./former-disk.ts";
import { unerasedOn } from "./unerased-fact.ts";
import { ZeroingJobs } from "./zeroing-job.ts";

/** `member` is null on a node that is not a member, which cannot be named with `--target`. */
type Unerased = UnerasedDisk & { readonly node: string; readonly member: MemberRef | null };

const erasing = defineCondition<Unerased>({
  code: "DISK_NOT_ERASED",
  severity: "info",
  problem: (disk) => say`${disk.node} is erasing ${formerDisk(disk)}, whose data is still readable`,
  advice: say`Keep the disk connected until this notice has disappeared`,
});

/** It is only a notice if the owner has ended the erasure, or if the removal's result has reported the failure. */
const notErased = defineCondition<Unerased>({
  code: "DISK_NOT_ERASED",
  severity: ({ fault }) => (fault === undefined ? "info" : "warning"),
  subject: ({ member }) => (member === null ? {} : { member }),
  problem: (disk) =>
    disk.osd === null
      ? say`${disk.node} has stopped its erasures: ${lostListText(disk.reason)}`
      : say`${disk.node} has not erased ${formerDisk(disk)}, because ${disk.reason ?? ""}. Its data is still readable`,
  advice: ({ job: id, member, osd, fault }) => {
    const advice =
      fault === "waiting"
        ? say`Keep the disk connected and unused, and the erasure continues by itself`
        : say`Erase or destroy ${osd === null ? "each removed" : "the"} disk before you give it away`;
    if (member === null) return advice;
    const dismiss = run("dismissJob", { id, member });
    return fault === "waiting"
      ? say`${advice}. To give the erasure up, ${dismiss}`
      : say`${advice}. To dismiss this ${fault === undefined ? "notice" : "warning"}, ${dismiss}`;
  },
});

/** The devices of removed OSDs that still have readable data. */
export function unerasedConditions(daemon: NodeContext): Condition[] {
  const { cluster, settings } = daemon;
  const disks: Unerased[] =
    cluster === null
      ? daemon.resident(ZeroingJobs).unerased.map((disk) => ({ ...disk, node: settings.name, member: null }))
      : namedMembers(cluster).flatMap(({ id, name }) =>
          (unerasedOn(cluster.document.view().nodes[id]) ?? []).map((disk) => ({
            ...disk,
            node: name,
            member: { id, name },
          })),
        );
  // Each disk has an incident of its own, so that a second failure is alerted too.
  return disks.map((disk) => ({
    ...(disk.reason === undefined ? erasing : notErased).raise(disk),
    incidentId: `erasure:${disk.job}`,
  }));
}
