import type { VNode } from "preact";
import type { Outlook } from "#api/contract/outlook.ts";
import type { Refusal as PlanRefusal } from "#api/contract/shape.ts";
import { Refusal } from "../api.ts";
import { Details, Facts, Lines, Notice, Prose } from "../kit/layout.tsx";
import { RefusalText } from "../kit/refusal-text.tsx";
import { predictionOf } from "../model/outlook.ts";
import { cephTerms, labelled, size } from "../model/words.ts";

interface PlanProps {
  /** When the prediction applies, such as "Afterwards". */
  readonly when: string;
  readonly outlook?: Outlook | undefined;
  /** True if the failure of one node can stop the cluster, although the data would survive it. */
  readonly dependsOnOneNode?: boolean;
  readonly warnings?: readonly string[];
  readonly steps?: readonly string[];
  readonly refused?: PlanRefusal;
  /** What to do if the cluster needs the disks. The daemon's own message lists pools and command-line options. */
  readonly ifNeeded?: string;
}

/** The result of a dry run: the placement model's prediction, or why the action would be refused. */
export function Plan({
  when,
  outlook,
  dependsOnOneNode,
  warnings = [],
  steps = [],
  refused,
  ifNeeded,
}: PlanProps): VNode {
  const prediction = outlook && predictionOf(outlook, dependsOnOneNode);
  const advice = refused?.code === "OSD_NEEDED" ? ifNeeded : undefined;
  return (
    <>
      {refused && (
        <Notice tone="error">
          {advice ?? <RefusalText refusal={Refusal.reported(refused)} label="Not possible" />}
        </Notice>
      )}
      {!refused && prediction && (
        <Notice tone={prediction.tone}>
          <b>{when}:</b> {prediction.text}{" "}
          {outlook.moved_bytes > 0 && `The cluster copies ${size(outlook.moved_bytes)}.`}
        </Notice>
      )}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          <Prose text={labelled("Note", warning)} />
        </Notice>
      ))}
      {outlook && (warnings.length > 0 || (refused && !advice)) && <small>{cephTerms}</small>}
      {(prediction || steps.length > 0 || advice) && (
        <Details>
          {refused && advice && <RefusalText refusal={Refusal.reported(refused)} label="Not possible" />}
          {steps.length > 0 && <Lines lines={steps} />}
          <Facts
            rows={(outlook?.pools ?? []).map((pool) => [
              pool.pool,
              predictionOf({ pools: [pool] }, dependsOnOneNode)?.text,
            ])}
          />
        </Details>
      )}
    </>
  );
}
