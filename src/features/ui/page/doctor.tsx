import type { VNode } from "preact";
import { sentence } from "../sentences.ts";
import { call } from "./api.ts";
import { useAnswer } from "./hooks.ts";
import { Section, Shown } from "./parts.tsx";

export function Doctor(): VNode {
  const examination = useAnswer(() => call("examine", {}), 60);
  return (
    <Section title="Findings">
      <Shown answer={examination}>
        {({ examined, silent, findings }) => (
          <ul class="lines">
            <li class="quiet">
              Examined {examined.join(", ")}
              {findings.length === 0 ? ", and found nothing wrong." : "."}
            </li>
            {silent.length > 0 && <li class="error">No answer from {silent.join(", ")}.</li>}
            {findings.map(({ severity, text, remedy }) => (
              <li key={text}>
                <div>
                  <b class={severity}>{severity}</b> {sentence(text)}
                </div>
                {remedy !== null && <small>What helps: {remedy}</small>}
              </li>
            ))}
          </ul>
        )}
      </Shown>
    </Section>
  );
}
