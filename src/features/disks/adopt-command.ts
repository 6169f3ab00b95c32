import { command } from "../../cli/command.ts";
import type { Table } from "../../cli/render/table.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { AdoptedDisk } from "./contract.ts";

export const adoptCommand = command(
  "disk adopt",
  "Let OSDs of this cluster run again that lie on disks of this node; nothing is wiped",
)
  .option("--dry-run", "only say what is found")
  .option("--without-monitors", "believe the disks: no monitor can be asked, as after a restore")
  .option("--target <node>", "node whose disks are looked at (this one)")
  .run(async (session, { dryRun, withoutMonitors }) => {
    const job = await session.client.adoptDisks({ dry_run: dryRun, without_monitors: withoutMonitors });
    const { report } = ((await session.finish(job)).result ?? {}) as { readonly report?: AdoptedDisk[] };
    if (!Array.isArray(report))
      throw new MicrocephError("INTERNAL", "the daemon reports nothing of the disks");
    await session.print({ report }, (clean) => reportTable(clean.report));
    const failed = report.filter((line) => line.report === "Failure");
    if (failed.length === 0) return;
    throw new MicrocephError("PROGRAM_FAILED", failed.map(({ error }) => error).join("; "), {
      data: { failed },
    });
  });

function reportTable(report: readonly AdoptedDisk[]): string | Table {
  if (report.length === 0) {
    return "No disk of this node holds an OSD of this cluster that does not run here.\n";
  }
  return {
    header: ["OSD", "PATH", "STATUS"],
    rows: report.map(({ osd, path, report: status }) => [`${osd}`, path, status]),
  };
}
