import type { VNode } from "preact";
import { call } from "../../api.ts";
import { useAnswer } from "../../hooks.ts";
import { ActionButton } from "../../kit/button.tsx";
import { Card } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";

const partNames = { data: "Disk", db: "Database of disk", wal: "Log of disk" };

export function UnerasedDisks(): VNode | null {
  const { value: inventories = [] } = useAnswer(() => call("diskInventory", {}), 3);
  const disks = inventories.flatMap(({ location, unerased = [] }) =>
    unerased.map((disk) => ({ ...disk, node: location })),
  );
  if (disks.length === 0) return null;
  const title = "Removed disks whose data is still readable";
  return (
    <Card title={title}>
      <Table
        label={title}
        rows={disks}
        keyOf={({ job }) => job}
        columns={[
          {
            title: "Formerly",
            cell: ({ osd, part, path }) => (
              <>
                <b>
                  {partNames[part]} {osd}
                </b>{" "}
                <small>{path}</small>
              </>
            ),
          },
          { title: "Node", cell: ({ node }) => node },
          {
            title: "State",
            cell: ({ reason }) =>
              reason === undefined
                ? "The node is erasing the disk. Keep the disk connected until it is no longer listed here."
                : `The disk was not erased, because ${reason}. Erase or destroy it before you give it away.`,
          },
        ]}
        actions={({ job, node, reason }) =>
          reason !== undefined && (
            <ActionButton
              label="Dismiss"
              run={() => call("cancelJob", { id: job }, node).then(() => "Dismissed the notice.")}
            />
          )
        }
      />
    </Card>
  );
}
