import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { ShareEndpoint, ShareRow } from "#features/access/shares/contract.ts";
import { connectedClients, connectionsTo, offers } from "#features/access/shares/share-text.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useAnswer, useFirst } from "../../hooks.ts";
import { Copy } from "../../kit/copy.tsx";
import { Dialog } from "../../kit/dialog.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Choice, Field } from "../../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../../kit/form-dialog.tsx";
import { Notice } from "../../kit/layout.tsx";
import { size } from "../../model/words.ts";
import { useSessions } from "../share-sessions.tsx";

const instructions: Readonly<Record<string, string>> = {
  Windows: "Paste this into the address bar of File Explorer.",
  macOS: "In the Finder, choose Go, Connect to Server, and paste this.",
};

export function ConnectShare({ name }: { readonly name: string }): VNode {
  const answer = useAnswer(() => call("share", { name }), 3);
  return (
    <Dialog title={`Connect to ${name}`}>
      <Shown answer={answer}>
        {(share) => (
          <>
            {share.endpoints.map(
              ({ protocol, problem, unconfirmed }) =>
                problem && (
                  <Notice key={protocol} tone="warning">
                    {unconfirmed === "applying"
                      ? "The latest changes to this share are not in effect yet."
                      : `${protocol.toUpperCase()} ${unconfirmed ? "may be unavailable" : "is not available right now"}: ${problem}.`}
                  </Notice>
                ),
            )}
            {share.endpoints
              .flatMap((endpoint) => connectionsTo(share, endpoint))
              .map(({ system, text, isCommand }) => (
                <div key={system} class="field">
                  <b>{system}</b>
                  <Copy block label={`the address for ${system}`} text={text} />
                  <small>{isCommand ? "Run this command." : instructions[system]}</small>
                </div>
              ))}
            {[...new Set(share.endpoints.flatMap(fallbackHint))].map((hint) => (
              <small key={hint}>{hint}</small>
            ))}
            {!share.gateways_fail_over && (
              <Notice tone="info">
                No other node is ready to take over. If the node that serves this share fails, the share is
                unavailable at this address.
              </Notice>
            )}
          </>
        )}
      </Shown>
    </Dialog>
  );
}

function fallbackHint({ host_name, address }: ShareEndpoint): string[] {
  return host_name && address ? [`If a computer cannot find ${host_name}, use ${address} instead.`] : [];
}

export function RemoveShare({ share: { name, used_bytes, instance } }: { readonly share: ShareRow }): VNode {
  const [files, setFiles] = useState<"keep" | "delete">("keep");
  const deletes = files === "delete";
  const request = { name, delete_files: deletes, confirmed: deletes, instance };
  return (
    <ConfirmDialog
      title={`Remove the share ${name}`}
      submit={deletes ? "Delete share and files" : "Remove share"}
      phrase={confirmationOf("removeShare", request)}
      onConfirm={(typed, report) => change("removeShare", request, { typed, report })}
    >
      <p class="quiet">Connected computers lose access to the share.</p>
      <Choice
        label={used_bytes === null ? "Its files" : `Its files (${size(used_bytes)})`}
        name="files"
        value={files}
        onChange={setFiles}
        options={[
          {
            value: "keep",
            label: "Keep the files",
            hint: "The files still use space. They reappear if you create a share with the same name.",
          },
          {
            value: "delete",
            label: "Delete the files",
            hint: "The snapshots are deleted too. This cannot be undone.",
          },
        ]}
      />
    </ConfirmDialog>
  );
}

export function RenameShare({ share }: { readonly share: ShareRow }): VNode {
  const { name } = share;
  const [newName, setNewName] = useState(name);
  const sessions = useSessions(5);
  return (
    <FormDialog
      title={`Rename the share ${name}`}
      submit="Rename share"
      onSubmit={(_, report) =>
        change("renameShare", { name, new_name: newName.trim(), consent: true }, { report })
      }
    >
      <Field
        label="New name"
        name="newName"
        sends="new_name"
        value={newName}
        onInput={setNewName}
        hint="The files, snapshots and backups stay with the share. Computers must connect to the new name."
      />
      <Shown answer={sessions}>
        {({ rows, silent }) => {
          const clients = [
            ...connectedClients({ name, hasNfs: offers(share, "nfs") }, rows),
            ...silent.map((node) => `any computer connected to ${node}, which does not answer`),
          ];
          return clients.length === 0 ? (
            <p class="quiet">Nobody is connected to this share.</p>
          ) : (
            <Notice tone="warning">
              This disconnects {clients.join("; ")}. Unsaved changes in open files can be lost.
            </Notice>
          );
        }}
      </Shown>
    </FormDialog>
  );
}

export function RepairShare({ name }: { readonly name: string }): VNode {
  return (
    <FormDialog
      title={`Repair the files of ${name}`}
      submit="Repair files"
      onSubmit={(_, report) => change("repairShare", { name, consent: true }, { report })}
    >
      <p>
        Use this if somebody has copied files into the share from a node's terminal, and people cannot open or
        delete them. Everybody who has access to the share can then read those files. Files whose names do not
        work on Windows or macOS are renamed.
      </p>
    </FormDialog>
  );
}

export function EmptyRecycleBin({ name }: { readonly name: string }): VNode {
  const answer = useAnswer(() => call("share", { name }), 60);
  const request = { name, confirmed: true, instance: useFirst(answer.value?.instance) };
  return (
    <ConfirmDialog
      title={`Empty the recycle bin of ${name}`}
      ready={request.instance !== undefined}
      submit="Empty recycle bin"
      phrase={confirmationOf("emptyRecycleBin", request)}
      onConfirm={(typed, report) => change("emptyRecycleBin", request, { typed, report })}
    >
      <p>
        The files in the bin are deleted. A file that a snapshot contains can still be restored, and still
        uses space.
      </p>
      <Shown answer={answer}>{() => null}</Shown>
    </ConfirmDialog>
  );
}
