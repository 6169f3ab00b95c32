import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { BackupTarget } from "#features/protection/backup/contract.ts";
import { change } from "../../change.ts";
import { Dialog } from "../../kit/dialog.tsx";
import { Check, Field, type Fields } from "../../kit/form.tsx";
import { ConfirmDialog, type Ending, FormDialog } from "../../kit/form-dialog.tsx";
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

interface RemovalProps {
  readonly target: BackupTarget;
  /** The ID of the only disk to remove. */
  readonly disk?: string;
}

/** Asks for the passphrase, unless the cluster keeps it for another disk. */
export function RemoveTarget({ target: { name, disks = [] }, disk }: RemovalProps): VNode {
  const [confirmed, setConfirmed] = useState(false);
  const forgets = disk === undefined || disks.some(({ passphrase }) => passphrase !== "shared");
  const remove = (typed: string, _: unknown, fields: Fields): Promise<Ending> => {
    const proof = confirmed ? { confirmed } : forgets ? { passphrase: fields.raw("passphrase") } : {};
    return disk === undefined
      ? change("removeBackupTarget", { name, ...proof }, { typed })
      : change("removeBackupDisk", { name, disk, ...proof }, { typed });
  };
  return (
    <ConfirmDialog
      title={disk === undefined ? `Remove ${name}` : `Remove the disk ${disk} from ${name}`}
      submit={disk === undefined ? "Remove target" : "Remove disk"}
      phrase={
        disk === undefined
          ? confirmationOf("removeBackupTarget", { name, confirmed })
          : confirmationOf("removeBackupDisk", { disk, confirmed })
      }
      onConfirm={remove}
    >
      <p>
        The cluster stops backing up to {disk === undefined ? name : "this disk"}. The backups that are stored
        there are kept.
      </p>
      {forgets && !confirmed && (
        <Field
          label="Passphrase"
          name="passphrase"
          type="password"
          hint="The cluster forgets the passphrase, so it first checks your own copy."
        />
      )}
      {forgets && (
        <Check
          name="confirmed"
          label="I cannot enter it, and accept that nobody can read these backups again"
          checked={confirmed}
          onChange={setConfirmed}
        />
      )}
    </ConfirmDialog>
  );
}
