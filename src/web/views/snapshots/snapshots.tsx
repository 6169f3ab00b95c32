import { CalendarClock, CalendarOff, Camera, FolderOpen, History, Trash2 } from "lucide";
import type { VNode } from "preact";
import type { Outcome } from "#api/contract/outcome.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { PolicyRow, SnapshotRow } from "#features/storage/snapshots/contract.ts";
import { keepText } from "#features/storage/snapshots/keep-text.ts";
import { expirySentences } from "#features/storage/snapshots/purge-text.ts";
import { call, Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import { useCanChange } from "../../context.ts";
import { useAnswer } from "../../hooks.ts";
import { ActionButton, DialogButton, LinkButton, Menu } from "../../kit/button.tsx";
import { Shown } from "../../kit/feedback.tsx";
import type { Fields } from "../../kit/form.tsx";
import { ConfirmDialog, type Ending, FormDialog } from "../../kit/form-dialog.tsx";
import { Badge, Card, Empty, Notice, Prose, View } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import { labelled, localTime } from "../../model/words.ts";
import { linkTo, usePath } from "../../router.ts";
import { KeepFields, keepRuleOf } from "../keep-rule.tsx";
import { useSameShare } from "./same-share.ts";
import { FileBrowser, Restore } from "./snapshots-files.tsx";
import { ReleaseHolds } from "./snapshots-release.tsx";

const origins: Readonly<Record<SnapshotRow["origin"], string>> = {
  scheduled: "By the schedule",
  manual: "By hand",
  backup: "For a running backup",
  restore: "Before a restore",
};

/** `#snapshots`, `#snapshots/TARGET` or `#snapshots/TARGET/SNAPSHOT/DIRECTORY…`. A bare name is a share. */
export function Snapshots(): VNode {
  const [, target = "", snapshot = "", ...directory] = usePath();
  if (target === "") return <Targets />;
  if (snapshot === "") return <TargetSnapshots target={target} />;
  return <FileBrowser target={target} snapshot={snapshot} directory={directory} />;
}

function Targets(): VNode {
  const answer = useAnswer(async () => {
    const [shares, policies] = await Promise.all([call("shares", {}), call("snapshotPolicies", {})]);
    const byTarget = new Map(policies.map((policy) => [policy.target.replace(/^share:/, ""), policy]));
    const targets = new Set([...shares.map(({ name }) => name), ...byTarget.keys()]);
    return [...targets].map((target) => ({ target, policy: byTarget.get(target) ?? null }));
  }, 30);
  const empty = (
    <Empty
      icon={History}
      title="There is no share yet"
      action={<LinkButton label="Go to shares" href={linkTo("shares")} />}
    >
      Every new share is saved in a snapshot each hour. From a snapshot, you can get back a file that was
      deleted or overwritten.
    </Empty>
  );
  return (
    <View title="Snapshots" lead="Earlier versions of your shares, from which you can restore files.">
      <Card title="Shares">
        <Shown answer={answer}>
          {(rows) => (
            <Table
              label="Shares"
              textOf={({ target }) => target}
              rows={rows}
              keyOf={({ target }) => target}
              empty={empty}
              columns={[
                { title: "Name", cell: ({ target }) => <b>{target}</b> },
                { title: "Schedule", cell: ({ policy }) => <PolicyState policy={policy} /> },
              ]}
              actions={({ target }) => (
                <LinkButton
                  label="Snapshots"
                  name={`Snapshots of ${target}`}
                  icon={History}
                  href={linkTo("snapshots", target)}
                />
              )}
            />
          )}
        </Shown>
      </Card>
      <p class="quiet">
        Snapshots are stored in the cluster itself. To protect your data against fire and theft, add a{" "}
        <a href={linkTo("backups")}>backup</a>.
      </p>
    </View>
  );
}

function PolicyState({ policy }: { readonly policy: PolicyRow | null }): VNode {
  if (policy === null) return <Badge tone="warning">No schedule</Badge>;
  return (
    <div>
      {policy.problem !== null && <Badge tone="error">Not working</Badge>} Every {policy.every}; keeps{" "}
      {keepText(policy.keep)}
      {policy.slowed_to !== undefined && (
        <div>
          <small>
            While copies of the data are missing, a snapshot is taken only every {policy.slowed_to}.
          </small>
        </div>
      )}
      {policy.problem !== null && (
        <div>
          <small>
            <Prose text={policy.problem} />
          </small>
        </div>
      )}
    </div>
  );
}

function TargetSnapshots({ target }: { readonly target: string }): VNode {
  const answer = useAnswer(() => call("snapshots", { target }), 15, target);
  const take = (): Promise<Outcome> => change("createSnapshot", { target });
  return (
    <View
      title={`Snapshots of ${target}`}
      lead="To get a file back, browse a snapshot from before the file was lost."
      actions={<ActionButton label="Take a snapshot" icon={Camera} run={take} />}
    >
      <Shown answer={answer}>
        {(list) => (
          <>
            <Card title="Schedule" actions={<PolicyActions target={target} policy={list.policy} />}>
              <div>
                <PolicyState policy={list.policy} />
              </div>
              {expirySentences(list).map((text) => (
                <p key={text} class="quiet">
                  {text}
                </p>
              ))}
            </Card>
            <Card title="Snapshots">
              <SnapshotTable target={target} snapshots={list.snapshots} />
            </Card>
          </>
        )}
      </Shown>
    </View>
  );
}

function PolicyActions({
  target,
  policy,
}: {
  readonly target: string;
  readonly policy: PolicyRow | null;
}): VNode {
  const stop = (): Promise<Outcome> => change("removeSnapshotPolicy", { target });
  return (
    <>
      <DialogButton label={policy === null ? "Set a schedule" : "Change the schedule"} icon={CalendarClock}>
        <ChangePolicy target={target} policy={policy} />
      </DialogButton>
      {policy !== null && (
        <Menu label="Actions for the schedule">
          <ActionButton label="Turn off" icon={CalendarOff} run={stop} />
        </Menu>
      )}
    </>
  );
}

function ChangePolicy({
  target,
  policy,
}: {
  readonly target: string;
  readonly policy: PolicyRow | null;
}): VNode {
  const save = async (fields: Fields): Promise<Ending> => {
    const keep = keepRuleOf(fields);
    try {
      return await change("setSnapshotPolicy", { target, keep });
    } catch (error) {
      const { code, message } = Refusal.of(error);
      if (code !== "DATA_LOSS_UNCONFIRMED") throw error;
      return <ConfirmPolicy target={target} keep={keep} reason={message} />;
    }
  };
  return (
    <FormDialog title={`Schedule of ${target}`} submit="Save schedule" onSubmit={save}>
      <p>A snapshot takes space only for what has changed since it was taken.</p>
      <KeepFields rule={policy?.keep ?? "24h,7d,4w"} units={["h", "d", "w", "mo"]} />
      <small>The schedule never deletes a snapshot that you take by hand.</small>
    </FormDialog>
  );
}

function ConfirmPolicy({
  target,
  keep,
  reason,
}: Readonly<Record<"target" | "keep" | "reason", string>>): VNode {
  const checkShare = useSameShare(target);
  const request = { target, keep, confirmed: true };
  return (
    <ConfirmDialog
      title="Keep fewer snapshots"
      submit="Save schedule"
      phrase={confirmationOf("setSnapshotPolicy", request)}
      onConfirm={(typed) => checkShare().then(() => change("setSnapshotPolicy", request, { typed }))}
    >
      <Notice tone="warning">{labelled("Note", reason)}</Notice>
      <p>
        If you save the schedule anyway, those snapshots are deleted. The new schedule keeps {keepText(keep)}{" "}
        snapshots.
      </p>
    </ConfirmDialog>
  );
}

function SnapshotTable({
  target,
  snapshots,
}: {
  readonly target: string;
  readonly snapshots: readonly SnapshotRow[];
}): VNode {
  // The names of files are users' data, which a viewer may not read.
  const canBrowse = useCanChange() && !target.startsWith("image:");
  return (
    <Table
      label="Snapshots"
      rows={snapshots}
      keyOf={({ name }) => name}
      empty={
        <Empty icon={History} title="There is no snapshot yet">
          A schedule takes its first snapshot at the next full hour or day. You can also take one now.
        </Empty>
      }
      columns={[
        { title: "Taken", cell: ({ created_at: at }) => <b>{localTime(at)}</b> },
        {
          title: "Origin",
          cell: ({ origin, name, held }) => [
            origins[origin],
            held && <small key="held">Held, because many files may have changed afterwards</small>,
            origin === "manual" && <small key="name">{name}</small>,
          ],
        },
      ]}
      actions={(snapshot) => (
        <>
          {canBrowse && (
            <LinkButton
              label="Browse"
              name={`Browse ${snapshot.name}`}
              icon={FolderOpen}
              href={linkTo("snapshots", target, snapshot.name)}
            />
          )}
          <Menu label={`Actions for ${snapshot.name}`}>
            <DialogButton label="Restore everything" icon={History}>
              <Restore target={target} snapshot={snapshot} path="" />
            </DialogButton>
            {snapshot.held && (
              <DialogButton label="Release holds" icon={CalendarClock}>
                <ReleaseHolds target={target} />
              </DialogButton>
            )}
            {snapshot.origin !== "backup" && (
              <DialogButton label="Delete" icon={Trash2} tone="danger">
                <DeleteSnapshot target={target} snapshot={snapshot} />
              </DialogButton>
            )}
          </Menu>
        </>
      )}
    />
  );
}

function DeleteSnapshot({
  target,
  snapshot,
}: {
  readonly target: string;
  readonly snapshot: SnapshotRow;
}): VNode {
  const checkShare = useSameShare(target);
  const request = { target, name: snapshot.name, confirmed: true };
  return (
    <ConfirmDialog
      title="Delete a snapshot"
      submit="Delete snapshot"
      phrase={confirmationOf("removeSnapshot", request)}
      onConfirm={(typed) => checkShare().then(() => change("removeSnapshot", request, { typed }))}
    >
      <p>
        The state of {target} on {localTime(snapshot.created_at)} can no longer be restored. Today's files and
        the other snapshots do not change.
      </p>
    </ConfirmDialog>
  );
}
