import type { VNode } from "preact";
import { formatDuration } from "#ids/duration.ts";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { type RunningJob, runningJobs } from "../jobs.ts";
import { DialogButton } from "../kit/button.tsx";
import { ProgressBar } from "../kit/feedback.tsx";
import { FormDialog } from "../kit/form-dialog.tsx";
import { Card } from "../kit/layout.tsx";
import { isOwnWork, withoutSubtasks } from "../model/update-jobs.ts";
import { cephTerms } from "../model/words.ts";
import { linkTo } from "../router.ts";

const jobTitles: Readonly<Record<string, string>> = {
  "disk.add": "Adding a disk",
  "disk.remove": "Removing a disk",
  "disk.erase": "Erasing a removed disk",
  "disk.replace": "Replacing a disk",
  "disk.replace-add-first": "Replacing a disk",
  "cluster.remove": "Removing a node",
  "cluster.take-back": "Taking a node back",
  "cluster.upgrade": "Upgrading Ceph",
  "update.run": "Preparing the update",
  "update.undo": "Preparing to undo the update",
  "daemon.try": "Trying the new version of a service",
  "update.run-package": "Preparing the update",
  "update.automatic": "Preparing the automatic update",
  "update-check": "Checking for an update",
  "update-fetch": "Downloading the update",
  "package-offer": "Looking for the package for a new machine",
  "update.cancel": "Cancelling the update or reboot",
  "cluster.reboot": "Preparing the reboot",
  "cluster.shutdown": "Shutting down",
  "cluster.maintenance": "Checking or changing maintenance",
  "share.create": "Creating a share",
  "share.set": "Changing a share",
  "share.remove": "Removing a share",
  "share.import": "Importing files",
  "share.repair": "Repairing the files of a share",
  "share.empty-bin": "Emptying a recycle bin",
  "share.create-homes": "Creating home folders",
  "s3.bucket.create": "Creating a bucket",
  "s3.bucket.remove": "Deleting a bucket",
  "image.remove": "Deleting a virtual disk",
  "snapshot.purge": "Deleting snapshots",
  "snapshot.restore": "Restoring from a snapshot",
  "backup.add-disk": "Preparing a backup disk",
  "backup.run": "Backing up",
  "backup.verify": "Checking a backup",
  "backup.restore": "Restoring from a backup",
  "backup.find": "Searching for a file",
  "backup.relay": "Waiting for a backup task on another node",
  "backup.forget": "Deleting backups",
  "backup.credentials": "Changing the credentials of a backup target",
  "backup.passphrase": "Changing the passphrase of a backup",
  "disk.grow": "Enlarging a disk",
  "s3.user.remove": "Removing an S3 user",
  "certificate.renew": "Renewing certificates",
  "service.restart": "Restarting a service",
  "service.place": "Starting or stopping a service",
};
const cancellableKinds = [
  "disk.remove",
  "disk.erase",
  "share.import",
  "backup.find",
  "cluster.remove",
  "cluster.upgrade",
  "update.run",
  "update.automatic",
];

export function useRunningJobs(): readonly RunningJob[] {
  const status = useStatus();
  return useAnswer(() => runningJobs(status), 3).value ?? [];
}

/** All long work, also what another browser or a terminal has started. */
export function Work({ jobs }: { readonly jobs: readonly RunningJob[] }): VNode | null {
  const { health, conditions } = useStatus();
  const recovery = health?.recovery;
  const rollout = conditions.find(({ code }) => code === "ROLLOUT_RUNNING");
  const listed = withoutSubtasks(jobs);
  const decisions = useAnswer(() => call("plan", {}), 5);
  const open = decisions.refusal === undefined ? (decisions.value?.open.filter(isOwnWork) ?? []) : [];
  // Copies that have nowhere to go are an incident, and not work in progress.
  const secondsLeft = recovery?.secondsLeft ?? null;
  if (listed.length + open.length === 0 && secondsLeft === null && !rollout) return null;
  return (
    <Card title="In progress">
      <ul class="lines work">
        {recovery && secondsLeft !== null && (
          <li>
            <ProgressBar
              step={`${recovery.degraded > 0 ? "Restoring missing copies" : "Moving data between disks"}: about ${formatDuration(secondsLeft * 1000)} left`}
              percent={recovery.percent}
            />
          </li>
        )}
        {rollout && (
          <li>
            <ProgressBar step={rollout.text} />
            <a href={linkTo("system")}>Go to updates</a>
          </li>
        )}
        {listed.map((job) => (
          <JobRow key={job.id} job={job} />
        ))}
        {open.map(({ id, reason, trouble }) => (
          <li key={id}>
            <ProgressBar step={`Adjusting the cluster: ${trouble ? `${reason} (${trouble})` : reason}`} />
          </li>
        ))}
      </ul>
      {listed.length + open.length > 0 && <small>{cephTerms}</small>}
    </Card>
  );
}

function JobRow({ job: { id, kind, node, step, progress } }: { readonly job: RunningJob }): VNode {
  const title = jobTitles[kind] ?? `Running “${kind.replaceAll(".", " ")}”`;
  return (
    <li>
      <ProgressBar step={`${title} (${node}): ${step}`} percent={progress} />
      {cancellableKinds.includes(kind) && (
        <DialogButton label="Stop">
          <FormDialog
            title={`Stop: ${title}`}
            submit="Stop"
            onSubmit={() => change("cancelJob", { id }, { on: node })}
          >
            <p>The work stops at the next safe point. Steps that have finished are not undone.</p>
          </FormDialog>
        </DialogButton>
      )}
    </li>
  );
}
