import type { Incident } from "./contract.ts";

/** The sentences below an incident's title, in the order in which every view shows them, without the action. */
export function incidentSentences({ evidence, data, services, automatic }: Incident): string[] {
  return [
    ...evidence,
    ...(data === null ? [] : [data.text]),
    ...services,
    ...(automatic === null ? [] : [automatic]),
  ];
}

/** Everything below an incident's title as plain lines, for a message. It has no lines of logs, which may name files. */
export function incidentBody(incident: Incident): string {
  const { text, command } = incident.action;
  const summary = incident.data === null ? (incident.summary ?? []) : [];
  return [summary, ...incidentSentences(incident), text, ...(command === null ? [] : [`  ${command}`])]
    .flat()
    .join("\n");
}

/** The checks, conditions or findings that no incident explains. */
export function besidesIncidents<Item extends { readonly code: string }>(
  items: readonly Item[],
  incidents: readonly Incident[],
): Item[] {
  return items.filter(
    ({ code }) => !incidents.some((one) => one.symptoms.includes(code) || one.code === code),
  );
}

/** Viewers and alerts may not learn the names of users' files. */
export function withoutNames(incident: Incident): Incident {
  if (!incident.names_files) return incident;
  const action = {
    text: "An administrator sees the affected data and the next step in `microceph status`.",
    command: null,
  };
  const plain = { ...incident.plain, advice: { ...action, buttons: [] } };
  return { ...incident, evidence: [], action, plain };
}
