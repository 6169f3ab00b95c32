import { WifiOff } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import type { Verdict } from "#features/admin/page-server/sentences.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { shownLogLines } from "#health/log-quote.ts";
import { counted } from "#ids/counted.ts";
import { Copy } from "../kit/copy.tsx";
import { Icon, toneIcons } from "../kit/icon.tsx";
import { Details, Lines, Notice, Prose } from "../kit/layout.tsx";
import { linkTo } from "../router.ts";
import { Advice } from "./remedy-button.tsx";

interface HealthProps {
  readonly verdict: Verdict;
  readonly children?: ComponentChildren;
}

/** The top of the overview: every incident with its buttons, or else the cluster's state in one sentence. */
export function Health({ verdict: { tone, sentence, more, incidents = [] }, children }: HealthProps): VNode {
  return (
    <section class="stack" aria-label="Health">
      {incidents.length === 0 && (
        <div class={`card health ${tone}`}>
          <span class="emblem">
            <Icon of={tone === "unknown" ? WifiOff : toneIcons[tone]} />
          </span>
          <div>
            <h2>{sentence}</h2>
            {more.map((line) => (
              <p key={line} class="quiet">
                <Prose text={line} />
              </p>
            ))}
            {children}
          </div>
        </div>
      )}
      {incidents[0]?.summary && <h2>{incidents[0].summary}</h2>}
      {incidents.map((incident, at) => (
        <IncidentCard key={incident.id} incident={incident} above={incidents.slice(0, at)} />
      ))}
    </section>
  );
}

interface IncidentCardProps {
  readonly incident: Incident;
  readonly above: readonly Incident[];
}

function IncidentCard({ incident, above }: IncidentCardProps): VNode {
  const { severity, title, evidence, symptoms, action } = incident;
  const { title: headline, data, effects: others, advice, fallback } = incident.plain;
  // The state of the data is the same for all incidents, so it is not repeated.
  const dataText = above.some((one) => one.plain.data === data) ? null : data;
  const effects = [dataText ?? [], others].flat().join(" ");
  const details = [...(headline === title ? [] : [title]), ...evidence, ...shownLogLines(incident)];
  return (
    <article class={`card health incident ${severity}`} aria-label={headline}>
      <span class="emblem">
        <Icon of={toneIcons[severity]} />
      </span>
      <div>
        <h2>
          <Prose text={headline} />
        </h2>
        {effects && (
          <p class="quiet">
            <Prose text={effects} />
          </p>
        )}
        <Advice advice={advice} />
        {fallback && (
          <Details summary="If that does not help">
            <Advice advice={fallback} />
          </Details>
        )}
        <Details>
          {details.length > 0 && <Lines lines={details} />}
          <p>
            In a terminal: <Prose text={action.text} />
          </p>
          {action.command !== null && <Copy block label="the terminal command" text={action.command} />}
          <small>{[...new Set([incident.code, ...symptoms])].join(" · ")}</small>
        </Details>
      </div>
    </article>
  );
}

/** Keeps the worst incident in sight on all other views. */
export function HealthBanner({ verdict: { tone, sentence, incidents = [] } }: HealthProps): VNode | null {
  if (tone === "ok" || tone === "unknown") return null;
  return (
    <section aria-label="Health">
      <Notice tone={tone}>
        <b>
          <Prose text={incidents[0] ? incidents[0].plain.title : sentence} />
        </b>{" "}
        {incidents[0]?.summary && `${incidents[0].summary} `}
        {incidents.length > 1 && `The cluster has ${counted(incidents.length - 1, "more problem")}. `}
        {incidents.length > 0 && (
          <a href={linkTo("overview")}>{tone === "info" ? "See details" : "See what to do"}</a>
        )}
      </Notice>
    </section>
  );
}
