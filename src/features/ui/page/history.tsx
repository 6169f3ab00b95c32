import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "./api.ts";
import { useAnswer } from "./hooks.ts";
import { Lines, Section, Shown } from "./parts.tsx";

export function History(): VNode {
  const decisions = useAnswer(() => call("history", { limit: 200 }), 5);
  const plan = useAnswer(() => call("plan", {}), 5);
  const [word, setWord] = useState("");
  return (
    <>
      <Section title="Decisions">
        <label>
          Search the last 200 decisions
          <input
            type="search"
            placeholder="monitor"
            onInput={({ currentTarget }) => setWord(currentTarget.value.toLowerCase())}
          />
        </label>
        <Shown answer={decisions}>
          {(all) => (
            <ul class="lines">
              {all
                .filter(({ reason }) => reason.toLowerCase().includes(word))
                .reverse()
                .map(({ id, reason, holder, state, openedAt }) => (
                  <li key={id}>
                    <div>{reason}</div>
                    <small>{`${new Date(openedAt).toLocaleString()} · decided by ${holder} · ${state}`}</small>
                  </li>
                ))}
            </ul>
          )}
        </Shown>
      </Section>
      <Section title="Plan">
        <Shown answer={plan}>
          {({ planned }) => (
            <Lines
              lines={planned.flatMap(({ subject, reasons }) => reasons.map((one) => `${subject}: ${one}`))}
            />
          )}
        </Shown>
      </Section>
    </>
  );
}
