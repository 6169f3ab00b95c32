import { File, FileSymlink, Folder } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import type { SnapshotFiles } from "#features/storage/snapshots/contract.ts";
import { Field } from "../kit/form.tsx";
import { Icon } from "../kit/icon.tsx";
import { Notice } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { localTime, size } from "../model/words.ts";

type FileEntry = SnapshotFiles["entries"][number];

interface FileTableProps {
  readonly listing: SnapshotFiles;
  /** The link or button that opens a folder. */
  readonly folderLink: (name: string) => VNode;
  readonly actions: (entry: FileEntry) => ComponentChildren;
}

const searchFrom = 12;

/** One folder of a snapshot or of a backup. */
export function FileTable({ listing: { entries, truncated }, folderLink, actions }: FileTableProps): VNode {
  const [search, setSearch] = useState("");
  const nameCell = ({ name, type }: FileEntry): VNode => (
    <span class="file-name">
      <Icon of={type === "directory" ? Folder : type === "symlink" ? FileSymlink : File} />
      {type === "directory" ? folderLink(name) : <span>{name}</span>}
    </span>
  );
  return (
    <>
      {truncated && (
        <Notice tone="info">Only the first {entries.length} entries of this folder are listed.</Notice>
      )}
      {entries.length >= searchFrom && (
        <Field label="Search this folder" name="search" type="search" optional onInput={setSearch} />
      )}
      <Table
        label="Files"
        rows={entries.filter(({ name }) => name.toLowerCase().includes(search.toLowerCase()))}
        keyOf={({ name }) => name}
        empty={
          <p class="quiet">{search === "" ? "This folder was empty." : "No name contains this text."}</p>
        }
        columns={[
          { title: "Name", cell: nameCell },
          { title: "Size", class: "number", cell: ({ bytes }) => (bytes === null ? "–" : size(bytes)) },
          { title: "Changed", cell: ({ modified_at: at }) => localTime(at) },
        ]}
        actions={actions}
      />
    </>
  );
}
