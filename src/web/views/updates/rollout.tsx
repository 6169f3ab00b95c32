import type { VNode } from "preact";
import type { RolloutReport, StepStatus } from "#features/lifecycle/rollouts/contract.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { shownLogLines } from "#health/log-quote.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { DialogButton } from "../../kit/button.tsx";
import { ProgressBar } from "../../kit/feedback.tsx";
import { FormDialog } from "../../kit/form-dialog.tsx";
import { Badge, Card, Details, Notice, Prose } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import {
  actionTitles,
  pauseSentence,
  rolloutHeadline,
  stepStates,
  stepsByNode,
} from "../../model/rollout.ts";
import { labelled, localTime } from "../../model/words.ts";
import { Advice } from "../remedy-button.tsx";

const causes: Readonly<Record<RolloutReport["cause"], string>> = {
  owner: "Started",
  window: "Started by the weekly schedule",
  "catch-up": "Started for a node that had missed an update",
};

/** The progress or the result of the newest update or reboot. */
export function Rollout({ rollout }: { readonly rollout: RolloutReport }): VNode {
  const { state, steps, error, cause, startedAt, absent } = rollout;
  const incident = useStatus().incidents.find(({ code }) => code === "ROLLOUT_STOPPED");
  const { text, tone } = rolloutHeadline(rollout);
  const isRunning = state === "running";
  const ended = steps.filter((step) => step.state === "done" || step.state === "skipped").length;
  const table = <NodeProgress steps={steps} isUndo={rollout.isUndo} />;
  return (
    <Card title={isRunning ? "Progress" : "Last update or reboot"} actions={<Cancel steps={steps} />}>
      <div role="status">
        <Notice tone={tone}>
          <b>{text}</b> {!isRunning && pauseSentence(rollout)}
        </Notice>
      </div>
      {incident && error === null && <b>{incident.plain.title}</b>}
      {incident && <Advice advice={incident.plain.advice} />}
      {error !== null && (
        <Details summary="Why it stopped">
          <p>
            <Prose text={labelled("Error", error)} />
          </p>
          {shownLogLines(rollout).map((line) => (
            <p key={line}>{line}</p>
          ))}
        </Details>
      )}
      {isRunning && error === null && (
        <ProgressBar
          step={`${ended} of ${steps.length} steps have finished. The cluster continues if you close this page.`}
          percent={(100 * ended) / steps.length}
        />
      )}
      {absent.length > 0 && (
        <p>
          The update left out {listed(absent)}, because an offline node cannot be updated. After a successful
          update, such a node gets the new version when it returns.
        </p>
      )}
      {isRunning || incident ? table : <Details summary="Steps">{table}</Details>}
      <small>
        {causes[cause]}: {localTime(startedAt)}
      </small>
    </Card>
  );
}

function Cancel({ steps }: Pick<RolloutReport, "steps">): VNode | null {
  if (!steps.some((step) => step.state === "waiting")) return null;
  return (
    <DialogButton label="Cancel remaining steps">
      <FormDialog
        title="Cancel the remaining steps"
        submit="Cancel remaining steps"
        onSubmit={(_, report) => change("cancelRollout", {}, { report })}
      >
        <p>
          A step that has begun is completed, and finished steps are not undone. The nodes keep working
          together, even if they then run different versions.
        </p>
      </FormDialog>
    </DialogButton>
  );
}

function NodeProgress({ steps, isUndo }: Pick<RolloutReport, "steps" | "isUndo">): VNode {
  return (
    <Table
      label="Steps of each node"
      rows={stepsByNode(steps)}
      keyOf={({ node }) => node ?? ""}
      columns={[
        { title: "Node", class: "number", cell: ({ node }) => <b>{node ?? "All nodes"}</b> },
        {
          title: "Steps",
          class: "wide",
          cell: (row) => row.steps.map((step) => <Step key={step.action} step={step} isUndo={isUndo} />),
        },
      ]}
    />
  );
}

function Step({
  step: { action, state, detail },
  isUndo,
}: { readonly step: StepStatus } & Pick<RolloutReport, "isUndo">): VNode {
  const [label, tone] = stepStates[state];
  return (
    <div class="rollout-step">
      <span>{isUndo && action === "install" ? "Install the previous version" : actionTitles[action]}</span>
      <Badge tone={tone}>{label}</Badge>
      {(state === "running" || (action === "system-updates" && state !== "failed")) && detail !== "" && (
        <small>
          <Prose text={detail} />
        </small>
      )}
    </div>
  );
}
