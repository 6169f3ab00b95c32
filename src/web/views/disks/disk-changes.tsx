import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Outcome } from "#api/contract/outcome.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { DiskHealth } from "#features/monitoring/incidents/contract.ts";
import { call, Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import { type Report, useAnswer } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { Check } from "../../kit/form.tsx";
import { ConfirmDialog } from "../../kit/form-dialog.tsx";
import { Facts, Notice } from "../../kit/layout.tsx";
import { useToast } from "../../kit/toast.tsx";
import { size } from "../../model/words.ts";
import { Plan } from "../plan.tsx";
import {
  DiskChoice,
  EncryptCheck,
  isPartition,
  isUsable,
  type UnusedDisk,
  useUnusedDisks,
} from "./disk-add.tsx";

const planSeconds = 30;

export function dataDevice({ devices }: DiskHealth): DiskHealth["devices"][number] | undefined {
  return devices.find(({ role }) => role === "data");
}

/** What somebody needs to find the disk in its machine. */
export function DiskFacts({ disk }: { readonly disk: DiskHealth }): VNode {
  const device = dataDevice(disk);
  return (
    <Facts
      rows={[
        ["Location", `${device?.name ?? disk.path ?? "No device"} in ${disk.node}`],
        ["Model", device?.model],
        ["Serial number", device?.serial],
        ["Size", device?.bytes ? size(device.bytes) : null],
        ["Signs of failure", disk.devices.flatMap(({ signs }) => signs).join(" ")],
      ]}
    />
  );
}

async function findDisk(osd: number): Promise<DiskHealth> {
  const disk = (await call("diskHealth", {})).find((one) => one.osd === osd);
  if (disk === undefined) throw new Refusal("NOT_FOUND", `the cluster has no disk ${osd}`);
  return disk;
}

export async function runDisk(
  route: "startOsd" | "restartOsd",
  osd: number,
  report: Report,
): Promise<Outcome> {
  const { node } = await findDisk(osd);
  return change(route, { osdid: osd }, { on: node, report });
}

/** The smallest empty disk that is about as large as the old one. A partition, or a disk with data, is never the default. */
function spareFor(old: DiskHealth, candidates: readonly UnusedDisk[]): UnusedDisk | undefined {
  const neededBytes = (dataDevice(old)?.bytes ?? 0) * 0.99;
  return candidates
    .filter((disk) => disk.available && !isPartition(disk) && disk.sizeBytes >= neededBytes)
    .toSorted((a, b) => a.sizeBytes - b.sizeBytes)[0];
}

/** The old disk is erased first only if it has failed, or if the owner chooses that after a refusal. */
export function ReplaceDisk({ osd }: { readonly osd: number }): VNode {
  const old = useAnswer(() => findDisk(osd), planSeconds);
  const node = old.value?.node;
  const unused = useUnusedDisks();
  const [key, setKey] = useState<string>();
  const [encrypt, setEncrypt] = useState(false);
  const [withoutDb, setWithoutDb] = useState<boolean>();
  const [erasesFirst, setErasesFirst] = useState<boolean>();
  const candidates = unused.value?.filter((disk) => disk.node === node && isUsable(disk)) ?? [];
  const chosen = candidates.find((disk) => disk.key === key);
  // The default is chosen only once. If that disk is no longer unused, as after a replacement, no disk is chosen.
  const spare = old.value && spareFor(old.value, candidates);
  useEffect(() => setKey((before) => before ?? spare?.key), [spare?.key]);
  const fields = {
    osdid: osd,
    path: chosen?.path ?? "",
    wipe: chosen?.available === false,
    encrypt,
    ...(withoutDb && { without_db: true }),
    ...((erasesFirst || old.value?.up) && { add_first: !erasesFirst }),
  };
  const plan = useAnswer(
    async () => (chosen === undefined ? null : call("planDiskReplacement", fields, node)),
    planSeconds,
    JSON.stringify(fields),
  );
  const addsFirst = fields.add_first ?? (plan.value ? plan.value.adds_first === true : true);
  const request = { ...fields, ...(addsFirst && { add_first: true }) };
  return (
    <ConfirmDialog
      title={`Replace disk ${osd}`}
      submit="Replace disk"
      phrase={confirmationOf("replaceDisk", request)}
      ready={Boolean(plan.value) && !plan.value?.refused && !plan.refusal}
      onConfirm={(typed, report) => change("replaceDisk", request, { typed, report, on: node })}
    >
      <p class="quiet">
        {addsFirst
          ? "The cluster fills the new disk, which gets a new number, and only then gives up the old disk. If you have taken the old disk out, keep it until then."
          : "The cluster erases the old disk first, and rebuilds the data on the new disk from the copies on other disks."}
      </p>
      <p class="quiet">
        Do not give the old disk away while <b>Disks</b> lists its data as still readable.
      </p>
      <Shown answer={old}>{(disk) => <DiskFacts disk={disk} />}</Shown>
      {node !== undefined && (
        <Shown answer={unused}>
          {() =>
            candidates.length > 0 ? (
              <DiskChoice disks={candidates} chosen={chosen} onChange={setKey} />
            ) : (
              <Notice tone="info">
                Connect a new disk to {node}, and keep the node running. The disk then appears here.
              </Notice>
            )
          }
        </Shown>
      )}
      <div hidden={candidates.length === 0}>
        <EncryptCheck
          onChange={setEncrypt}
          hint="If the old disk is encrypted, the new disk is always encrypted too."
        />
      </div>
      {(withoutDb !== undefined || plan.refusal?.code === "DB_DEVICE_NEEDED") && (
        <Check
          name="without_db"
          label="Keep everything on the new disk"
          hint="The old disk keeps its database on a separate device, which is not available. The new disk works without one, but it may be slower."
          onChange={setWithoutDb}
        />
      )}
      {(erasesFirst !== undefined || (addsFirst && plan.value?.refused)) && (
        <Check
          name="erase_first"
          label="Erase the old disk first"
          hint="Your data then has one copy fewer until the new disk is filled, which can take a day."
          onChange={setErasesFirst}
        />
      )}
      <Shown answer={plan}>
        {(found) =>
          found && (
            <Plan
              {...found}
              when="Afterwards"
              ifNeeded={
                addsFirst
                  ? "The cluster cannot move all data off the old disk with this new disk. The details give the reason."
                  : "Some data would be unprotected during the replacement. Add the new disk first, and then remove this one."
              }
            />
          )
        }
      </Shown>
    </ConfirmDialog>
  );
}

export function RemoveDisk({ osd }: { readonly osd: number }): VNode {
  const request = { osdid: osd };
  const toast = useToast();
  const disk = useAnswer(() => findDisk(osd), planSeconds);
  const plan = useAnswer(() => call("planDiskRemoval", request), planSeconds);
  return (
    <ConfirmDialog
      title={`Remove disk ${osd}`}
      submit="Remove disk"
      phrase={confirmationOf("removeDisk", request)}
      ready={plan.value !== undefined && !plan.value.refused && !plan.refusal}
      onConfirm={async (typed, report) => {
        const outcome = await change("removeDisk", request, { typed, report });
        if (outcome.result.cleaned && outcome.result.warnings)
          toast(`The data on disk ${osd} is still readable. See Disks before you unplug it.`, "warning");
        return outcome;
      }}
    >
      <p class="quiet">
        The cluster moves the data to its other disks, and then erases this disk in the background. Until that
        has finished, <b>Disks</b> lists the disk as still readable.
      </p>
      <Shown answer={disk}>{(found) => <DiskFacts disk={found} />}</Shown>
      <Shown answer={plan}>
        {(found) => (
          <Plan
            {...found}
            when="Afterwards"
            ifNeeded="The other disks cannot hold all copies of your data. Replace this disk instead, or add another disk first."
          />
        )}
      </Shown>
    </ConfirmDialog>
  );
}
