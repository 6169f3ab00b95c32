import { History } from "lucide";
import type { VNode } from "preact";
import { outcomeNames } from "#api/contract/outcome.ts";
import type { ActivityRow } from "#features/admin/accounts/contract.ts";
import { withFullStop } from "#health/text.ts";
import { call } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { Badge, Card, Empty, Prose } from "../kit/layout.tsx";
import { outcomeTones } from "../kit/outcome.ts";
import { Table } from "../kit/table.tsx";
import { activityWords } from "../model/activity-words.ts";
import { localTime } from "../model/words.ts";
import { WhyItFailed } from "../views/job-details.tsx";

/** For the entries that lack their exact outcome. */
const coarseKinds = { requested: "unknown", done: "changed", failed: "failed" } as const;

function Result({ outcome, ending, job, node }: ActivityRow): VNode {
  if (outcome === "started") return <Badge tone="info">Started</Badge>;
  const kind = ending?.kind ?? coarseKinds[outcome];
  return (
    <>
      <Badge tone={outcomeTones[kind]}>{outcomeNames[kind]}</Badge>{" "}
      {kind === "failed" && job !== undefined && <WhyItFailed id={job} node={node} />}
    </>
  );
}

/** Who did what on this page. */
export function Activity(): VNode {
  const activity = useAnswer(() => call("activity", { limit: 1200 }), 10);
  return (
    <Card title="What people did">
      <Shown answer={activity}>
        {(entries) => (
          <Table
            label="What people did"
            rows={entries.map((entry, index) => ({ ...entry, ...activityWords(entry), index })).reverse()}
            keyOf={({ index }) => index}
            columns={[
              {
                title: "Action",
                cell: ({ action, subject, node, ending }) => (
                  <>
                    {action} <b>{subject}</b> <small>on {node}</small>
                    {ending?.reason && (
                      <p class="quiet">
                        <Prose text={withFullStop(ending.reason)} />
                      </p>
                    )}
                  </>
                ),
              },
              { title: "Account", cell: ({ account }) => account },
              { title: "Time", class: "number", cell: ({ at }) => localTime(at) },
              { title: "Result", cell: (entry) => <Result {...entry} /> },
            ]}
            empty={
              <Empty icon={History} title="Nothing yet">
                Every sign-in and every change that somebody makes on this page appears here.
              </Empty>
            }
          />
        )}
      </Shown>
    </Card>
  );
}
