import type { VNode } from "preact";
import type { Incident } from "../../incidents/contract.ts";
import { incidentSentences } from "../../incidents/incident-text.ts";

/** The title of the first incident is the headline of the page, so it is not repeated. */
export function Incidents({ incidents }: { readonly incidents: readonly Incident[] }): VNode {
  return (
    <>
      {incidents.map((incident, at) => (
        <article key={incident.id} class="incident">
          {at > 0 && <b class={incident.severity}>{incident.title}</b>}
          <p>{incidentSentences(incident).join(" ")}</p>
          <p>
            <b>What to do:</b>{" "}
            {incident.action.text
              .split("`")
              .map((part, index) => (index % 2 === 0 ? part : <code key={part}>{part}</code>))}{" "}
            {incident.action.command !== null && <code>{incident.action.command}</code>}
          </p>
        </article>
      ))}
    </>
  );
}
