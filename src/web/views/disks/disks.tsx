import { ArrowLeftRight, HardDrive, Info, Lightbulb, LightbulbOff, Play, Plus, Trash2, Undo2 } from "lucide";
import type { VNode } from "preact";
import type { Outcome } from "#api/contract/outcome.ts";
import { naturally } from "#cli/render/words.ts";
import type { DiskHealth } from "#features/monitoring/incidents/contract.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { type Answer, useAnswer } from "../../hooks.ts";
import { nodesAddingDisks } from "../../jobs.ts";
import { ActionButton, DialogButton, Menu } from "../../kit/button.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Badge, Card, Empty, Meter, View } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import { diskState, otherDiskState } from "../../model/disk-state.ts";
import { size } from "../../model/words.ts";
import { Explanation } from "../explanation.tsx";
import { useRunningJobs, Work } from "../work.tsx";
import { AddDisk, UnusedDisks } from "./disk-add.tsx";
import { DiskFacts, dataDevice, RemoveDisk, ReplaceDisk, runDisk } from "./disk-changes.tsx";
import { GrowthOffer } from "./disk-growth.tsx";
import { UnerasedDisks } from "./unerased-disks.tsx";

export function Disks(): VNode {
  const { incidents } = useStatus();
  const disks = useAnswer(() => call("diskHealth", {}), 2);
  const capacity = useAnswer(() => call("capacity", { cached: "true" }), 10);
  const jobs = useRunningJobs();
  const badge = (disk: DiskHealth): VNode => {
    const [text, tone] = diskState(disk, incidents, nodesAddingDisks(jobs));
    return <Badge tone={tone}>{text}</Badge>;
  };
  const add = (
    <DialogButton label="Add a disk" icon={Plus} tone="primary">
      <AddDisk />
    </DialogButton>
  );
  return (
    <View title="Disks" lead="The cluster spreads copies of your data over these disks." actions={add}>
      <Work jobs={jobs} />
      <GrowthOffer osds={capacity.value?.osds ?? []} />
      <Card title="Disks in use">
        <Shown answer={disks}>
          {(all) => (
            <Table
              label="Disks in use"
              rows={all.toSorted((a, b) => naturally(a.node, b.node) || a.osd - b.osd)}
              keyOf={({ osd }) => osd}
              columns={[
                {
                  title: "Disk",
                  cell: (disk) => (
                    <>
                      <b>Disk {disk.osd}</b> <small>{dataDevice(disk)?.name.split("/").at(-1)}</small>
                    </>
                  ),
                },
                { title: "Node", cell: ({ node }) => node },
                { title: "Model", cell: (disk) => <Model disk={disk} /> },
                { title: "Used", class: "number", cell: (disk) => <Usage disk={disk} capacity={capacity} /> },
                { title: "Health", cell: badge },
              ]}
              actions={(disk) => <DiskMenu disk={disk} />}
              empty={
                <Empty icon={HardDrive} title="No disks yet">
                  With one disk in each of three nodes, your data stays available when any one node fails.
                </Empty>
              }
            />
          )}
        </Shown>
      </Card>
      <UnerasedDisks />
      <UnusedDisks />
      <OtherDisks />
    </View>
  );
}

function Model({ disk }: { readonly disk: DiskHealth }): VNode {
  const { model = "", serial = "" } = dataDevice(disk) ?? {};
  return (
    <>
      {model || <span class="quiet">Not reported</span>}
      {serial && <small>Serial number {serial}</small>}
    </>
  );
}

function Usage({
  disk,
  capacity,
}: {
  readonly disk: DiskHealth;
  readonly capacity: Answer<Capacity>;
}): VNode {
  if (!capacity.value && !capacity.refusal) return <span class="loading quiet">Loading…</span>;
  const own = capacity.value?.osds.find(({ osd }) => osd === disk.osd);
  const bytes = dataDevice(disk)?.bytes;
  if (!disk.up || !own?.size_bytes)
    return <span class="quiet">{bytes ? `Unknown (size: ${size(bytes)})` : "Unknown"}</span>;
  return (
    <>
      {size(own.used_bytes)} of {size(own.size_bytes)}
      <Meter label={`Used space of disk ${disk.osd}`} used={own.used_bytes} size={own.size_bytes} />
    </>
  );
}

function DiskMenu({ disk }: { readonly disk: DiskHealth }): VNode {
  const { osd, node, up, leaving } = disk;
  const locate = (on: boolean): Promise<Outcome> => change("locateDisk", { osdid: osd, on }, { on: node });
  return (
    <Menu label={`Actions for disk ${osd}`}>
      <DialogButton label="Details" icon={Info} forViewers>
        <Explanation title={`Disk ${osd}`} subject={`osd.${osd}`}>
          <DiskFacts disk={disk} />
        </Explanation>
      </DialogButton>
      {up === false && !leaving && (
        <ActionButton label="Start" icon={Play} run={(report) => runDisk("startOsd", osd, report)} />
      )}
      <ActionButton label="Turn its light on" icon={Lightbulb} run={() => locate(true)} />
      <ActionButton label="Turn its light off" icon={LightbulbOff} run={() => locate(false)} />
      <DialogButton label="Replace" icon={ArrowLeftRight}>
        <ReplaceDisk osd={osd} />
      </DialogButton>
      {leaving ? (
        <ActionButton
          label="Cancel the removal"
          icon={Undo2}
          run={() => change("cancelDiskRemoval", { osdid: osd })}
        />
      ) : (
        <DialogButton label="Remove" icon={Trash2} tone="danger">
          <RemoveDisk osd={osd} />
        </DialogButton>
      )}
    </Menu>
  );
}

/** The health of system disks, backup disks and unused disks. */
function OtherDisks(): VNode | null {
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
