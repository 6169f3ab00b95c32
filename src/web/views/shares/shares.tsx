import {
  ChartPie,
  FolderInput,
  FolderOpen,
  History,
  Pencil,
  Plug,
  Plus,
  TextCursorInput,
  Trash2,
  Wrench,
} from "lucide";
import type { VNode } from "preact";
import type { Outcome } from "#api/contract/outcome.ts";
import type { ShareRow } from "#features/access/shares/contract.ts";
import {
  accessRules,
  allowedClients,
  importStates,
  offers,
  otherAccess,
  usersText,
} from "#features/access/shares/share-text.ts";
import { durationInWords } from "#ids/duration.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { useAnswer } from "../../hooks.ts";
import { ActionButton, DialogButton, LinkButton, Menu } from "../../kit/button.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Badge, Card, Empty, View } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import { shareState } from "../../model/share-state.ts";
import { localTime, size } from "../../model/words.ts";
import { linkTo } from "../../router.ts";
import { Exports } from "../exports.tsx";
import { WhyItFailed } from "../job-details.tsx";
import { QuotaUsage } from "../quota.tsx";
import { ConnectShare, EmptyRecycleBin, RemoveShare, RenameShare, RepairShare } from "./share-dialogs.tsx";
import { ShareDialog } from "./share-form.tsx";
import { ImportFiles } from "./share-import.tsx";
import { ShareUsage } from "./share-usage.tsx";

export function Shares(): VNode {
  const hasDisks = useStatus().disks.length > 0;
  const shares = useAnswer(() => call("shares", {}), 5);
  const readAt = shares.value?.[0]?.used_at;
  const create = hasDisks && (
    <DialogButton label="New share" icon={Plus} tone="primary">
      <ShareDialog />
    </DialogButton>
  );
  return (
    <View title="Shares" lead="Folders that Windows, macOS and Linux open over the network." actions={create}>
      <Card title="Your shares">
        <Shown answer={shares}>
          {(all) => (
            <Table
              label="Your shares"
              textOf={({ name }) => name}
              rows={all}
              keyOf={({ name }) => name}
              columns={[
                {
                  title: "Share",
                  cell: (share) => (
                    <>
                      <b>{share.name}</b> <small>{protocolsText(share)}</small>
                      <BinGrace share={share} />
                      <LastImport share={share} />
                    </>
                  ),
                },
                { title: "Access", cell: accessText },
                {
                  title: "Used",
                  class: "number",
                  cell: ({ name, used_bytes, quota_bytes, recycle_bin }) => (
                    <>
                      <QuotaUsage name={name} used={used_bytes} quota={quota_bytes} />
                      {recycle_bin?.bytes ? (
                        <small>
                          {size(recycle_bin.bytes)} in the recycle bin at the last half-hourly check
                        </small>
                      ) : null}
                    </>
                  ),
                },
                { title: "State", cell: (share) => <ShareState share={share} /> },
              ]}
              actions={(share) => <ShareActions share={share} />}
              empty={
                <Empty
                  icon={FolderOpen}
                  title="No shares yet"
                  action={!hasDisks && <LinkButton label="Add disks first" href={linkTo("disks")} />}
                >
                  A share appears on your computers like a folder or a drive. Create one for each purpose,
                  such as photos or documents, and choose who may use it.
                </Empty>
              }
            />
          )}
        </Shown>
        {readAt !== undefined && (
          <small>The sizes were read on {localTime(readAt)}, and their total is unchanged.</small>
        )}
      </Card>
      {shares.value && <RemovedShares key={shares.value.length} />}
      {(shares.value || shares.refusal) && <Exports shares={shares.value ?? []} />}
    </View>
  );
}

function RemovedShares(): VNode | null {
  const removed = useAnswer(() => call("formerShares", {}), 300).value ?? [];
  if (removed.length === 0) return null;
  return (
    <Card title="Files of removed shares">
      <p class="quiet">
        These files still use space. To reach or delete them, create a share with the former name.
      </p>
      <Table
        label="Files of removed shares"
        rows={removed}
        keyOf={({ name, fs }) => `${fs} ${name}`}
        columns={[
          { title: "Share", cell: ({ name }) => <b>{name}</b> },
          {
            title: "Used",
            class: "number",
            cell: ({ used_bytes: used }) => (used === null ? "Unknown" : size(used)),
          },
        ]}
      />
    </Card>
  );
}

