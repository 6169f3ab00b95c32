import { command } from "../../../cli/command.ts";
import type { Table } from "../../../cli/render/table.ts";
import { warningLines } from "../../../cli/render/words.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { AdoptedDisk } from "./contract.ts";

export const adoptCommand = command(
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
    await session.print({ report }, (clean) => reportTable(clean.report));
    if (warnings.length > 0) session.tell(warnings, warningLines);
    const failed = report.filter((line) => line.report === "Failure");
    if (failed.length === 0) return;
    throw new MicrocephError("PROGRAM_FAILED", failed.map(({ error }) => error).join("; "), {
      data: { failed },
    });
  });

function reportTable(report: readonly AdoptedDisk[]): string | Table {
  if (report.length === 0) {
    return "No disk on this node holds an OSD of this cluster that needs to be adopted.\n";
  }
  return {
    header: ["OSD", "PATH", "STATUS"],
    rows: report.map(({ osd, path, report: status }) => [`${osd}`, path, status]),
  };
}
