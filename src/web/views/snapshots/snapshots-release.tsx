import type { VNode } from "preact";
import { confirmationOf } from "../../../features/admin/page-server/page-calls.ts";
import { callConfirmed } from "../../api.ts";
import { ConfirmDialog } from "../../kit/form-dialog.tsx";

export function ReleaseHolds({ target }: { readonly target: string }): VNode {
  const request = { target, confirmed: true };
  return (
    <ConfirmDialog
      title={`Release the holds of ${target}`}
      submit="Release holds"
      phrase={confirmationOf("releaseHolds", request)}
      onConfirm={(typed) =>
        callConfirmed("releaseHolds", request, typed).then(
          () =>
            "Released the holds. Back up now, because the newest backup may still have the damaged files.",
        )
      }
    >
      <p>
        The held snapshots and backups then expire as usual. They may have the only good versions of your
        files, so first check that the files in {target} open correctly.
      </p>
    </ConfirmDialog>
  );
}
