import type { VNode } from "preact";
import type { UnerasedDisk } from "#api/contract/disks.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useAnswer } from "../../hooks.ts";
import { ActionButton } from "../../kit/button.tsx";
import { Card } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";

const partNames = { data: "Disk", db: "Database of disk", wal: "Log of disk" };

function stateText({ osd, reason, fault }: UnerasedDisk): string {
  const keep = "Keep the disk connected until it is no longer listed here.";
  if (reason === undefined) return `The node is erasing the disk. ${keep}`;
  if (fault === "waiting") return `The node is waiting to erase the disk, because ${reason}. ${keep}`;
  return osd === null
    ? `Disks that were removed earlier may not be erased, because ${reason}. Erase or destroy them before you give them away.`
    : `The disk was not erased, because ${reason}. Erase or destroy it before you give it away.`;
}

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
                <b>{osd === null ? "Unknown" : `${partNames[part]} ${osd}`}</b> <small>{path}</small>
              </>
            ),
          },
          { title: "Node", cell: ({ node }) => node },
          {
            title: "State",
            cell: stateText,
          },
        ]}
        actions={({ job, node, reason, fault }) =>
          reason !== undefined &&
          fault !== "waiting" && (
            <ActionButton label="Dismiss" run={() => change("cancelJob", { id: job }, { on: node })} />
          )
        }
      />
    </Card>
  );
}
