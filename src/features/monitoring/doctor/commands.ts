import { writeFile } from "node:fs/promises";
import { type CliCommand, command } from "#cli/command.ts";
import type { Paint, Style } from "#cli/render/paint.ts";
import { counted, line } from "#cli/render/words.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { labelled } from "#features/cluster/mesh/status-text.ts";
import { incidentLines } from "#features/monitoring/incidents/incident-lines.ts";
import { besidesIncidents } from "#features/monitoring/incidents/incident-text.ts";
import { headroomRows } from "#features/storage/capacity/headroom-text.ts";
import type { Severity } from "#health/condition.ts";
import type { Examination } from "./contract.ts";
import { reportNotice } from "./report-notice.ts";

const styles: Readonly<Record<Severity, Style>> = { error: "red", warning: "yellow", info: "dim" };

export const commands: CliCommand[] = [
  command("doctor", "Check all members and their network for problems, and suggest fixes")
    .option(
      "--report <file>",
      "instead, save the versions, incidents, history and recent logs of all members for a bug report",
    )
    .run(async ({ client, paint, print }, { report: file }) => {
      if (file === undefined) return print(client.examine(), (report) => reportText(report, paint));
      await saveReport(file, (await client.problemReport()).text);
      await print({ file }, (saved) => line(`Saved ${saved.file}. ${reportNotice}`));
    }),
];

async function saveReport(file: string, text: string): Promise<void> {
  await writeFile(file, text, { flag: "wx", mode: 0o600 }).catch((error: NodeJS.ErrnoException) => {
    const reason = error.code === "EEXIST" ? "it already exists" : error.message;
    throw new MicrocephError("USAGE", `cannot save the report as ${file}: ${reason}`, {
      hint: "Choose another file.",
    });
  });
}

function reportText({ examined, silent, findings, headroom, incidents }: Examination, paint: Paint): string {
  const absent = silent.length === 0 ? "" : `; no answer from ${silent.join(", ")}`;
  const found = besidesIncidents(findings, incidents).map(({ severity, text, remedy }) =>
    line(
      `${paint(styles[severity], severity.padEnd(7))}  ${text}${remedy === null ? "" : `\n         → ${remedy}`}`,
    ),
  );
  const heading = `${counted(examined.length, "node")} examined (${examined.join(", ")})${absent}`;
  const promises =
    headroom === undefined ? "" : labelled(headroomRows(headroom, new Date().toISOString()), paint);
  const problems = [incidentLines(incidents, paint), found.join("")].filter((part) => part !== "").join("\n");
  return `${line(heading)}${promises}${problems || "No problems found.\n"}`;
}
