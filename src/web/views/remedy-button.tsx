import type { VNode } from "preact";
import type { Outcome } from "#api/contract/outcome.ts";
import type { PlainAdvice } from "#api/contract/shape.ts";
import { confirmationOf, type PageInput } from "#features/admin/page-server/page-calls.ts";
import { scheduledTime } from "#features/storage/snapshots/scheduling/retention.ts";
import type { ButtonKind, Remedy } from "#health/remedies.ts";
import { ResetPassword } from "../account/all-accounts.tsx";
import { change } from "../change.ts";
import type { Report } from "../hooks.ts";
import { ActionButton, DialogButton, LinkButton } from "../kit/button.tsx";
import { Copy } from "../kit/copy.tsx";
import { useDialog } from "../kit/dialog.tsx";
import { ConfirmDialog, FormDialog } from "../kit/form-dialog.tsx";
import { Prose } from "../kit/layout.tsx";
import { linkTo } from "../router.ts";
import { AddCopy } from "./add-copy.tsx";
import { AcceptHostKey, ChangeCredentials } from "./backups/backups-credentials.tsx";
import { AbortUploads, EditBucket } from "./buckets/bucket-dialogs.tsx";
import { AddDisk } from "./disks/disk-add.tsx";
import { RemoveDisk, ReplaceDisk, runDisk } from "./disks/disk-changes.tsx";
import { Explanation } from "./explanation.tsx";
import { WhyItFailed } from "./job-details.tsx";
import { Approve } from "./joining.tsx";
import { endMaintenance, RemoveNode, TakeBack } from "./node-changes.tsx";
import { EmptyRecycleBin } from "./shares/share-dialogs.tsx";
import { RepeatImport } from "./shares/share-import.tsx";
import { ShareQuota } from "./shares/share-quota.tsx";
import { ShareUsage } from "./shares/share-usage.tsx";
import { Restore } from "./snapshots/snapshots-files.tsx";
import { PurgeSnapshots } from "./snapshots/snapshots-purge.tsx";
import { ExpectMassChanges, ReleaseHolds } from "./snapshots/snapshots-release.tsx";
import { RebootNodes, RunUpdate } from "./updates/rollout-dialogs.tsx";
import { Upgrade } from "./updates/versions.tsx";
import { ChangePassword } from "./users.tsx";

/** What to do about an incident or a finding, with a button for each remedy that the page can carry out. */
export function Advice({ advice: { text, command, buttons } }: { readonly advice: PlainAdvice }): VNode {
  return (
    <>
      <p>
        <Prose text={text} />
      </p>
      {command !== null && <Copy block label="the command" text={command} />}
      {buttons.length > 0 && (
        <div class="row">
          {buttons.map((button) => (
            <RemedyButton key={button.label} button={button} />
          ))}
        </div>
      )}
    </>
  );
}

