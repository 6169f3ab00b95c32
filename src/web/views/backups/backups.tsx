import { Archive, ArchiveRestore, CalendarClock, KeyRound, Play, Plus, ShieldCheck, Trash2, X } from "lucide";
import type { VNode } from "preact";
import type { Outcome } from "#api/contract/outcome.ts";
import type { BackupTarget, TargetDisk } from "#features/protection/backup/contract.ts";
import { keepText } from "#features/storage/snapshots/keep-text.ts";
import { withFullStop } from "#health/text.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useCanChange, useStatus } from "../../context.ts";
import { useAnswer } from "../../hooks.ts";
import { ActionButton, DialogButton, Menu } from "../../kit/button.tsx";
import { ProgressBar, Shown } from "../../kit/feedback.tsx";
import { Badge, Card, Details, Empty, type Fact, Facts, Notice, Prose, View } from "../../kit/layout.tsx";
import { backupPlace, isOnBackupDisk } from "../../model/backup-place.ts";
import { localTime } from "../../model/words.ts";
import { linkTo } from "../../router.ts";
import { ChangeCredentials, PublicKey } from "./backups-credentials.tsx";
import { AddTarget, ChangePlan, ChangeRetention, planText } from "./backups-forms.tsx";
import { RemoveTarget, TestPassphrase } from "./backups-passphrase.tsx";
import { TargetProblems } from "./backups-problems.tsx";
import { RestoreBackup } from "./backups-restore.tsx";

export function Backups(): VNode {
  const answer = useAnswer(() => call("backupTargets", {}), 2);
  const hasTargets = (answer.value?.length ?? 0) > 0;
  const add = (
    <DialogButton label="Add a backup target" icon={Plus} tone={hasTargets ? undefined : "primary"}>
      <AddTarget />
    </DialogButton>
  );
  const empty = (
    <Card title="Backup targets">
      <Empty icon={Archive} title="Your data exists only in this cluster" action={add}>
        Copies on several nodes do not survive a fire or a theft. A backup target is a USB disk, another
        server or an S3 service, to which the cluster sends an encrypted copy every night.
      </Empty>
    </Card>
  );
  return (
    <View
      title="Backups"
      lead="Encrypted copies of your shares, buckets and virtual disks, stored outside the cluster."
      actions={hasTargets && add}
    >
      <Shown answer={answer}>
        {(targets) =>
          targets.length === 0 ? (
            empty
          ) : (
            <div class="stack">
              {targets.map((target) => (
                <TargetCard key={target.name} target={target} />
              ))}
            </div>
          )
        }
      </Shown>
      {hasTargets && (
        <p class="quiet">
          To get a single file back, <a href={linkTo("find")}>search for its name</a>.
        </p>
      )}
    </View>
  );
}

function TargetCard({ target }: { readonly target: BackupTarget }): VNode {
  const { name, url, node, plan, running, last_verify: check } = target;
  const { last_success_at: succeededAt, next_backup_at: nextAt, disks = [] } = target;
  const hasDisk = isOnBackupDisk(target);
  const isAdministrator = useCanChange();
  // Listing the disks can wake them, so it is rarely repeated.
  const connected = useAnswer(
    async () => (hasDisk && isAdministrator ? call("backupDisks", {}, node) : []),
    3600,
    url,
  );
  return (
    <Card title={name} actions={<TargetActions target={target} />}>
      {running && <Running {...running} />}
      <TargetProblems target={target} />
      {target.grace && <GraceNotice target={target} {...target.grace} />}
      {disks
        .filter(({ passphrase }) => passphrase === "old")
        .map(({ id }) => (
          <Notice key={id} tone="warning">
            Keep the old passphrase: the disk {id} still needs it. The cluster changes that disk's passphrase
            when you next connect the disk.
          </Notice>
        ))}
      <Facts
        rows={[
          [
            "Last complete backup",
            succeededAt === null ? <Badge tone="warning">None yet</Badge> : localTime(succeededAt),
          ],
          [
            "Next backup",
            target.node_offline ? `Waiting for ${node}, which is offline` : nextAt && localTime(nextAt),
          ],
          [
            "Last check",
            check === null
              ? "None yet"
              : `${check.error === null ? "Passed" : "Failed"} on ${localTime(check.at)}`,
          ],
          ["Schedule", planText(target)],
          ["Keeps", keepText(plan.keep)],
          ["Leaves out", plan.exclude.join(", ")],
          ["Stored at", backupPlace(target, connected.value ?? [])],
          ["Address", target.sftp?.path ? url : null],
          ...disks.map((disk): Fact => [`Disk ${disk.id}`, <Prose key={disk.id} text={diskText(disk)} />]),
        ]}
      />
      {hasDisk && (
        <Details>
          <p>The backups are in the directory {url}.</p>
        </Details>
      )}
    </Card>
  );
}

