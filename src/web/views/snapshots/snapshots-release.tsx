import type { VNode } from "preact";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { change } from "../../change.ts";
import { ConfirmDialog, FormDialog } from "../../kit/form-dialog.tsx";
import { useSameShare } from "./same-share.ts";

export function ReleaseHolds({
  target,
  removed = false,
}: {
  readonly target: string;
  readonly removed?: boolean;
}): VNode {
  const checkShare = useSameShare(target);
  const request = { target, confirmed: true, ...(removed && { removed }) };
  return (
    <ConfirmDialog
      title={`Release the holds of ${target}`}
      submit="Release holds"
      phrase={confirmationOf("releaseHolds", request)}
      onConfirm={(typed) => checkShare().then(() => change("releaseHolds", request, { typed }))}
    >
      <p>
        The held snapshots and backups then expire as usual. They may have the only good versions of your
        files, so first{" "}
        {removed
          ? "restore the files that you still need"
          : `check that the files in ${target} open correctly`}
        .
      </p>
    </ConfirmDialog>
  );
}

export function ExpectMassChanges({ name }: { readonly name: string }): VNode {
  return (
    <FormDialog
      title={`Stop these alerts for ${name}`}
      submit="Stop these alerts"
      onSubmit={(_, report) => change("setShare", { name, expect_mass_changes: true }, { report })}
    >
      <p>
        The cluster then sends no alert and holds no copy when many files in {name} change, even after
        ransomware. You can undo this in the settings of the share.
      </p>
    </FormDialog>
  );
}
