import { File, FileSymlink, Folder } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import type { SnapshotFiles } from "#features/storage/snapshots/contract.ts";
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

/** One folder of a snapshot or of a backup. */
export function FileTable({ listing: { entries, truncated }, folderLink, actions }: FileTableProps): VNode {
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
      <Table
        label="Files"
        textOf={({ name }) => name}
        rows={entries}
        keyOf={({ name }) => name}
        empty={<p class="quiet">This folder was empty.</p>}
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
