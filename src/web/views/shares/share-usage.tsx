import { ArrowUp, FolderOpen } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { incompleteText, usageFacts } from "#features/access/shares/space-text.ts";
import { call } from "../../api.ts";
import { useAnswer } from "../../hooks.ts";
import { Button } from "../../kit/button.tsx";
import { Dialog } from "../../kit/dialog.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Facts, Notice } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import { size } from "../../model/words.ts";

export function ShareUsage({ name }: { readonly name: string }): VNode {
  const [folder, setFolder] = useState("");
  const answer = useAnswer(() => call("shareUsage", { name, path: folder }), 3600, folder);
  const relative = (path: string): string => path.slice(folder === "" ? 0 : folder.length + 1);
  const parent = folder.split("/").slice(0, -1).join("/");
  return (
    <Dialog title={`What takes the space in ${name}`} wide>
      {folder !== "" && (
        <div class="row">
          <Button label="Up" icon={ArrowUp} onClick={() => setFolder(parent)} />
          <b>{folder}</b>
        </div>
      )}
      <Shown answer={answer}>
        {(usage) => (
          <>
            {folder === "" && <Facts rows={usageFacts(usage)} />}
            {!usage.complete && <Notice tone="warning">{incompleteText}</Notice>}
            <Table
              label="Largest folders and files"
              rows={usage.entries}
              keyOf={({ path }) => path}
              columns={[
                {
                  title: "Folder or file",
                  cell: ({ path, depth }) => (depth === 0 ? <b>{relative(path)}</b> : relative(path)),
                },
                { title: "Size", class: "number", cell: ({ bytes }) => size(bytes) },
              ]}
              actions={({ path, is_folder }) =>
                is_folder && (
                  <Button
                    label="Open"
                    name={`Open ${path}`}
                    icon={FolderOpen}
                    onClick={() => setFolder(path)}
                  />
                )
              }
              empty={<p class="quiet">Nothing takes space here.</p>}
            />
            {usage.other_bytes > 0 && (
              <small>Smaller files and folders take {size(usage.other_bytes)}.</small>
            )}
          </>
        )}
      </Shown>
    </Dialog>
  );
}