function GraceNotice({
  target,
  keep,
  until,
}: { readonly target: BackupTarget } & NonNullable<BackupTarget["grace"]>): VNode {
  return (
    <Notice tone="warning">
      Until {localTime(until)}, {keepText(keep)} backups are kept. After that, only{" "}
      {keepText(target.plan.keep)} backups are kept, and the others are deleted. To undo or confirm this
      change, choose “How many to keep”.
    </Notice>
  );
}

function diskText({ in_use, last_success_at: at, error, passphrase }: TargetDisk): string {
  return [
    in_use && "In use.",
    at === null ? "No complete backup yet." : `Backed up on ${localTime(at)}.`,
    passphrase === "separate" && "It has its own passphrase.",
    !in_use && error !== null && withFullStop(`Last error: ${error}`),
  ]
    .filter(Boolean)
    .join(" ");
}

function TargetActions({ target }: { readonly target: BackupTarget }): VNode {
  const { name, kind, running, sftp } = target;
  const node = useStatus().self.id;
  // The card shows the progress. The job is followed only to announce its result.
  const backUp = (): Promise<Outcome> => change("runBackup", { name }, { on: node });
  const verify = (): Promise<Outcome> => change("verifyBackup", { name }, { on: node });
  return (
    <>
      {running === null && (
        <ActionButton
          label="Back up now"
          name={`Back up now to ${name}`}
          icon={Play}
          tone={target.last_success_at === null ? "primary" : undefined}
          run={backUp}
        />
      )}
      <DialogButton label="Restore" name={`Restore from ${name}`} icon={ArchiveRestore}>
        <RestoreBackup name={name} />
      </DialogButton>
      <DialogButton label="Change the plan" name={`Change the plan of ${name}`} icon={CalendarClock}>
        <ChangePlan target={target} />
      </DialogButton>
      <Menu label={`Actions for ${name}`}>
        {running === null && <ActionButton label="Check now" icon={ShieldCheck} run={verify} />}
        <DialogButton label="Test the passphrase" icon={KeyRound}>
          <TestPassphrase name={name} />
        </DialogButton>
        {sftp && (
          <DialogButton label="Show the public key" icon={KeyRound}>
            <PublicKey name={name} publicKey={sftp.public_key} />
          </DialogButton>
        )}
        {kind !== "directory" && (
          <DialogButton label="Change credentials" icon={KeyRound}>
            <ChangeCredentials name={name} kind={kind} />
          </DialogButton>
        )}
        <DialogButton label="How many to keep" icon={Archive}>
          <ChangeRetention target={target} />
        </DialogButton>
        {target.disks?.map(({ id }) => (
          <DialogButton key={id} label={`Remove the disk ${id}`} icon={Trash2} tone="danger">
            <RemoveTarget target={target} disk={id} />
          </DialogButton>
        ))}
        <DialogButton label="Remove" icon={Trash2} tone="danger">
          <RemoveTarget target={target} />
        </DialogButton>
      </Menu>
    </>
  );
}

function Running({ operation, node, job: id, since }: NonNullable<BackupTarget["running"]>): VNode {
  const { value: job, refusal } = useAnswer(() => call("job", { id }, node), 2, id);
  const title = operation === "backup" ? "backup" : "check";
  const cancel = (): Promise<Outcome> => change("cancelJob", { id }, { on: node });
  return (
    <Notice tone={refusal === undefined ? "info" : "warning"}>
      <div class="row apart">
        A {title} has been running since {localTime(since)}.
        <ActionButton label="Cancel" name={`Cancel the ${title}`} icon={X} run={cancel} />
      </div>
      {refusal === undefined ? (
        <ProgressBar step={job?.step || "starting"} percent={job?.progress} />
      ) : (
        `Its progress is unknown: ${refusal.message}.`
      )}
    </Notice>
  );
}
