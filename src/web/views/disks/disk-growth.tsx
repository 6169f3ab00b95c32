import type { VNode } from "preact";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { call, Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import { useAnswer } from "../../hooks.ts";
import { DialogButton } from "../../kit/button.tsx";
import { Refused, Shown } from "../../kit/feedback.tsx";
import { FormDialog } from "../../kit/form-dialog.tsx";
import { Facts, Notice } from "../../kit/layout.tsx";
import { size } from "../../model/words.ts";

const planSeconds = 30;

/** Offers the additional space of disks that were enlarged, or that replaced smaller ones. */
export function GrowthOffer({ osds }: Pick<Capacity, "osds">): VNode | null {
  const larger = osds.filter(({ unused_bytes }) => unused_bytes);
  if (larger.length === 0) return null;
  return (
    <Notice tone="info">
      {larger.map(({ osd, unused_bytes = 0 }) => (
        <p key={osd}>
          Disk {osd} has {size(unused_bytes)} that the cluster does not count when it distributes data.
        </p>
      ))}
      <DialogButton label="Use the additional space">
        <GrowDisks osds={larger.map(({ osd }) => osd)} />
      </DialogButton>
    </Notice>
  );
}

function GrowDisks({ osds }: { readonly osds: number[] }): VNode {
  const plan = useAnswer(() => call("planDiskGrowth", { osds }), planSeconds);
  return (
    <FormDialog
      title="Use the additional space"
      submit="Use the space"
      ready={plan.value !== undefined && !plan.value.refused && !plan.refusal}
      onSubmit={(_, report) => change("growDisks", { osds, consent: true }, { report })}
    >
      <p class="quiet">
        The cluster moves some data to the larger disks. Your data stays available, unless a warning below
        says otherwise.
      </p>
      <Shown answer={plan}>
        {({ gains, outlook, warnings, refused }) => {
          const gain = Math.max(0, ...gains.map(({ bytes }) => bytes));
          const objections = [outlook.losses ?? [], warnings].flat();
          return (
            <>
              <Facts
                rows={[
                  ["Space gained", gain > 0 ? `Up to ${size(gain)}` : "None, because other disks fill first"],
                  ["Data to move", size(outlook.moved_bytes)],
                ]}
              />
              {refused && <Refused refusal={Refusal.reported(refused)} label="Not possible" />}
              {objections.map((text) => (
                <Notice key={text} tone="warning">
                  {text}
                </Notice>
              ))}
            </>
          );
        }}
      </Shown>
    </FormDialog>
  );
}
