import { Search } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { datedDecisions } from "#features/monitoring/explain/dated-decisions.ts";
import { Activity } from "../account/activity.tsx";
import { call } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { Field } from "../kit/form.tsx";
import { Badge, Card, Details, Empty, Facts, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { localTime } from "../model/words.ts";
import { FailedJobs } from "./job-details.tsx";

const states = {
  open: ["In progress", "info"],
  done: ["Done", "ok"],
  abandoned: ["Abandoned", "neutral"],
} as const;

export function History(): VNode {
  return (
    <View
      title="History"
      lead="What has failed, what people have changed, and what the cluster has decided by itself."
    >
      <FailedJobs />
      <Activity />
      <Decisions />
    </View>
  );
}

function Decisions(): VNode {
  const decisions = useAnswer(() => call("history", { limit: 200 }), 5);
  const plan = useAnswer(() => call("plan", {}), 15);
  const [word, setWord] = useState("");
  return (
    <Card title="Decisions of the cluster">
      <p class="quiet">
        The cluster decides by itself where its services run, and moves them when a node fails.
      </p>
      <Details>
        <Field
          type="search"
          name="search"
          label="Search the last 200 decisions"
          optional
          onInput={(text) => setWord(text.toLowerCase())}
        />
        <Shown answer={decisions}>
          {(all) => (
            <Table
              label="Decisions of the cluster"
              rows={datedDecisions(all)
                .filter(({ reason }) => reason.toLowerCase().includes(word))
                .reverse()}
              keyOf={({ id }) => id}
              columns={[
                { title: "Decision", cell: ({ reason }) => reason },
                {
                  title: "Time",
                  class: "number",
                  cell: ({ at, holder }) => (
                    <>
                      {localTime(at)} <small>decided by {holder}</small>
                    </>
                  ),
                },
                {
                  title: "State",
                  cell: ({ state }) => <Badge tone={states[state][1]}>{states[state][0]}</Badge>,
                },
              ]}
              empty={
                <Empty icon={Search} title="No decision matches">
                  Try the name of a node or of a service.
                </Empty>
              }
            />
          )}
        </Shown>
        <h3>What the cluster plans</h3>
        <Shown answer={plan}>
          {({ planned }) => (
            <Facts rows={planned.map(({ subject, reasons }) => [subject, reasons.join("; ")])} />
          )}
        </Shown>
      </Details>
    </Card>
  );
}
