import type { ApiClient } from "../../api/client.ts";
import type { Job } from "../../api/contract/jobs.ts";
import { notInitialized } from "../../api/not-initialized.ts";
import { command } from "../../cli/command.ts";
import { line } from "../../cli/render/words.ts";
import type { Session } from "../../cli/session.ts";
import { isErrorCode } from "../../errors/codes.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { DiskReport } from "./contract.ts";
import { diskReportTable, dryRunData, dryRunText } from "./disk-lists.ts";
import { checkDiskRequest, type DiskRequest } from "./disk-request.ts";

const matchHelp = `
Expressions: and(…) or(…) not(x) in(@v, a, b…) re('pattern', @v) eq ne gt ge lt le
Variables:   @type @vendor @model @size @devnode @host
For example: --osd-match "and(eq(@type,'sata'),ge(@size,4TB))" --db-match "eq(@type,'nvme')" --db-size 60GiB`;

export const addCommand = command(
  "disk add",
  "Make OSDs: of block devices, or of COUNT files of SIZE for trying out",
)
  .argument("[spec...]", "paths of block devices, or loop,SIZE,COUNT with SIZE in M, G or T (loop,4G,3)")
  .option("--all-available", "every disk that is available")
  .option("--wipe", "erase what is on the devices")
  .option("--encrypt", "encrypt the OSDs")
  .option("--wal-device <path>", "device for the write-ahead log of the one OSD")
  .option("--wal-wipe", "erase what is on it, or on the disks that --wal-match finds")
  .option("--wal-encrypt", "encrypt the write-ahead log")
  .option("--db-device <path>", "device for the database of the one OSD")
  .option("--db-wipe", "erase what is on it, or on the disks that --db-match finds")
  .option("--db-encrypt", "encrypt the database")
  .option("--osd-match <expression>", "every disk that matches and is no OSD yet")
  .option("--wal-match <expression>", "disks on which partitions for write-ahead logs are made")
  .option("--wal-size <size>", "size of each (4GiB)")
  .option("--db-match <expression>", "disks on which partitions for databases are made")
  .option("--db-size <size>", "size of each (60GiB)")
  .option("--dry-run", "only show what --osd-match would make")
  .option("--json", "the dry run as MicroCeph's JSON")
  .option("--target <node>", "node whose disks they are (this one), or all")
  .with((to) => to.addHelpText("after", matchHelp))
  .list(async (session, specs, options) => {
    if (options.json && !options.dryRun) throw new MicrocephError("USAGE", "--json requires --dry-run");
    const request = {
      path: specs,
      all_available: options.allAvailable,
      wipe: options.wipe ?? false,
      encrypt: options.encrypt,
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
    };
    checkDiskRequest(request);
    const report =
      options.target === "all"
        ? await addOnAll(session, request)
        : reportOf(await session.finish(await session.client.addDisks(request)));
    if (options.json) return session.printLine(dryRunData(report));
    if (session.format !== "json" && session.format !== "yaml") {
      for (const warning of report.warnings ?? []) session.tell(`Warning: ${warning}`, line);
    }
    if (options.dryRun) return session.print(report, dryRunText, dryRunData);
    await session.print(report, diskReportTable);
    if (report.report.length === 0) session.tell("Nothing to do: no disk is left that fits.", line);
    const failed = report.report.filter((line) => line.report === "Failure");
    if (failed.length > 0) throw failure(failed, report.report.length);
  });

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
        const code = isMicrocephError(error) ? ` [${error.code}]` : "";
        return { report: [{ path: name, report: "Failure", error: `${messageOf(error)}${code}` }] };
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
function reportOf(job: Job): DiskReport {
  const result = job.result as Partial<DiskReport> | null;
  if (!Array.isArray(result?.report))
    throw new MicrocephError("INTERNAL", "the daemon reports nothing of the disks");
  const { report, dryRun, warnings } = result;
  return { report, ...(dryRun ? { dryRun } : {}), ...(warnings ? { warnings } : {}) };
}

/** When all failed for one reason, its code and so its exit code and remedy: each error ends with its code. */
function failure(failed: DiskReport["report"], all: number): MicrocephError {
  const codes = new Set(failed.map((line) => / \[([A-Z_]+)\]$/.exec(line.error)?.[1]));
  const [only] = codes;
  const shared = codes.size === 1 && isErrorCode(only) ? only : undefined;
  const texts = failed.map((line) => {
    const text = shared === undefined ? line.error : line.error.slice(0, -` [${shared}]`.length);
    // Most messages name the disk themselves.
    return text.includes(line.path) ? text : `${line.path}: ${text}`;
  });
  const message =
    failed.length === 1 ? `${texts[0]}` : `${failed.length} of ${all} disks failed: ${texts.join("; ")}`;
  return new MicrocephError(shared ?? "PROGRAM_FAILED", message, { data: { failed } });
}
