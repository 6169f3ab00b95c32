import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { outcomeNames } from "#api/contract/outcome.ts";
import type { PageInput } from "#features/admin/page-server/page-calls.ts";
import type { BackupContents } from "#features/protection/backup/contract.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { type Report, useAnswer } from "../../hooks.ts";
import { Dialog } from "../../kit/dialog.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Choice, Field, type Fields, Select } from "../../kit/form.tsx";
import { type Ending, FormDialog } from "../../kit/form-dialog.tsx";
import { Notice, Prose } from "../../kit/layout.tsx";
import { localTime, size } from "../../model/words.ts";
import { PathFields, rarelySeconds } from "./backups-files.tsx";

type Source = BackupContents["sources"][number] & { readonly key: string; readonly label: string };

const kindNames: Readonly<Record<string, string>> = {
  share: "Share",
  bucket: "Bucket",
  image: "Virtual disk",
  fs: "File system",
};

/** Restores one share, bucket, image or file system of the target `name` under a new name, or one file or object. */
export function RestoreBackup({ name }: { readonly name: string }): VNode {
  const backups = useAnswer(() => call("backups", { name }), rarelySeconds);
  const [chosenId, setId] = useState<string>();
  const id = chosenId ?? backups.value?.[0]?.id;
  const contents = useAnswer(
    async () => (id === undefined ? undefined : call("backupContents", { name, id })),
    rarelySeconds,
    id,
  );
  const { sources: newest = [], earlier = [] } = contents.value ?? {};
  const sources = [
    ...newest.map((one) => ({ ...one, key: one.source, backup: id, label: titleOf(one.source) })),
    ...earlier.map((one) => ({
      ...one,
      key: one.snapshot,
      backup: one.snapshot,
      label: `${titleOf(one.source)} (an earlier one, of ${localTime(one.at)})`,
    })),
  ].filter(({ source }) => kindOf(source) in kindNames);
  const [chosenSource, setSource] = useState<string>();
  const selected = sources.find(({ key }) => key === chosenSource) ?? sources[0];
  const restore = (fields: Fields, report: Report): Promise<Ending> => {
    const part = fields.raw("extent") === "part" ? { path: fields.raw("path") } : { as: fields.text("as") };
    return runRestore({ name, id: selected?.backup, sources: [selected?.source ?? ""], ...part }, report);
  };
  return (
    <FormDialog
      title={`Restore from ${name}`}
      submit="Restore"
      wide
      ready={selected !== undefined && !backups.refusal && !contents.refusal}
      onSubmit={restore}
    >
      <Shown answer={backups}>
        {(rows) =>
          rows.length === 0 ? (
            <p>{name} contains no backup yet.</p>
          ) : (
            <>
              <Select
                label="Backup"
                name="id"
                options={rows.map(({ id, at, own, complete, held }) => [
                  id,
                  `${localTime(at)}${own ? "" : ", of another cluster"}${complete ? "" : " (incomplete)"}${held ? `, held for ${held.map(({ source }) => source).join(", ")}` : ""}`,
                ])}
                value={id}
                onChange={setId}
              />
              <Shown answer={contents}>
                {() => (
                  <SourceFields name={name} sources={sources} selected={selected} onChange={setSource} />
                )}
              </Shown>
            </>
          )
        }
      </Shown>
    </FormDialog>
  );
}

/** Returns the dialog with the result. */
export async function runRestore(request: PageInput<"restoreBackup">, report: Report): Promise<Ending> {
  const outcome = await change("restoreBackup", request, { report });
  const { restored, skipped, omissions = [], access = [] } = outcome.result;
  return (
    <Dialog title={outcome.kind === "changed" ? "Restored" : outcomeNames[outcome.kind]}>
      {restored.map(({ to, at }) => (
        <Notice key={at} tone="ok">
          The restore has finished: <b>{titleOf(to)}</b>
          {at !== undefined && `, as it was on ${localTime(at)}`}
          <WhereToLook to={to} />
        </Notice>
      ))}
      {access.map(({ source, text }) => (
        <Notice key={source} tone="warning">
          Check the restored access. <Prose text={text} />
        </Notice>
      ))}
      {skipped.map(({ reason }) => (
        <Notice key={reason} tone="warning">
          <Prose text={reason} />.
        </Notice>
      ))}
      {omissions.map((sentence) => (
        <p key={sentence}>
          <Prose text={sentence} />
        </p>
      ))}
    </Dialog>
  );
}

/** Explains a destination such as `share:photos/restored-20260304-0200`. */
function WhereToLook({ to }: { readonly to: string }): VNode | null {
  const [, share, folder] = /^share:([^/]+)\/(.+)$/.exec(to) ?? [];
  if (folder === undefined) return null;
  return (
    <p>
      On your computer, open the share {share} and then the folder {folder}. Move the files that you need out
      of that folder.
    </p>
  );
}

interface SourceFieldsProps {
  readonly name: string;
  readonly sources: readonly Source[];
  readonly selected: Source | undefined;
  readonly onChange: (source: string) => void;
}

function SourceFields({ name, sources, selected, onChange }: SourceFieldsProps): VNode {
  const [extent, setExtent] = useState<"all" | "part">("all");
  if (selected === undefined) return <p>This backup contains no share, bucket or virtual disk.</p>;
  const hasFiles = ["share", "fs"].includes(kindOf(selected.source));
  const hasObjects = kindOf(selected.source) === "bucket";
  return (
    <>
      <Select
        label="What to restore"
        name="source"
        options={sources.map(({ key, label }) => [key, label])}
        value={selected.key}
        onChange={onChange}
        hint={`The backup has ${size(selected.bytes)} of data as it was on ${localTime(selected.at)}.`}
      />
      {(hasFiles || hasObjects) && (
        <Choice<typeof extent>
          label="How much"
          name="extent"
          value={extent}
          onChange={setExtent}
          options={[
            { value: "all", label: "Everything, under a new name" },
            { value: "part", label: hasObjects ? "One object" : "One file or folder" },
          ]}
        />
      )}
      {hasFiles && extent === "part" ? (
        <PathFields key={selected.key} name={name} snapshot={selected.snapshot} />
      ) : hasObjects && extent === "part" ? (
        <Field
          key="object"
          label="Key of the object"
          name="path"
          placeholder="2026/plan.pdf"
          hint="Type the whole key. The object is restored into a new folder beside it, whose name begins with “restored”. Nothing is overwritten."
        />
      ) : (
        <Field
          key={selected.source}
          label="New name"
          name="as"
          value={`${selected.source.split(/[:/]/).at(-1)}-restored`}
          hint="The restored copy gets this name. Nothing is overwritten."
        />
      )}
    </>
  );
}

function kindOf(source: string): string {
  return source.split(":")[0] ?? "";
}

/** `share:photos` becomes "Share photos". */
function titleOf(source: string): string {
  const kind = kindOf(source);
  return `${kindNames[kind] ?? kind} ${source.slice(kind.length + 1)}`;
}
