import type { ApiClient } from "#api/client.ts";
import type { Job } from "#api/contract/jobs.ts";
import { notInitialized } from "#api/not-initialized.ts";
import { command } from "#cli/command.ts";
import { line } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { deviceClasses } from "#features/storage/pools/storage-values.ts";
import type { DiskReport } from "../contract.ts";
import { diskReportTable, dryRunData, dryRunText } from "../disk-lists.ts";
import { failedDisk } from "../failed-disk.ts";
import { announceBenefit } from "./announce-benefit.ts";
import { checkDiskRequest, type DiskRequest } from "./disk-request.ts";
import { outdatedClients, outdatedClientText } from "./outdated-clients.ts";

const matchHelp = `
Expressions: and(…) or(…) not(x) in(@v, a, b…) re('pattern', @v) eq ne gt ge lt le
Variables:   @type @vendor @model @size @devnode @host
For example: --osd-match "and(eq(@type,'sata'),ge(@size,4TB))" --db-match "eq(@type,'nvme')" --db-size 60GiB`;

export const addCommand = command("disk add", "Create OSDs on block devices, or on loop files for testing")
  .argument(
    "[spec...]",
    "block device paths, or loop,SIZE,COUNT with SIZE in M, G or T (for example loop,4G,3)",
  )
  .option("--all-available", "use every available disk, but no partition")
  .option("--wipe", "discard existing data on the devices; it is lost, but is not overwritten")
  .option("--encrypt", "encrypt the OSDs with their WAL and DB (default: if all other OSDs are encrypted)")
  .option("--without-encryption", "do not encrypt the OSDs, although all other OSDs are encrypted")
  .option(
    "--class <class>",
    "device class of the new OSDs (default: hdd or ssd, as detected by Ceph)",
    deviceClasses,
  )
  .option("--wal-device <path>", "device for the write-ahead log (WAL); requires a single OSD")
  .option("--wal-wipe", "discard existing data on the WAL device, or on the disks that --wal-match selects")
  .option("--wal-encrypt", "encrypt the write-ahead log, even if the OSD is not encrypted")
  .option("--db-device <path>", "device for the metadata database (DB); requires a single OSD")
  .option("--db-wipe", "discard existing data on the DB device, or on the disks that --db-match selects")
  .option("--db-encrypt", "encrypt the database, even if the OSD is not encrypted")
  .option("--osd-match <expression>", "use every matching disk that is not an OSD yet")
  .option("--wal-match <expression>", "create the WAL partitions on the matching disks")
  .option("--wal-size <size>", "size of each WAL partition, for example 4GiB")
  .option("--db-match <expression>", "create the DB partitions on the matching disks")
  .option("--db-size <size>", "size of each DB partition, for example 60GiB")
  .option("--dry-run", "show what --osd-match would create, without changing anything")
  .option("--json", "print the dry run in the JSON format of Canonical's MicroCeph")
  .option("--target <node>", 'node that has the disks, or "all" for every member (default: this node)')
  .with((to) => to.addHelpText("after", matchHelp))
  .list(async (session, specs, options) => {
    if (options.json && !options.dryRun) throw new MicrocephError("USAGE", "--json requires --dry-run");
    const request = {
      path: specs,
      all_available: options.allAvailable,
      wipe: options.wipe ?? false,
      encrypt: options.encrypt,
      without_encryption: options.withoutEncryption,
      waldev: options.walDevice,
      walwipe: options.walWipe,
      walencrypt: options.walEncrypt,
      dbdev: options.dbDevice,
      dbwipe: options.dbWipe,
      dbencrypt: options.dbEncrypt,
      osd_match: options.osdMatch,
      wal_match: options.walMatch,
      wal_size: options.walSize,
      db_match: options.dbMatch,
      db_size: options.dbSize,
      dry_run: options.dryRun,
      class: options.class,
    };
    checkDiskRequest(request);
    if (session.format === "table" && !options.dryRun)
      await announceBenefit(session, request, options.target);
    const report =
      options.target === "all"
        ? await addOnAll(session, request)
        : reportOf(await session.finish(await session.client.addDisks(request)));
    if (options.target === "all") session.changes.record("addDisks", request, report);
    if (options.json) return session.printLine(dryRunData(report));
    if (session.format !== "json" && session.format !== "yaml") {
      for (const warning of report.warnings ?? []) session.tell(`Warning: ${warning}`, line);
    }
    if (options.dryRun) return session.print(report, dryRunText, dryRunData);
    await session.printDetails(report, diskReportTable);
    session.conclude();
    if (session.format === "table") await nameOutdatedClients(session);
  });

/** Adding a disk is the last step of adding a machine. */
async function nameOutdatedClients(session: Session): Promise<void> {
  const client = session.client.withoutTarget();
  // Any error: the disk was added, and `status` also names these clients.
  const answers = await Promise.all([client.connectedClients(), client.mesh()]).catch(() => undefined);
  for (const outdated of answers ? outdatedClients(answers[0], answers[1].members.length) : [])
    session.tell(`Warning: ${outdatedClientText(outdated)}`, line);
}

/** On every member at once; one that does not answer fails for itself. */
async function addOnAll(session: Session, request: DiskRequest): Promise<DiskReport> {
  const local = session.client.withoutTarget();
  const names = (await local.mesh()).members.map(({ name }) => name).sort();
  if (names.length === 0) throw notInitialized();
  const reports = await Promise.all(
    names.map(async (name): Promise<DiskReport> => {
      const client: ApiClient = local.withTarget(name);
      try {
        const job = await session.finish(await client.addDisks(request), client, name);
        return prefixed(name, reportOf(job));
      } catch (error) {
        if (isMicrocephError(error, "USAGE")) throw error;
        return { report: [failedDisk(name, error)] };
      }
    }),
  );
  const dryRuns = reports.flatMap(({ dryRun }) => (dryRun ? [dryRun] : []));
  const warnings = reports.flatMap((one) => one.warnings ?? []);
  return {
    report: reports.flatMap(({ report }) => report),
    ...(warnings.length === 0 ? {} : { warnings }),
    ...(dryRuns.length === 0
      ? {}
      : {
          dryRun: {
            devices: dryRuns.flatMap(({ devices }) => devices),
            plan: dryRuns.flatMap(({ plan }) => plan),
          },
        }),
  };
}

function prefixed(name: string, { report, dryRun, warnings }: DiskReport): DiskReport {
  const on = <T extends { readonly path: string }>(one: T): T => ({ ...one, path: `${name}:${one.path}` });
  return {
    report: report.map(on),
    ...(warnings ? { warnings: warnings.map((warning) => `${name}: ${warning}`) } : {}),
    ...(dryRun ? { dryRun: { devices: dryRun.devices.map(on), plan: dryRun.plan.map(on) } } : {}),
  };
}

/** The result of a job of disks; an older or newer daemon may lack it. */
function reportOf({ result }: Job<DiskReport>): DiskReport {
  if (!Array.isArray(result?.report))
    throw new MicrocephError("INTERNAL", "the daemon returned no disk report");
  const { report, dryRun, warnings } = result;
  return { report, ...(dryRun ? { dryRun } : {}), ...(warnings ? { warnings } : {}) };
}
