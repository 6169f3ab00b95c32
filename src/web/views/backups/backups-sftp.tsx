import { KeyRound } from "lucide";
import type { VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { change } from "../../change.ts";
import { useAction } from "../../hooks.ts";
import { Button } from "../../kit/button.tsx";
import { Copy } from "../../kit/copy.tsx";
import { Refused } from "../../kit/feedback.tsx";
import { Details } from "../../kit/layout.tsx";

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
        The cluster signs in with an SSH key of its own. Before you add the target, add the public key as a
        new line to the user's file <code>~/.ssh/authorized_keys</code> on the server.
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
