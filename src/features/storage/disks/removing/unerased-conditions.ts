import type { UnerasedDisk } from "../../../../api/contract/disks.ts";
import { type Condition, defineCondition, type MemberRef } from "../../../../health/condition.ts";
import { run, say } from "../../../../health/text.ts";
import { namedMembers } from "../../../../node/member/cluster-report.ts";
import type { NodeContext } from "../../../../node/node-context.ts";
import { formerDisk } from "./former-disk.ts";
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

const notErased = defineCondition<Unerased>({
  code: "DISK_NOT_ERASED",
  severity: "info",
  problem: (disk) =>
    say`${disk.node} has not erased ${formerDisk(disk)}, because ${disk.reason ?? ""}. Its data is still readable`,
  advice: ({ job: id, member }) =>
    member === null
      ? say`Erase or destroy the disk before you give it away`
      : say`Erase or destroy the disk before you give it away. To dismiss this notice, ${run("dismissJob", { id, member })}`,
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
  return disks.map((disk) => (disk.reason === undefined ? erasing : notErased).raise(disk));
}