function protocolsText({ endpoints, time_machine }: ShareRow): string {
  const protocols = endpoints.map(
    ({ protocol, read_only }) => `${protocol.toUpperCase()}${read_only ? " (read only)" : ""}`,
  );
  return [...protocols, ...(time_machine ? ["Time Machine"] : [])].join(" · ");
}

function accessText(share: ShareRow): VNode {
  const smbClients = allowedClients(share, "smb").join(", ");
  const nfsClients = allowedClients(share, "nfs").join(", ") || "all computers";
  const hasSmb = offers(share, "smb");
  const hasNfs = offers(share, "nfs");
  return (
    <>
      {hasSmb ? usersText(share) : "No password"}
      {hasSmb &&
        accessRules(share).map(([label, text]) => (
          <small key={label}>
            {label}: {text}
          </small>
        ))}
      {hasSmb && smbClients !== "" && <small>from {smbClients}</small>}
      {hasNfs && <small>{`${hasSmb ? "NFS without a password, " : ""}from ${nfsClients}`}</small>}
      {otherAccess(share).map((text) => (
        <small key={text}>Other access: {text}</small>
      ))}
    </>
  );
}

function ShareState({ share }: { readonly share: ShareRow }): VNode {
  const { tone, label, problems } = shareState(share, useStatus().incidents);
  return (
    <>
      <Badge tone={tone}>{label}</Badge>
      {problems.length > 0 && <small>{problems.join("; ")}</small>}
    </>
  );
}

function BinGrace({ share: { recycle_bin: bin } }: { readonly share: ShareRow }): VNode | null {
  if (bin?.grace === undefined) return null;
  return (
    <small>
      From {localTime(bin.grace.until)}, files in the recycle bin are deleted after{" "}
      {durationInWords(1000 * bin.seconds)}.
    </small>
  );
}

function LastImport({ share: { last_import: last } }: { readonly share: ShareRow }): VNode | null {
  if (last === undefined) return null;
  return (
    <small>
      Last import: {importStates[last.state]} {localTime(last.at)}{" "}
      {last.state === "failure" && <WhyItFailed id={last.job} node={last.node} />}
    </small>
  );
}

function ShareActions({ share }: { readonly share: ShareRow }): VNode {
  const { name } = share;
  const formerSeconds = share.recycle_bin?.grace?.seconds;
  const undoShorterBin = (): Promise<Outcome> => change("setShare", { name, recycle_seconds: formerSeconds });
  return (
    <>
      <DialogButton label="Connect" name={`Connect to ${name}`} icon={Plug} forViewers>
        <ConnectShare name={name} />
      </DialogButton>
      <Menu label={`Actions for ${name}`}>
        <DialogButton label="Edit" icon={Pencil}>
          <ShareDialog share={share} />
        </DialogButton>
        <DialogButton label="Rename" icon={TextCursorInput}>
          <RenameShare share={share} />
        </DialogButton>
        <DialogButton label="What takes the space" icon={ChartPie}>
          <ShareUsage name={name} />
        </DialogButton>
        <LinkButton label="Restore files" icon={History} href={linkTo("snapshots", name)} />
        <DialogButton label="Import files" icon={FolderInput}>
          <ImportFiles name={name} />
        </DialogButton>
        <DialogButton label="Repair files" icon={Wrench}>
          <RepairShare name={name} />
        </DialogButton>
        {formerSeconds != null && (
          <ActionButton
            label={`Keep deleted files for ${durationInWords(1000 * formerSeconds)}`}
            icon={History}
            run={undoShorterBin}
          />
        )}
        {share.recycle_bin && (
          <DialogButton label="Empty recycle bin" icon={Trash2}>
            <EmptyRecycleBin name={name} />
          </DialogButton>
        )}
        <DialogButton label="Remove" icon={Trash2} tone="danger">
          <RemoveShare share={share} />
        </DialogButton>
      </Menu>
    </>
  );
}