export function RemedyButton({ button }: { readonly button: PlainAdvice["buttons"][number] }): VNode | null {
  const look = { label: button.label, tone: button.isRecommended ? "primary" : undefined } as const;
  const { close } = useDialog();
  if (button.view !== undefined) return <LinkButton {...look} href={linkTo(button.view)} onClick={close} />;
  const { kind, args } = button as unknown as Remedy<ButtonKind>;
  const opens = (dialog: VNode): VNode => <DialogButton {...look}>{dialog}</DialogButton>;
  const sends = (run: (report: Report) => Promise<Outcome>): VNode => <ActionButton {...look} run={run} />;
  switch (kind) {
    case "replaceDisk":
      return opens(<ReplaceDisk osd={args.osd} />);
    case "removeDisk":
      return opens(<RemoveDisk osd={args.osd} />);
    case "startDisk":
      return <ActionButton {...look} run={(report) => runDisk("startOsd", args.osd, report)} />;
    case "restartDisk":
      return <ActionButton {...look} run={(report) => runDisk("restartOsd", args.osd, report)} />;
    case "restartService":
      // The daemon has named the service, and validates the name again.
      return sends((report) =>
        change(
          "restartService",
          { service: args.service as PageInput<"restartService">["service"] },
          { on: args.member, report },
        ),
      );
    case "replaceVirtualIp":
      return sends((report) => change("enableIngress", { vip: "auto" }, { report }));
    case "adoptDisks":
      return sends((report) => change("adoptDisks", {}, { on: args.member, report }));
    case "acceptDisk":
      return sends(() => change("acceptDisk", { serial: args.serial }, { on: args.member }));
    case "addCopy":
      return opens(<AddCopy />);
    case "addDisk":
      return opens(<AddDisk />);
    case "endMaintenance":
      return <ActionButton {...look} run={(report) => endMaintenance(args.member, report)} />;
    case "removeNode":
      return opens(<RemoveNode member={args.member} />);
    case "admitDenied":
      return opens(<Approve node={args} />);
    case "setPassword":
      return opens(<ChangePassword name={args.name} />);
    case "resetAccount":
      return opens(<ResetPassword name={args.name} />);
    case "takeBack":
      return opens(<TakeBack {...args} />);
    case "cancelShutdown":
      return sends(() => change("cancelShutdown", {}));
    case "upgrade":
      return opens(<Upgrade />);
    case "runUpdate":
      return opens(<RunUpdate />);
    case "repeatUpdate":
      return opens(<RunUpdate scope={args} />);
    case "checkForUpdate":
      return sends((report) => change("checkForUpdate", {}, { report }));
    case "unholdUpdates":
      return sends(() => change("setUpdatePolicy", { isHeld: false }));
    case "rebootCluster":
      return opens(<RebootNodes ifNeeded />);
    case "repeatReboot":
      return opens(
        <RebootNodes
          node={args.node}
          ifNeeded={args.reboot === "if-needed"}
          withUpdates={args.systemUpdates}
        />,
      );
    case "undoUpdate":
      return sends((report) => change("undoUpdate", {}, { report }));
    case "cancelRollout":
      return sends((report) => change("cancelRollout", {}, { report }));
    case "useReserve":
      return opens(<UseReserve />);
    case "restoreReserve":
      return sends(() => change("restoreFullRatio", {}));
    case "releaseHolds":
      return opens(<ReleaseHolds target={args.name} />);
    case "releaseRemovedHolds":
      return opens(<ReleaseHolds target={args.name} removed />);
    case "restoreShare":
      return opens(
        <Restore
          target={args.name}
          snapshot={scheduled(args.snapshot)}
          path=""
          preset="replace and delete"
        />,
      );
    case "restoreFolder":
      return opens(
        <Restore
          target={args.name}
          snapshot={scheduled(args.snapshot)}
          path={args.folder}
          preset="replace"
        />,
      );
    case "expectMassChanges":
      return opens(<ExpectMassChanges name={args.name} />);
    case "emptyBinOf":
      return opens(<EmptyRecycleBin name={args.name} />);
    case "showShareUsage":
      return opens(<ShareUsage name={args.name} />);
    case "setBackupCredentials":
      return opens(<ChangeCredentials name={args.name} kind="s3" />);
    case "acceptHostKey":
      return opens(<AcceptHostKey name={args.name} fingerprint={args.key} />);
    case "raiseShareQuota":
      return opens(<ShareQuota name={args.name} />);
    case "raiseBucketQuota":
      return opens(<EditBucket bucket={args.name} />);
    case "abortUploads":
      return opens(<AbortUploads bucket={args.name} />);
    case "purgeSnapshots":
      return opens(<PurgeSnapshots />);
    case "acknowledgeCrashes":
      return sends(() => change("archiveCrashes", {}));
    case "repairCopies":
      return opens(<RepairCopies />);
    case "explain":
      return (
        <DialogButton {...look} forViewers>
          <Explanation title="What the cluster has tried" subject={args.subject} />
        </DialogButton>
      );
    case "showJob":
      return <WhyItFailed id={args.id} node={args.member.id} />;
    case "dismissJob":
      return sends(() => change("cancelJob", { id: args.id }, { on: args.member }));
    case "repeatImport":
      return opens(<RepeatImport name={args.name} node={args.member.id} />);
    case "showJobs":
      return <LinkButton {...look} href={linkTo("disks")} onClick={close} />;
    default:
      // Only a member with a later version names a remedy that is not listed above.
      kind satisfies never;
      return null;
  }
}

function scheduled(name: string): { name: string; created_at: string } {
  return { name, created_at: new Date(scheduledTime(name) ?? 0).toISOString() };
}

function UseReserve(): VNode {
  return (
    <ConfirmDialog
      title="Allow deleting from the full cluster"
      submit="Allow for 30 minutes"
      phrase={confirmationOf("raiseFullRatio", {})}
      onConfirm={(typed) => change("raiseFullRatio", { seconds: 1800 }, { typed })}
    >
      <p>
        Deleting data needs a little free space, so this releases the disks' reserve for 30 minutes. Stop all
        programs that write to the cluster first, or they will fill the reserve too.
      </p>
    </ConfirmDialog>
  );
}

function RepairCopies(): VNode {
  return (
    <FormDialog
      title="Repair damaged copies"
      submit="Repair copies"
      onSubmit={() => change("repairCopies", {})}
    >
      <p>
        The cluster compares all copies of the affected data, and overwrites the damaged copies with intact
        ones. The data stays available. The warning ends when the repair has finished.
      </p>
    </FormDialog>
  );
}
