import type { VNode } from "preact";
import { refusalSentence } from "../../features/admin/page-server/sentences.ts";
import { spaceSentence } from "../../features/monitoring/advise/advice-text.ts";
import { besidesIncidents } from "../../features/monitoring/incidents/incident-text.ts";
import { listed } from "../../features/storage/capacity/words.ts";
import { call } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { Copy } from "../kit/copy.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Card, Details, Lines, Notice, Prose, View } from "../kit/layout.tsx";
import { plainWords } from "../model/words.ts";

export function Checks(): VNode {
  return (
    <View title="Checks" lead="Detailed checks of all nodes, their disks and the network between them.">
      <Findings />
      <Recommendations />
    </View>
  );
}

function Findings(): VNode {
  const examination = useAnswer(() => call("examine", {}), 60);
  return (
    <Card title="Findings">
      <Shown answer={examination}>
        {({ examined, silent, findings, incidents = [] }) => (
          <>
            <p class="quiet">
              The cluster has checked {listed(examined.toSorted())}
              {findings.length + incidents.length + silent.length === 0 ? " and found nothing wrong." : "."}{" "}
              {incidents.length > 0 && "The overview shows the current problems."}
            </p>
            {silent.length > 0 && <Notice tone="error">{listed(silent)} did not answer.</Notice>}
            {besidesIncidents(findings, incidents).map(({ severity, text, remedy }) => (
              <Notice key={text} tone={severity}>
                <Prose text={plainWords([text, remedy ?? []].flat().map(refusalSentence).join(" "))} />
              </Notice>
            ))}
          </>
        )}
      </Shown>
    </Card>
  );
}

function Recommendations(): VNode {
  const advice = useAnswer(() => call("advice", {}), 15);
  return (
    <Card title="Recommendations">
      <Shown answer={advice}>
        {({ space, recommendations }) => (
          <>
            {recommendations.length === 0 && (
              <p class="quiet">There is nothing to recommend for these disks.</p>
            )}
            <Lines lines={recommendations.map(({ text }) => plainWords(text))} />
            <Details>
              <Lines lines={space.map(spaceSentence)} />
              {recommendations
                .flatMap(({ commands }) => commands)
                .map((command) => (
                  <Copy key={command} block label="the command" text={command} />
                ))}
            </Details>
          </>
        )}
      </Shown>
    </Card>
  );
}
