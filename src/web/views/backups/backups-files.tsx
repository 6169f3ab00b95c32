import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../../api.ts";
import { useAnswer } from "../../hooks.ts";
import { Button } from "../../kit/button.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Field } from "../../kit/form.tsx";
import { FileTable } from "../file-table.tsx";

/** Each request opens the repository, and a backup never changes. */
export const rarelySeconds = 3600;

interface PathFieldsProps {
  /** The backup target. */
  readonly name: string;
  /** The restic snapshot of a share or file system. */
  readonly snapshot: string;
}

/** The form's field `path`, which the user types, or fills by choosing from the backup's folders. */
export function PathFields({ name, snapshot }: PathFieldsProps): VNode {
  const [directory, setDirectory] = useState<readonly string[]>([]);
  // `turn` replaces the field, also if the user has edited it and then chooses the same file again.
  const [chosen, setChosen] = useState({ path: "", turn: 0 });
  const path = directory.join("/");
  const files = useAnswer(
    () => call("backupFiles", { name, snapshot, path }),
    rarelySeconds,
    `${snapshot}/${path}`,
  );
  const opener = (label: string, to: readonly string[]): VNode => (
    <button type="button" class="link" onClick={() => setDirectory(to)}>
      {label}
    </button>
  );
  return (
    <>
      <nav aria-label="Folder">
        <ol class="breadcrumbs">
          {["All files", ...directory].map((label, depth) => (
            <li key={directory.slice(0, depth).join("/")}>
              {depth === directory.length ? (
                <b aria-current="page">{label}</b>
              ) : (
                opener(label, directory.slice(0, depth))
              )}
            </li>
          ))}
        </ol>
      </nav>
      <div class="file-list stack">
        <Shown answer={files}>
          {(listing) => (
            <FileTable
              key={path}
              listing={listing}
              folderLink={(folder) => opener(folder, [...directory, folder])}
              actions={(entry) => (
                <Button
                  label="Choose"
                  name={`Choose ${entry.name}`}
                  onClick={() =>
                    setChosen({ path: [...directory, entry.name].join("/"), turn: chosen.turn + 1 })
                  }
                />
              )}
            />
          )}
        </Shown>
      </div>
      <Field
        key={chosen.turn}
        label="Path"
        name="path"
        value={chosen.path}
        placeholder="holiday/beach.jpg"
        hint="Choose a file or folder above, or type its path. It is restored into a new folder whose name begins with “restored”. Nothing is overwritten."
      />
    </>
  );
}
