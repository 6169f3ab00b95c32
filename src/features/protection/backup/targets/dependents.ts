import type { NamedMember } from "#node/member/cluster-report.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { restoringEntry } from "../restoring/active-restores.ts";
import { targetsIn } from "./stored-targets.ts";

/** The backups and the restore that the removal of a member stops or interrupts. */
export function backupDependents(cluster: ReadsDocument, { id, name }: NamedMember): string[] {
  const ofTargets = targetsIn(cluster)
    .filter(({ runner }) => runner === id)
    .map((target) =>
      target.kind === "directory"
        ? `The backups to ${target.name} stop, because their disk is attached to ${name}. To continue them, run \`microceph backup target remove ${target.name}\`, which keeps the backups. Then attach the disk to another member, and add the target again there.`
        : `${name} runs the backups to ${target.name}. Another member takes them over, and must be able to reach that server.`,
    );
  if (restoringEntry.get(cluster.document.view().services, id.toLowerCase()) === undefined) return ofTargets;
  return [...ofTargets, `A restore from a backup is running on ${name}, and stops unless it finishes first.`];
}
