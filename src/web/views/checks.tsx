import type { VNode } from "preact";
import { changed } from "#api/contract/outcome.ts";
import { spaceSentence } from "#features/monitoring/advise/advice-text.ts";
import { reportNotice } from "#features/monitoring/doctor/report-notice.ts";
import { besidesIncidents } from "#features/monitoring/incidents/incident-text.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { call } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { ActionButton } from "../kit/button.tsx";
import { Copy } from "../kit/copy.tsx";
import { download } from "../kit/download.ts";
import { Shown } from "../kit/feedback.tsx";
import { Card, Details, Lines, Notice, Prose, View } from "../kit/layout.tsx";
import { cephTerms } from "../model/words.ts";
import { Advice } from "./remedy-button.tsx";

export function Checks(): VNode {
  return (
    <View title="Checks" lead="Detailed checks of all nodes, their disks and the network between them.">
      <Findings />
      <Recommendations />
      <Card title="Report a problem">
        <p class="quiet">{reportNotice}</p>
        <div class="row">
          <ActionButton
            label="Save a problem report"
            run={async () => {
              download("microceph-report.txt", "text/plain", (await call("problemReport", {})).text);
              return changed("Saved the report.");
            }}
          />
        </div>
      </Card>
    </View>
  );
}

function Findings(): VNode {
  const examination = useAnswer(() => call("examine", {}), 60);
  return (
    <Card title="Findings">
      <Shown answer={examination}>
        {({ examined, silent, findings, incidents }) => (
          <>
            <p class="quiet">
              The cluster has checked {listed(examined.toSorted())}
              {findings.length + incidents.length + silent.length === 0 ? " and found nothing wrong." : "."}{" "}
              {incidents.length > 0 && "The overview shows the current problems."}
            </p>
            {silent.length > 0 && <Notice tone="error">{listed(silent)} did not answer.</Notice>}
            {besidesIncidents(findings, incidents).map(({ severity, text, remedy, plain }) => (
              <Notice key={text} tone={severity}>
                <Prose text={plain?.title ?? [text, remedy ?? []].flat().join("; ")} />
                {plain?.advice && <Advice advice={plain.advice} />}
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
            <Lines lines={recommendations.map(({ text }) => text)} />
            {recommendations.length > 0 && <small>{cephTerms}</small>}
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
