import { History } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { type Outcome, outcomeNames } from "#api/contract/outcome.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { Restored, SnapshotRow } from "#features/storage/snapshots/contract.ts";
import { counted } from "#ids/counted.ts";
import { call, Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { type Report, useAnswer } from "../../hooks.ts";
import { DialogButton } from "../../kit/button.tsx";
import { Dialog } from "../../kit/dialog.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Check, Choice, Field, Select } from "../../kit/form.tsx";
import { ConfirmDialog, type Ending } from "../../kit/form-dialog.tsx";
import { Card, Lines, Notice, View } from "../../kit/layout.tsx";
import { outcomeTones } from "../../kit/outcome.ts";
import { localTime } from "../../model/words.ts";
import { linkTo } from "../../router.ts";
import { FileTable } from "../file-table.tsx";
import { useSameShare } from "./same-share.ts";

interface Place {
  readonly target: string;
  readonly snapshot: string;
  readonly directory: readonly string[];
}

/** A snapshot never changes, so its directories need no polling. */
const rarelySeconds = 3600;

export function FileBrowser(place: Place): VNode {
  const { target, snapshot, directory } = place;
  const path = directory.join("/");
  const list = useAnswer(() => call("snapshots", { target }), 60, target);
  const files = useAnswer(
    () => call("snapshotFiles", { target, snapshot, path }),
    rarelySeconds,
    linkTo(target, snapshot, path),
  );
  const snapshots = list.value?.snapshots ?? [];
  const shown = snapshots.find(({ name }) => name === snapshot);
  const switcher = shown && (
    <Select
      label="State on"
      name="snapshot"
      options={snapshots.map(({ name, created_at: at }) => [name, localTime(at)])}
      value={snapshot}
      onChange={(name) => location.assign(linkTo("snapshots", target, name, ...directory))}
    />
  );
  return (
    <View
      title={`Earlier files of ${target}`}
      lead="Find the file or folder that you want back."
      actions={switcher}
    >
      <Card title="Files">
        <Breadcrumbs {...place} />
        <Shown answer={list.value === undefined ? { ...list, value: undefined } : files}>
          {(listing) => (
            <FileTable
              key={path}
              listing={listing}
              folderLink={(name) => (
                <a href={linkTo("snapshots", target, snapshot, ...directory, name)}>{name}</a>
              )}
              actions={({ name, type }) =>
                shown && (
                  <DialogButton label="Restore" name={`Restore ${name}`} icon={History}>
                    <Restore
                      target={target}
                      snapshot={shown}
                      path={[...directory, name].join("/")}
                      isFile={type !== "directory"}
                    />
                  </DialogButton>
                )
              }
            />
          )}
        </Shown>
      </Card>
    </View>
  );
}

function Breadcrumbs({ target, snapshot, directory }: Place): VNode {
  const names = [target, ...directory];
  return (
    <nav aria-label="Folder">
      <ol class="breadcrumbs">
        <li>
          <a href={linkTo("snapshots", target)}>All snapshots</a>
        </li>
        {names.map((name, depth) => {
          const href = linkTo("snapshots", target, snapshot, ...directory.slice(0, depth));
          return (
            <li key={href}>
              {depth === directory.length ? <b aria-current="page">{name}</b> : <a href={href}>{name}</a>}
            </li>
          );
        })}
      </ol>
    </nav>
  );
}

interface RestoreProps {
  readonly target: string;
  readonly snapshot: Pick<SnapshotRow, "name" | "created_at">;
  /** Empty for everything. */
  readonly path: string;
  readonly isFile?: boolean;
  /** What an incident has recommended. */
  readonly preset?: "replace" | "replace and delete";
}

export function Restore({ target, snapshot, path, isFile = false, preset }: RestoreProps): VNode {
  const [way, setWay] = useState<"beside" | "replace">(preset ? "replace" : "beside");
  const [deletes, setDeletes] = useState(preset === "replace and delete");
  const [until, setUntil] = useState<string>();
  const [folders, setFolders] = useState("");
  const discard = until && deletes ? folders.split("|").flatMap((name) => name.trim() || []) : [];
  const canDelete = way === "replace" && !isFile && !target.startsWith("image:");
  // The job stays on this member, even if another one takes over the page's address.
  const node = useStatus().self.id;
  const subject = path.split("/").at(-1) || `all of ${target}`;
  const request = {
    target,
    snapshot: snapshot.name,
    in_place: way === "replace",
    // The user types a confirmation for every restore in place.
    ...(way === "replace" && { repeat: true }),
    ...(path !== "" && { path }),
    ...(canDelete && deletes && { delete: true }),
    ...(canDelete && discard.length > 0 && { discard, until, confirmed: true }),
  };
  const checkShare = useSameShare(target);
  const restore = async (typed: string, report: Report): Promise<Ending> => {
    await checkShare();
    const outcome = await change("restoreSnapshot", request, { typed, report, on: node }).catch(
      (error: unknown) => {
        const listedAt = Refusal.of(error).data.until;
        if (typeof listedAt === "string") setUntil(listedAt);
        throw error;
      },
    );
    return <RestoreOutcome {...outcome} />;
  };
  return (
    <ConfirmDialog
      title={`Restore ${subject}`}
      submit="Restore"
      phrase={confirmationOf("restoreSnapshot", request)}
      onConfirm={restore}
    >
      <p>
        You get {subject} back as it was on {localTime(snapshot.created_at)}.
      </p>
      <Choice<typeof way>
        label="Where to put it"
        name="way"
        value={way}
        onChange={setWay}
        options={[
          {
            value: "beside",
            label: "Restore as a copy",
            hint: "The copy gets a new name, and nothing is overwritten.",
          },
          {
            value: "replace",
            label: "Restore in its old place",
            hint: "This replaces what is there now. The cluster first takes a snapshot, so that you can go back.",
          },
        ]}
      />
      {canDelete && (
        <Check
          label="Also delete the files that were added since then"
          name="delete"
          hint="Use this after ransomware. The snapshot that the cluster takes first keeps the deleted files."
          checked={deletes}
          onChange={setDeletes}
        />
      )}
      {canDelete && deletes && until && (
        <Field
          label="Folders whose changed files may be deleted for good"
          name="discard"
          hint="Type the folders that the message names, with | between them. The later snapshots are deleted too, unless they are held."
          onInput={setFolders}
        />
      )}
    </ConfirmDialog>
  );
}

function RestoreOutcome({
  kind,
  text,
  result: { safety_snapshot: safety, deleted = 0, skipped, skipped_count: count, damaged },
}: Outcome & { readonly result: Restored }): VNode {
  return (
    <Dialog title={kind === "changed" ? "Restored" : outcomeNames[kind]}>
      <Notice tone={outcomeTones[kind]}>{text}</Notice>
      {deleted > 0 && <p>Deleted {counted(deleted, "file")} that the snapshot does not contain.</p>}
      {safety !== null && <p>The state before the restore is kept in the snapshot “{safety}”.</p>}
      {skipped.length > 0 && (
        <p>{counted(count, "file")} could not be replaced or deleted, because a client was using them:</p>
      )}
      {skipped.length > 0 && <Lines lines={skipped} />}
      {damaged && <p>This data is damaged in the snapshot, so restore it from a backup:</p>}
      {damaged && <Lines lines={damaged} />}
    </Dialog>
  );
}
