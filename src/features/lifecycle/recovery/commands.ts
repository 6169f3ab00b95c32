import { resolve } from "node:path";
import { type CliCommand, command } from "#cli/command.ts";
import { collect } from "#cli/option-values.ts";
import { borderedTable } from "#cli/render/table.ts";
import { warningLines } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { recoverFromRollback } from "#features/lifecycle/host-rollback/recover-command.ts";
import { freshSelf } from "#features/lifecycle/members/fresh-self.ts";
import { passphraseOption, withPassphrase } from "#features/protection/state-backup/passphrase.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { RebuildPlan, RebuildReply, RecoveryPlan, RecoveryReply } from "./contract.ts";
import { recoverFileSystem } from "./file-system/recover-command.ts";
import { acceptLosses, giveUpData } from "./lost-data/recover-command.ts";

interface RecoverOptions {
  readonly lost: readonly string[];
  readonly dryRun?: true;
  readonly monitorsFromOsds?: true;
  readonly backup?: string;
  readonly passphraseFile?: string;
  readonly yesIReallyMeanIt?: true;
}

export const commands: CliCommand[] = [
  command(
    "cluster reset",
    "Delete this node's cluster state and give the node a new identity; refused while a cluster depends on the node",
  )
    .option("--keep-disks", "forget this node's OSDs, but leave the data on their disks untouched")
    .run(async (session, options) => {
      const { id } = await session.client.reset({ keep_disks: options.keepDisks });
      const self = await freshSelf(session, id);
      await session.print(self, ({ name, window }) =>
        window.open
          ? `${name} is now a fresh node, which belongs to no cluster.\n`
          : `${name} is now a fresh node. To let a cluster admit it, run \`microceph mesh join\` on this node.\n`,
      );
    }),

  command(
    "cluster recover",
    "Recover from the permanent loss of most voters (run this on a surviving voter), the loss of all monitors, a rolled-back host, a damaged file system, or unreadable data",
  )
    .preset("--lost <node>", "a voter that is permanently lost; repeat for each one", collect, [])
    .option(
      "--dry-run",
      "show each member's last known state and the recovery steps, without changing anything",
    )
    .option("--monitors-from-osds", "rebuild a monitor from the OSDs after all Ceph monitors are lost")
    .option(
      "--backup <file>",
      "with --monitors-from-osds: restore passwords, keys and settings from this file of `cluster backup`, also after a rebuild that has lost some",
    )
    .option(...passphraseOption)
    .option(
      "--rolled-back",
      "recover a cluster with a single monitor, after the monitor's host was rolled back to a snapshot",
    )
    .option(
      "--file-system [name]",
      "repair a damaged file system (default: the damaged one); stops before any step that can lose data, unless you add --yes-i-really-mean-it",
    )
    .option(
      "--lost-data [id]",
      "list the data of which no disk has a readable copy; with the list's ID and --yes-i-really-mean-it, give that data up",
    )
    .option("--accept-loss", "stop reporting the data that you have given up and will not restore")
    .option(
      "--yes-i-really-mean-it",
      "confirm --monitors-from-osds, --rolled-back, --file-system, --lost-data, or the loss of newer decisions",
    )
    .run(async (session, options) => {
      if (options.backup !== undefined && !options.monitorsFromOsds)
        throw new MicrocephError("USAGE", "--backup applies only to --monitors-from-osds");
      if (options.passphraseFile !== undefined && options.backup === undefined)
        throw new MicrocephError("USAGE", "--passphrase-file applies only to --backup");
      const { fileSystem, lostData, acceptLoss, yesIReallyMeanIt: isConfirmed } = options;
      const alone = { "--file-system": fileSystem, "--lost-data": lostData, "--accept-loss": acceptLoss };
      const [mode, other] = Object.entries(alone).filter(([, value]) => value !== undefined);
      if (
        mode &&
        (other || options.dryRun || options.rolledBack || options.monitorsFromOsds || options.lost.length > 0)
      )
        throw new MicrocephError("USAGE", `${mode[0]} can be combined only with --yes-i-really-mean-it`);
      if (fileSystem !== undefined) return recoverFileSystem(session, fileSystem, isConfirmed);
      if (lostData !== undefined) return giveUpData(session, lostData, isConfirmed);
      if (acceptLoss) return acceptLosses(session);
      if (options.rolledBack && options.monitorsFromOsds) {
        throw new MicrocephError("USAGE", "--rolled-back cannot be combined with --monitors-from-osds");
      }
      if (options.rolledBack) return recoverFromRollback(session, options);
      if (options.monitorsFromOsds) return rebuild(session, options);
      const plan = await session.client.planRecovery();
      if (options.dryRun) await session.print(plan, planText);
      if (plan.refused !== null) throw new MicrocephError("RECOVERY_REFUSED", plan.refused);
      if (options.dryRun) return;
      session.tell(plan, planText);
      if (options.lost.length === 0 && plan.lost.length > 0) {
        const flags = plan.lost.map((name) => `--lost ${name}`).join(" ");
        throw new MicrocephError(
          "RECOVERY_UNCONFIRMED",
          `first make sure that ${plan.lost.join(", ")} will stay powered off permanently, then run: microceph cluster recover ${flags}`,
        );
      }
      const job = await session.client.recover({
        lost: [...options.lost],
        ...(options.yesIReallyMeanIt && { discard_newer: true }),
      });
      await session.printResult(job, replyText);
    }),
];

