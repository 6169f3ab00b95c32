import type { VNode } from "preact";
import { spaceSentence } from "../../advise/advice-text.ts";
import { call } from "./api.ts";
import { useAnswer } from "./hooks.ts";
import { Section, Shown } from "./parts.tsx";

export function Advice(): VNode {
  const advice = useAnswer(() => call("advice", {}), 15);
  return (
    <Section title="Recommendation">
      <Shown answer={advice}>
        {({ space, recommendations }) => (
          <ul class="lines">
            {space.map((one) => (
              <li key={one.class}>{spaceSentence(one)}</li>
            ))}
            {recommendations.map(({ text, commands }) => (
              <li key={text}>
                <p>{text}</p>
                {commands.map((command) => (
                  <p key={command}>
                    <code>{command}</code>
                  </p>
                ))}
              </li>
            ))}
          </ul>
        )}
      </Shown>
    </Section>
  );
}
