import { History, X } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { FoundChanges } from "#features/access/smb/contract.ts";
import type { FileVersion, FoundFiles } from "#features/protection/backup/contract.ts";
import {
  actionText,
  coverageText,
  filesToExplain,
  unreadChanges,
} from "#features/protection/backup/finding/changes-text.ts";
import {
  joined,
  nothingFoundText,
  placeText,
  restorablePath,
  searchEverywhere,
  undeleteRequest,
} from "#features/protection/backup/finding/search-everywhere.ts";
import { computerText } from "#features/storage/share-volumes/computer-text.ts";
import { withFullStop } from "#health/text.ts";
import { call, finish, Refusal } from "../api.ts";
import { change } from "../change.ts";
import { useCanChange, useStatus } from "../context.ts";
import type { Report } from "../hooks.ts";
import { ActionButton, DialogButton } from "../kit/button.tsx";
import { Field, type Fields, Form } from "../kit/form.tsx";
import { FormDialog } from "../kit/form-dialog.tsx";
import { Card, Notice, Prose, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { localTime, size } from "../model/words.ts";
import { runRestore } from "./backups/backups-restore.tsx";
import { Restore } from "./snapshots/snapshots-files.tsx";

export function Find(): VNode {
  return (
    <View
      title="Find a lost file"
      lead="Search the recycle bins, the snapshots and the backups of all shares, and see who deleted or renamed a file."
    >
      {useCanChange() ? (
        <Search />
      ) : (
        <Notice tone="info">Only an administrator can see the names of files.</Notice>
      )}
    </View>
  );
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Refusal) || ["CANCELLED", "USAGE"].includes(error.code)) throw error;
  return error.message;
}

function Search(): VNode {
  // The job stays on this member, even if another one takes over the page's address.
  const node = useStatus().self.id;
  const [parts, setParts] = useState<readonly FoundFiles[]>([]);
  const [job, setJob] = useState<string>();
  const [record, setRecord] = useState<FoundChanges>();
  const submit = async (fields: Fields, report: Report): Promise<void> => {
    setParts([]);
    setRecord(undefined);
    const text = fields.text("text");
    const search = async (from: string | undefined): Promise<FoundFiles> => {
      const started = await call("findFiles", { text, from }, node);
      setJob(started.id);
      return (await finish(started, report, node).finally(() => setJob(undefined))).result;
    };
    const all: FoundFiles[] = [];
    for await (const part of searchEverywhere(await call("backupTargets", {}), search, reasonOf)) {
      all.push(part);
      setParts([...all]);
    }
    const searchChanges = async (): Promise<FoundChanges> => {
      const started = await call("findSmbChanges", { text, files: filesToExplain(joined(all)) }, node);
      return (await finish(started, report, node)).result;
    };
    setRecord(await searchChanges().catch((error: unknown) => unreadChanges(reasonOf(error))));
  };
  const found = joined(parts);
  const stop = (id: string) => () => change("cancelJob", { id }, { on: node });
  return (
    <div class="stack">
      <Card
        title="Search"
        actions={job !== undefined && <ActionButton label="Stop" icon={X} run={stop(job)} />}
      >
        <Form submit="Search" onSubmit={submit}>
          <Field
            label="Part of the name"
            name="text"
            type="search"
            hint="Case and accents do not matter. To narrow the search, add the name of a folder."
          />
        </Form>
      </Card>
      {found.unsearched.map((text) => (
        <Notice key={text} tone="warning">
          <Prose text={withFullStop(text)} />
        </Notice>
      ))}
      {record && found.versions.length === 0 && <Notice tone="info">{nothingFoundText(found)}</Notice>}
      {found.versions.length > 0 && (
        <Card title="Versions">
          <Table
            label="Versions"
            rows={found.versions}
            keyOf={(version) => JSON.stringify(version)}
            columns={[
              { title: "File", cell: ({ source, path }) => `${source.replace(/^share:/, "")}/${path}` },
              {
                title: "Size",
                class: "number",
                cell: ({ bytes }) => (bytes === null ? "Folder" : size(bytes)),
              },
              { title: "Changed", cell: ({ modified_at: at }) => localTime(at) },
              { title: "Where", cell: (version) => placeText(version, localTime) },
            ]}
            actions={restoreButton}
          />
        </Card>
      )}
      {record && <Changes record={record} />}
    </div>
  );
}

function Changes({ record }: { readonly record: FoundChanges }): VNode | null {
  const coverage = coverageText(record, localTime);
  if (coverage === null && record.gaps.length === 0) return null;
  return (
    <Card title="Who deleted or renamed it">
      {record.gaps.map((text) => (
        <Notice key={text} tone="warning">
          {withFullStop(text)}
        </Notice>
      ))}
      {coverage !== null && <p>{coverage}</p>}
      {record.changes.length > 0 && (
        <Table
          label="Deletions and renames"
          rows={record.changes}
          keyOf={(change) => JSON.stringify(change)}
          columns={[
            { title: "File", cell: ({ share, path }) => `${share}/${path}` },
            { title: "Change", cell: actionText },
            { title: "User", cell: ({ user }) => user },
            { title: "Computer", cell: computerText },
            { title: "Time", cell: ({ at }) => localTime(at) },
          ]}
        />
      )}
    </Card>
  );
}

function restoreButton(version: FileVersion): VNode | null {
  const { source, bytes, copy } = version;
  const path = restorablePath(version);
  if (version.kept_in !== undefined) return null;
  if (copy === null) {
    const request = undeleteRequest(version);
    if (request === null) return null;
    const run = () => change("undeleteFile", request);
    return <ActionButton label="Restore" name={`Restore ${path}`} icon={History} run={run} />;
  }
  if (path === "" && copy.target !== undefined) return null;
  const { id, at, target: name } = copy;
  return (
    <DialogButton label="Restore" name={`Restore ${path} from ${id}`} icon={History}>
      {name === undefined ? (
        <Restore
          target={source}
          snapshot={{ name: id, created_at: at }}
          path={path}
          isFile={bytes !== null && path === version.path}
        />
      ) : (
        <FormDialog
          title={`Restore ${path}`}
          submit="Restore"
          onSubmit={(_, report) => runRestore({ name, id, sources: [source], path }, report)}
        >
          <p>
            You get it back as it was on {localTime(at)}, in a new folder whose name begins with “restored”.
            Nothing is overwritten.
          </p>
        </FormDialog>
      )}
    </DialogButton>
  );
}
