import type { Paint, Style } from "#cli/render/paint.ts";
import { shownLogLines } from "#health/log-quote.ts";
import type { Incident } from "./contract.ts";
import { incidentSentences } from "./incident-text.ts";

const styles: Readonly<Record<Incident["severity"], Style>> = {
  error: "red",
  warning: "yellow",
  info: "dim",
};
const indent = " ".repeat(9);

/** Incidents as `status`, `doctor` and `plan` print them; empty if there is none. */
export function incidentLines(incidents: readonly Incident[], paint: Paint): string {
  return incidents
    .map((incident) => {
      const { severity, title, code, action } = incident;
      const lines = [
        `${paint(styles[severity], severity.padEnd(7))}  ${paint("bold", title)}  ${paint("dim", code)}`,
        ...incidentSentences(incident)
          .toSpliced(incident.evidence.length, 0, ...shownLogLines(incident))
          .map((text) => `${indent}${text}`),
        `${indent}→ ${action.text}`,
        ...(action.command === null ? [] : [`${indent}  ${paint("bold", action.command)}`]),
      ];
      return `${lines.join("\n")}\n`;
    })
    .join("\n");
}