/** The guided rebuilding of the monitors: the plan first, then with consent, and every lost host of OSDs named. */
async function rebuild(session: Session, options: RecoverOptions): Promise<void> {
  const { client } = session;
  const { backup, passphraseFile } = options;
  const plan = await client.planMonitorRebuild();
  if (options.dryRun) await session.print(plan, rebuildText);
  // The daemon decides whether monitors that are already rebuilt still accept a backup.
  if (plan.refused !== null && (backup === undefined || options.dryRun || !options.yesIReallyMeanIt))
    throw new MicrocephError("RECOVERY_REFUSED", plan.refused);
  if (options.dryRun) return;
  if (plan.refused === null) session.tell(plan, rebuildText);
  const unnamed = plan.lost.filter((name) => plan.refused === null && !options.lost.includes(name));
  if (unnamed.length > 0 || options.yesIReallyMeanIt !== true) {
    const flags = [
      ...plan.lost.map((name) => `--lost ${name}`),
      ...(backup === undefined ? [] : [`--backup ${shellWord(backup)}`]),
      ...(passphraseFile === undefined ? [] : [`--passphrase-file ${shellWord(passphraseFile)}`]),
      "--yes-i-really-mean-it",
    ].join(" ");
    const first =
      unnamed.length > 0 ? `continue only if you have permanently lost ${unnamed.join(", ")}; ` : "";
    throw new MicrocephError(
      "RECOVERY_UNCONFIRMED",
      `${first}to confirm, run: microceph cluster recover --monitors-from-osds ${flags}`,
    );
  }
  const lost = [...options.lost];
  const job = await (backup === undefined
    ? client.rebuildMonitors({ lost })
    : withPassphrase(session, passphraseFile, (passphrase) =>
        client.rebuildMonitors({ lost, backup: { path: resolve(backup), passphrase } }),
      ));
  const { result } = await session.finish(job);
  await session.print(result, rebuiltText);
  if (result.warnings) session.tell(result.warnings, warningLines);
}

function rebuildText({ refused, hosts, steps }: RebuildPlan): string {
  const rows = hosts.map(({ name, presence, osds }) => [name, presence, String(osds)]);
  const known = borderedTable(["MEMBER", "PRESENCE", "OSDS"], rows);
  if (refused !== null) return `${known}Refused: ${refused}.\n`;
  return `${known}${steps.map((step) => `  - ${step}`).join("\n")}\n`;
}

function rebuiltText({
  monitor,
  hosts,
  file_systems: fileSystems,
  client_keys: keys = [],
}: RebuildReply): string {
  const lines = hosts.flatMap(({ host, osds, left }) => [
    `${host}: read cluster maps from ${osds.length === 0 ? "no OSD" : osds.map((osd) => `osd.${osd}`).join(", ")}`,
    ...left.map((why) => `${host}: skipped ${why}`),
  ]);
  const known = fileSystems.length === 0 ? [] : [`Recovered file systems: ${fileSystems.join(", ")}.`];
  if (keys.length > 0)
    known.push(
      `These Ceph users have their keys from the backup again: ${keys.join(", ")}. Revoke any key that you have revoked since.`,
    );
  const heading = monitor === "" ? "The monitors have the backup." : `Rebuilt the monitor ${monitor}.`;
  return `${[heading, ...lines, ...known].join("\n")}\n`;
}

function planText({ survivor, refused, members, steps }: RecoveryPlan): string {
  const rows = members.map(({ name, voter, monitor, presence, last }) => [
    name,
    voter ? "yes" : "no",
    monitor ? "yes" : "no",
    presence,
    last === null ? "not known" : `${last.generation}.${last.revision}`,
  ]);
  const known = borderedTable(["MEMBER", "VOTER", "MONITOR", "PRESENCE", "LAST DECISION"], rows);
  if (refused !== null) return `${known}Refused: ${refused}.\n`;
  return `${known}${[`On ${survivor}:`, ...steps.map((step) => `  - ${step}`)].join("\n")}\n`;
}

function replyText({ survivor, ceph }: RecoveryReply): string {
  const monitors = ceph ? "Ceph's monitors answer." : "Ceph's monitors do not answer yet.";
  return `${survivor} is now the only voter. ${monitors}\nBring the other members back. If a lost host still has its data disks, reinstall it without erasing them, admit it, and run: microceph cluster take-back NODE\nRemove only the permanently lost members, with: microceph cluster remove NODE --dead\n`;
}
