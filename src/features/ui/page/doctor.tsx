import type { VNode } from "preact";
import { besidesIncidents } from "../../incidents/incident-text.ts";
import { sentence } from "../../incidents/words.ts";
import { call } from "./api.ts";
import { useAnswer } from "./hooks.ts";
import { Section, Shown } from "./parts.tsx";

export function Doctor(): VNode {
  const examination = useAnswer(() => call("examine", {}), 60);
  return (
    <Section title="Findings">
      <Shown answer={examination}>
        {({ examined, silent, findings, incidents = [] }) => (
          <ul class="lines">
            <li class="quiet">
              Examined {examined.join(", ")}
              {findings.length + incidents.length === 0 ? ", and found nothing wrong." : "."}
            </li>
            {incidents.length > 0 && <li class="quiet">The incidents are shown at the top of the page.</li>}
            {silent.length > 0 && <li class="error">No answer from {silent.join(", ")}.</li>}
            {besidesIncidents(findings, incidents).map(({ severity, text, remedy }) => (
              <li key={text}>
                <div>
                  <b class={severity}>{severity}</b> {sentence(text)}
                </div>
                {remedy !== null && <small>What to do: {remedy}</small>}
              </li>
            ))}
          </ul>
        )}
      </Shown>
    </Section>
  );
}
