import { type CliCommand, command } from "../../../cli/command.ts";
import type { Paint, Style } from "../../../cli/render/paint.ts";
import { counted, line } from "../../../cli/render/words.ts";
import type { Severity } from "../../../health/condition.ts";
import { labelled } from "../../cluster/mesh/status-text.ts";
import { headroomRows } from "../../storage/capacity/headroom-text.ts";
import { incidentLines } from "../incidents/incident-lines.ts";
import { besidesIncidents } from "../incidents/incident-text.ts";
import type { Examination } from "./contract.ts";

const styles: Readonly<Record<Severity, Style>> = { error: "red", warning: "yellow", info: "dim" };

export const commands: CliCommand[] = [
  command("doctor", "Check all members and their network for problems, and suggest fixes").run(
    ({ client, paint, print }) => print(client.examine(), (report) => reportText(report, paint)),
  ),
];

function reportText(
  { examined, silent, findings, headroom, incidents = [] }: Examination,
  paint: Paint,
): string {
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
