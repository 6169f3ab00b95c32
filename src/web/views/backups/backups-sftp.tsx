import { KeyRound } from "lucide";
import type { VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { sftpUrlOf } from "#features/protection/backup/targets/sftp-address.ts";
import { Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import { useAction } from "../../hooks.ts";
import { Button } from "../../kit/button.tsx";
import { Copy } from "../../kit/copy.tsx";
import { Refused } from "../../kit/feedback.tsx";
import { Field, type Fields } from "../../kit/form.tsx";
import { Details } from "../../kit/layout.tsx";

export function SftpFields(): VNode {
  return (
    <>
      <Field label="Server" name="server" placeholder="nas.example.org" />
      <Field label="Port" name="port" value="22" inputMode="numeric" />
      <Field label="User" name="user" placeholder="backup" />
      <Field
        label="Folder"
        name="folder"
        placeholder="/srv/backup"
        hint="A folder that does not begin with / is in the user's home folder."
      />
    </>
  );
}

/** Throws a Refusal. */
export function sftpUrlIn(fields: Fields): string {
  const host = fields.text("server").replace(/^\[(.*)\]$/, "$1");
  const [user, port] = [fields.text("user"), Number(fields.text("port"))];
  if (!/^(?:[A-Za-z0-9][\w.-]*|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:]*)$/.test(host))
    throw Refusal.at("server", "enter only the server's name or IP address, such as nas.example.org");
  if (!Number.isInteger(port) || port < 1 || port > 65_535)
    throw Refusal.at("port", "the port must be a number from 1 to 65535");
  if (!/^\w[\w.-]*$/.test(user))
    throw Refusal.at("user", "the user can have only letters without accents, digits, '.', '_' and '-'");
  return sftpUrlOf({ user, host, port, path: fields.text("folder") });
}

/** Shows the public half of the cluster's SSH key, and offers the form's optional field `ssh_key`. */
export function SshKeyFields(): VNode {
  const [publicKey, setPublicKey] = useState<string>();
  const action = useAction();
  const keyId = useId();
  const show = (): void =>
    action.run(async () => setPublicKey((await change("createBackupKey", {})).result.public_key));
  return (
    <>
      <p>
        The cluster signs in with an SSH key of its own. First add the public key as a new line to the user's
        file <code>~/.ssh/authorized_keys</code> on the server.
      </p>
      {publicKey === undefined ? (
        <div class="row">
          <Button
            label="Show the public key"
            icon={KeyRound}
            busy={action.progress !== null}
            onClick={show}
          />
        </div>
      ) : (
        <Copy text={publicKey} label="the public key" />
      )}
      <Refused refusal={action.refusal} />
      <p class="quiet">
        If the cluster is lost, its key is lost too. Keep your own access to the server, so that you can add
        the key of a new cluster.
      </p>
      <Details summary="Use your own key instead">
        <div class="field">
          <label for={keyId}>Private SSH key</label>
          <textarea id={keyId} name="ssh_key" rows={3} spellcheck={false} autocomplete="off" />
          <small>The key must have no passphrase of its own.</small>
        </div>
      </Details>
    </>
  );
}
