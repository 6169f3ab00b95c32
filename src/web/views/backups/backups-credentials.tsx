import type { VNode } from "preact";
import type { Outcome } from "#api/contract/outcome.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { Credentials } from "#features/protection/backup/contract.ts";
import { commandOf, remedy } from "#health/remedies.ts";
import { change } from "../../change.ts";
import type { Report } from "../../hooks.ts";
import { Copy } from "../../kit/copy.tsx";
import { Dialog } from "../../kit/dialog.tsx";
import { Field, type Fields } from "../../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../../kit/form-dialog.tsx";
import { Notice } from "../../kit/layout.tsx";
import { SshKeyFields } from "./backups-sftp.tsx";

type ServerKind = "sftp" | "s3";
export type Keys = Omit<Credentials, "passphrase">;

export function KeyFields({ kind }: { readonly kind: ServerKind }): VNode {
  if (kind === "sftp") return <SshKeyFields />;
  return (
    <>
      <Field label="Access key" name="access_key" />
      <Field label="Secret key" name="secret_key" type="password" autocomplete="new-password" />
      <Field label="Region" name="region" optional />
    </>
  );
}

export function keysIn(kind: ServerKind, fields: Fields): Keys {
  if (kind === "sftp") {
    // Forms send line ends as CR LF, and OpenSSH refuses such a key.
    const key = fields.text("ssh_key").replaceAll("\r", "");
    return key === "" ? {} : { ssh_key: `${key}\n` };
  }
  const region = fields.text("region");
  const keys = { access_key: fields.text("access_key"), secret_key: fields.text("secret_key") };
  return { ...keys, ...(region !== "" && { region }) };
}

export function ChangeCredentials({
  name,
  kind,
}: {
  readonly name: string;
  readonly kind: ServerKind;
}): VNode {
  const save = (fields: Fields, report: Report): Promise<Outcome> =>
    change("setBackupCredentials", { name, ...keysIn(kind, fields) }, { report });
  return (
    <FormDialog title={`Credentials of ${name}`} submit="Save credentials" onSubmit={save}>
      <KeyFields kind={kind} />
      <p class="quiet">The cluster keeps the present credentials unless the server accepts the new ones.</p>
    </FormDialog>
  );
}

export function PublicKey({ name, publicKey }: { readonly name: string; readonly publicKey: string }): VNode {
  return (
    <Dialog title={`Public key of ${name}`}>
      <p>
        On the server, the user's file <code>~/.ssh/authorized_keys</code> must contain this line.
      </p>
      <Copy text={publicKey} label="the public key" />
    </Dialog>
  );
}

export function AcceptHostKey({
  name,
  fingerprint,
}: {
  readonly name: string;
  readonly fingerprint: string;
}): VNode {
  const request = { name, host_key: fingerprint };
  const accept = (typed: string, report: Report): Promise<Outcome> =>
    change("setBackupCredentials", request, { typed, report });
  return (
    <ConfirmDialog
      title={`New host key of ${name}`}
      submit="Trust the key"
      phrase={confirmationOf("setBackupCredentials", request)}
      onConfirm={accept}
    >
      <p>The server now identifies itself with a key that has this fingerprint:</p>
      <Copy text={fingerprint} label="the fingerprint" />
      <p>On the server, this command must show the same fingerprint:</p>
      <Copy block text={commandOf(remedy("listHostKeys"))} label="the command" />
      <Notice tone="warning">
        If you did not reinstall or replace the server, another machine may be posing as it.
      </Notice>
    </ConfirmDialog>
  );
}
