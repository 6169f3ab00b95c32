import type { VNode } from "preact";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { call, callConfirmed, finish } from "../../api.ts";
import { ConfirmDialog, FormDialog } from "../../kit/form-dialog.tsx";

export function ReleaseHolds({
  target,
  removed = false,
}: {
  readonly target: string;
  readonly removed?: boolean;
}): VNode {
  const request = { target, confirmed: true, ...(removed && { removed }) };
  return (
    <ConfirmDialog
      title={`Release the holds of ${target}`}
      submit="Release holds"
      phrase={confirmationOf("releaseHolds", request)}
      onConfirm={(typed) =>
        callConfirmed("releaseHolds", request, typed).then(() =>
          removed
            ? "Released the holds."
            : "Released the holds. Back up now, because the newest backup may still have the damaged files.",
        )
      }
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
      onSubmit={async (_, report) => {
        await finish(await call("setShare", { name, expect_mass_changes: true }), report);
        return "Stopped the alerts. The present holds stay until you release them.";
      }}
    >
      <p>
        The cluster then sends no alert and holds no copy when many files in {name} change, even after
        ransomware. You can undo this in the settings of the share.
      </p>
    </FormDialog>
  );
}
