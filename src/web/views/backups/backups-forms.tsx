import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Outcome } from "#api/contract/outcome.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { BackupTarget } from "#features/protection/backup/contract.ts";
import { durationInWords, unitLasting } from "#ids/duration.ts";
import { Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import { shortRate } from "../../charts/format.ts";
import { useStatus } from "../../context.ts";
import type { Report } from "../../hooks.ts";
import { Check, Choice, Field, type Fields, Select } from "../../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../../kit/form-dialog.tsx";
import { Notice } from "../../kit/layout.tsx";
import { offsetOf, ownZone, shiftedClock } from "../../model/time-zone.ts";
import { KeepFields, keepRuleOf } from "../keep-rule.tsx";
import { KeyFields, type Keys, keysIn } from "./backups-credentials.tsx";
import { useDiskSelection } from "./backups-disk.tsx";
import { SftpFields, sftpUrlIn } from "./backups-sftp.tsx";

type Kind = BackupTarget["kind"] | "disk";

const hourSeconds = 3600;
const daySeconds = 24 * hourSeconds;
const mebibyte = 1024 ** 2;

function intervalText(seconds: number | null): string {
  if (seconds === null) return "Only on request";
  return `Every ${unitLasting(seconds * 1000) ?? durationInWords(seconds * 1000)}`;
}

/** How many minutes the browser's clock is ahead of the clock that the target's plan follows. */
function minutesAhead({ utc_offset_minutes: offset = 0 }: BackupTarget): number {
  return offsetOf(ownZone()) - offset;
}

export function planText(target: BackupTarget): string {
  const { every_seconds: every, at, limit_bytes: limit } = target.plan;
  const clock = shiftedClock(at, minutesAhead(target));
  const time = every !== null && every % daySeconds === 0 ? ` at ${clock} (${ownZone()})` : "";
  return `${intervalText(every)}${time}${limit === null ? "" : `, with at most ${shortRate(limit)}`}`;
}

export function AddTarget(): VNode {
  const [kind, setKind] = useState<Kind>("disk");
  const { disk, wipe, fields: diskFields } = useDiskSelection(kind === "disk");
  const erasure = wipe ? { wipe, disk_id: disk?.id } : {};
  const add = async (typed: string, report: Report, fields: Fields): Promise<Outcome> => {
    const [name, passphrase] = [fields.text("name"), fields.raw("passphrase")];
    if (passphrase !== fields.raw("repeated")) throw new Refusal("USAGE", "the two passphrases differ");
    if (!fields.checked("kept")) {
      throw new Refusal(
        "USAGE",
        "write the passphrase down first, and tick the box to confirm that you have",
      );
    }
    report("checking the target");
    if (disk === undefined) {
      const request = { name, passphrase, ...locationOf(kind, fields) };
      return change("addBackupTarget", request, { on: fields.text("node") || undefined });
    }
    const request = { name, passphrase, path: disk.path, ...erasure };
    return change("addBackupDisk", request, { typed, report, on: disk.nodeId });
  };
  return (
    <ConfirmDialog
      title="Add a backup target"
      submit={wipe ? "Format and add" : "Add target"}
      phrase={confirmationOf("addBackupDisk", erasure)}
      ready={kind !== "disk" || disk !== undefined}
      onConfirm={add}
    >
      <Choice<Kind>
        label="Where to store the backups"
        name="kind"
        value={kind}
        onChange={setKind}
        options={[
          { value: "disk", label: "A USB disk on a node" },
          { value: "directory", label: "A folder on a disk that you have mounted" },
          { value: "sftp", label: "Another server, by SFTP" },
          { value: "s3", label: "An S3 service" },
        ]}
      />
      <Field
        label="Name"
        name="name"
        placeholder="offsite"
        hint={`Lowercase letters, digits and hyphens.${kind === "disk" ? " To add a disk that takes turns with the disk of a target, enter that target's name." : ""}`}
      />
      {kind === "disk" ? diskFields : <LocationFields key={kind} kind={kind} />}
      <Field
        label="Passphrase"
        name="passphrase"
        type="password"
        autocomplete="new-password"
        hint="The passphrase encrypts the backups."
      />
      <Field label="Repeat the passphrase" name="repeated" type="password" autocomplete="new-password" />
      <Check
        label="I have stored the passphrase outside this cluster"
        name="kept"
        hint="If the cluster is lost, nobody can read the backups without the passphrase."
      />
    </ConfirmDialog>
  );
}

function LocationFields({ kind }: { readonly kind: Kind }): VNode {
  const { members, self } = useStatus();
  if (kind === "directory") {
    return (
      <>
        <Select
          label="Node"
          name="node"
          options={members.map(({ name }) => [name, name])}
          value={self.name}
        />
        <Field
          label="Folder"
          name="location"
          sends="url"
          placeholder="/mnt/usb/backup"
          hint="The disk must be mounted below /mnt or /media."
        />
      </>
    );
  }
  if (kind === "sftp") {
    return (
      <>
        <SftpFields />
        <KeyFields kind={kind} />
      </>
    );
  }
  return (
    <>
      <Field
        label="Address of the bucket"
        name="location"
        sends="url"
        type="url"
        placeholder="https://s3.example.org/my-backups"
      />
      <KeyFields kind="s3" />
    </>
  );
}

function locationOf(kind: Kind, fields: Fields): Keys & { readonly url: string } {
  const location = fields.text("location");
  if (kind === "directory") {
    if (/^\/(?:mnt|media)\/./.test(location)) return { url: location };
    throw new Refusal("USAGE", "the folder must be below /mnt or /media");
  }
  if (kind === "sftp") return { url: sftpUrlIn(fields), ...keysIn(kind, fields) };
  return { url: `s3:${location.replace(/^s3:/, "")}`, ...keysIn("s3", fields) };
}

export function ChangePlan({ target }: { readonly target: BackupTarget }): VNode {
  const { name, plan } = target;
  const intervals = new Set([
    hourSeconds,
    6 * hourSeconds,
    daySeconds,
    7 * daySeconds,
    plan.every_seconds,
    null,
  ]);
  const limitText =
    plan.limit_bytes === null ? "" : String(Number((plan.limit_bytes / mebibyte).toPrecision(3)));
  const save = async (fields: Fields): Promise<Outcome> => {
    const limit = fields.text("limit");
    if (Number.isNaN(Number(limit)))
      throw new Refusal("USAGE", "the speed limit must be a number, such as 2.5");
    return change("setBackupPlan", {
      name,
      every_seconds: Number(fields.text("every")) || null,
      at: shiftedClock(fields.text("at").padStart(5, "0"), -minutesAhead(target)),
      ...(limit !== limitText && { limit_bytes: Math.round(Number(limit) * mebibyte) || null }),
      ...(fields.checked("parts") && { layout: "parts" }),
    });
  };
  return (
    <FormDialog title={`Plan of ${name}`} submit="Save plan" onSubmit={save}>
      <Select
        label="Back up"
        name="every"
        options={[...intervals].map((seconds) => [String(seconds ?? 0), intervalText(seconds)])}
        value={String(plan.every_seconds ?? 0)}
      />
      <Field
        label="Time of day"
        name="at"
        value={shiftedClock(plan.at, minutesAhead(target))}
        hint={`For example 02:00, in the time zone ${ownZone()}.`}
      />
      <Field
        label="Speed limit in MiB/s"
        name="limit"
        sends="limit_bytes"
        inputMode="decimal"
        value={limitText}
        optional
      />
      {plan.layout !== "parts" && (
        <Check
          label="Read only the changes of virtual disks and buckets"
          name="parts"
          hint="The next backup stores most of their data again, and needs space for it."
        />
      )}
    </FormDialog>
  );
}

export function ChangeRetention({ target: { name, plan } }: { readonly target: BackupTarget }): VNode {
  const save = (typed: string, _: Report, fields: Fields): Promise<Outcome> =>
    change("setBackupPlan", { name, keep: keepRuleOf(fields), confirmed: true }, { typed });
  return (
    <ConfirmDialog
      title={`Backups to keep in ${name}`}
      submit="Save plan"
      phrase={confirmationOf("setBackupPlan", { keep: plan.keep })}
      onConfirm={save}
    >
      <KeepFields rule={plan.keep} units={["d", "w", "mo", "y"]} />
      <Notice tone="info">After the next backup, older backups that exceed these limits are deleted.</Notice>
    </ConfirmDialog>
  );
}
