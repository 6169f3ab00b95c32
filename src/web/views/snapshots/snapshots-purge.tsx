import type { VNode } from "preact";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { PurgePlan } from "#features/storage/snapshots/contract.ts";
import { purgeWarnings, snapshotsByTarget } from "#features/storage/snapshots/purge-text.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useAnswer } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { ConfirmDialog } from "../../kit/form-dialog.tsx";
import { Lines, Notice } from "../../kit/layout.tsx";

export function PurgeSnapshots(): VNode {
  // The list must not change while somebody reads and confirms it.
  const answer = useAnswer(() => call("planSnapshotPurge", {}), 86_400);
  const request = { targets: answer.value?.removed.map(({ target }) => target) ?? [], confirmed: true };
  return (
    <ConfirmDialog
      title="Delete snapshots to free space"
      submit="Delete snapshots"
      phrase={confirmationOf("purgeSnapshots", request)}
      ready={(answer.value?.removed.length ?? 0) > 0}
      onConfirm={(typed, report) => change("purgeSnapshots", request, { typed, report })}
    >
      <Shown answer={answer}>{(plan) => <Plan plan={plan} />}</Shown>
    </ConfirmDialog>
  );
}

function Plan({ plan }: { readonly plan: PurgePlan }): VNode {
  if (plan.removed.length === 0)
    return <p>The snapshots that hold the space are in use, or are managed by another program.</p>;
  return (
    <>
      <p>
        Today's files do not change, but deleted files and earlier versions can then be restored only from a
        backup. This deletes:
      </p>
      <Lines lines={snapshotsByTarget(plan.removed)} />
      <Notice tone="warning">{purgeWarnings(plan).join(" ")}</Notice>
    </>
  );
}
