import type { VNode } from "preact";
import type { NodeLoad } from "#features/monitoring/trends/contract.ts";
import { counted } from "#ids/counted.ts";
import { call } from "../api.ts";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { Card, Meter } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { rowsOfMembers } from "../members.ts";
import { size } from "../model/words.ts";

type Row = Partial<NodeLoad> & { readonly node: string };

export function NodeLoads(): VNode {
  const { members } = useStatus();
  const answer = useAnswer(() => rowsOfMembers(members, async (id) => [await call("nodeLoad", {}, id)]), 5);
  return (
    <Card title="Processor and memory">
      <Shown answer={answer}>
        {({ rows, silent }) => (
          <Table<Row>
            label="Processor and memory"
            rows={[...rows, ...silent.map((node) => ({ node }))].sort((a, b) =>
              a.node.localeCompare(b.node, "en", { numeric: true }),
            )}
            keyOf={({ node }) => node}
            columns={[
              { title: "Node", cell: ({ node }) => <b>{node}</b> },
              { title: "Processor", cell: processorCell },
              { title: "Memory", cell: memoryCell },
              {
                title: "Busiest programs",
                cell: ({ busiest }) =>
                  busiest === undefined
                    ? "Unknown"
                    : busiest.map(({ program, cpuPercent }) => `${program} ${cpuPercent} %`).join(", ") ||
                      "None",
              },
            ]}
          />
        )}
      </Shown>
    </Card>
  );
}

function processorCell({ node, cpuPercent = null, cores = 0 }: Row): VNode | string {
  if (cpuPercent === null) return "Unknown";
  return (
    <>
      {cpuPercent} % <span class="quiet">of {counted(cores, "core")}</span>
      <Meter label={`Processor use of ${node}`} used={cpuPercent} size={100} />
    </>
  );
}

function memoryCell({ node, usedMemoryBytes: used, memoryBytes: total }: Row): VNode | string {
  if (used === undefined || total === undefined) return "Unknown";
  return (
    <>
      {size(used)} <span class="quiet">of {size(total)}</span>
      <Meter label={`Memory use of ${node}`} used={used} size={total} />
    </>
  );
}
