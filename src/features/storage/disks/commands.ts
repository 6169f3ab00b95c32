import { type CliCommand, command } from "#cli/command.ts";
import type { Table } from "#cli/render/table.ts";
import { warningLines } from "#cli/render/words.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { changeClass, consentOption, dryRunOption } from "#features/storage/pools/class-command.ts";
import { deviceClasses } from "#features/storage/pools/storage-values.ts";
import { addCommand } from "./adding/add-command.ts";
import type { AdoptedDisk } from "./contract.ts";
import { diskList, diskListText } from "./disk-lists.ts";
import { growCommand } from "./growing/grow-command.ts";
import { osdClient } from "./osd-client.ts";
import { osdNumber } from "./osd-number.ts";
import { removeCommands } from "./removing/remove-command.ts";

const adoptCommand = command(
  "disk adopt",
  "Start this cluster's existing OSDs from disks attached to this node, without erasing anything",
)
  .option("--dry-run", "list the OSDs found, without starting them")
  .option(
    "--without-monitors",
    "adopt the OSDs without checking them with Ceph's monitors, for example after a restore; they start when monitors answer",
  )
  .option("--target <node>", "node whose disks are scanned (default: this node)")
  .run(async (session, { dryRun, withoutMonitors }) => {
    const job = await session.client.adoptDisks({ dry_run: dryRun, without_monitors: withoutMonitors });
    const { report, warnings = [] } = (await session.finish(job)).result ?? {};
    if (!Array.isArray(report)) throw new MicrocephError("INTERNAL", "the daemon returned no disk report");
    await (report.length === 0 ? session.print : session.printDetails)({ report }, (clean) =>
      reportTable(clean.report),
    );
    if (warnings.length > 0) session.tell(warnings, warningLines);
  });

function reportTable(report: readonly AdoptedDisk[]): Table {
  return {
    header: ["OSD", "PATH", "STATUS"],
    rows: report.map(({ osd, path, report: status }) => [`${osd}`, path, status]),
  };
}

const osdCommand = (
  action: string,
  call: "restartOsd" | "stopOsd" | "startOsd" | "rotateOsdKey",
  text: string,
) =>
  command(`disk ${action}`, text)
    .argument("<osd>", "the OSD, as osd.N or N; it can be on any node", osdNumber)
    .option("--target <node>", "node that hosts the OSD (default: detected automatically)")
    .run(async (session, osd, options) => {
      const client = await osdClient(session, osd, options.target);
      const { result } = await session.finish(await client[call]({ osdid: osd }), client);
      const { warning } = result ?? {};
      if (warning !== undefined) session.tell(warning, (text) => `Warning: ${text}\n`);
      await session.print({ osd, action }, () => "");
    });

export const commands: CliCommand[] = [
  command("disk", "Add, list, replace and remove disks (OSDs)"),

  addCommand,
  adoptCommand,
  ...removeCommands,
  growCommand,

  command("disk set-class", "Correct the device class of OSDs, after showing how much data moves")
    .argument("<osd...>", "the OSDs, as osd.N or N; they can be on any nodes")
    .requiredOption("--class <class>", "device class", deviceClasses)
    .option(...dryRunOption)
    .option(...consentOption)
    .run((session, osds, options) => {
      const request = { osds: osds.map(osdNumber), class: options.class, consent: options.yes };
      return changeClass(session, options.dryRun, {
        plan: () => session.client.planDiskClass(request),
        start: () => session.client.setDiskClass(request),
      });
    }),

  // Where it is not supported it fails with the reason, as in MicroCeph.
  command("disk encryption-support", "Check whether a node can encrypt disks")
    .option("--target <node>", "node to check (default: this node)")
    .run(async ({ client, format, print }) => {
      const support = await client.encryptionSupport();
      if (support.supported || format !== "table") {
        await print(support, () => "supported\n");
      }
      if (support.supported) return;
      throw new MicrocephError(
        "ENCRYPTION_UNSUPPORTED",
        `Encryption is not supported on this node: ${support.reason_unsupported}`,
      );
    }),

  command(
    "disk list",
    "List the OSDs, the available disks and partitions, and the unavailable disks with the reason for each",
  )
    .option("--json", "same as --format json")
    .option("--host-only", "do not list the disks of other nodes")
    .option("--target <node>", "node whose available disks are listed first (default: this node)")
    .run(async ({ client, print, printLine }, options) => {
      const [configured, inventory] = await Promise.all([client.disks(), client.diskInventory()]);
      const list = diskList(configured, inventory, options.hostOnly ?? false);
      if (options.json) printLine(list);
      else await print(list, diskListText);
    }),

  osdCommand("restart", "restartOsd", "Restart one OSD and wait until it is up"),
  osdCommand("stop", "stopOsd", "Stop an OSD; it stays stopped until you start it, even after a reboot"),
  osdCommand("start", "startOsd", "Start a stopped OSD and wait until it is up"),
  osdCommand("rotate-key", "rotateOsdKey", "Rotate the encryption key of an OSD without stopping it"),
];
