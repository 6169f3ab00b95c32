import type { VNode } from "preact";
import { call } from "../../api.ts";
import { useAnswer } from "../../hooks.ts";
import { Badge, Card } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import { otherDiskState } from "../../model/disk-state.ts";

/** The health of system disks, backup disks and unused disks. */
export function OtherDisks(): VNode | null {
  const { value: disks = [] } = useAnswer(() => call("otherDiskHealth", {}), 30);
  if (disks.length === 0) return null;
  return (
    <Card title="Health of other disks">
      <Table
        label="Health of other disks"
        rows={disks}
        keyOf={({ member, name }) => `${member} ${name}`}
        columns={[
          { title: "Disk", cell: ({ name }) => <b>{name}</b> },
          { title: "Node", cell: ({ node }) => node },
          {
            title: "Model",
            cell: ({ model, serial }) => (
              <>
                {model} {serial && <small>Serial number {serial}</small>}
              </>
            ),
          },
          {
            title: "Health",
            cell: (disk) => {
              const [text, tone] = otherDiskState(disk);
              return (
                <>
                  <Badge tone={tone}>{text}</Badge> <small>{disk.signs.join(" ")}</small>
                </>
              );
            },
          },
        ]}
      />
    </Card>
  );
}
