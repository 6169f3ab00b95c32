import type { VNode } from "preact";
import { change } from "../../change.ts";
import { Dialog } from "../../kit/dialog.tsx";
import { Field, type Fields } from "../../kit/form.tsx";
import { type Ending, FormDialog } from "../../kit/form-dialog.tsx";
import { Notice } from "../../kit/layout.tsx";

/** Tests the owner's own copy of the passphrase of the backup target `name`. */
export function TestPassphrase({ name }: { readonly name: string }): VNode {
  const test = async (fields: Fields): Promise<Ending> => {
    const passphrase = fields.raw("passphrase");
    const {
      result: { other_disks: others },
    } = await change("testBackupPassphrase", { name, passphrase });
    return (
      <Dialog
        title={others.length === 0 ? "The passphrase is correct" : "The passphrase fits only some disks"}
      >
        <Notice tone={others.length === 0 ? "ok" : "warning"}>
          {others.length === 0
            ? `The cluster encrypts the backups in ${name} with this passphrase.`
            : `These disks of ${name} need another passphrase: ${others.join(", ")}. Test that one too.`}
        </Notice>
        <p>Keep your copy in a place that a fire or a theft at the cluster would not reach.</p>
      </Dialog>
    );
  };
  return (
    <FormDialog title={`Test the passphrase of ${name}`} submit="Test passphrase" onSubmit={test}>
      <p>
        If the cluster is lost, only your own copy of the passphrase opens the backups. The test changes
        nothing.
      </p>
      <Field
        label="Passphrase"
        name="passphrase"
        type="password"
        hint="Type it from your paper, and not from memory."
      />
    </FormDialog>
  );
}
