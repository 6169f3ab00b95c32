import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { InventoryDisk } from "#api/contract/disks.ts";
import type { Outcome } from "#api/contract/outcome.ts";
import { naturally } from "#cli/render/words.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { outdatedClients } from "#features/storage/disks/adding/outdated-clients.ts";
import { isOsdDisk } from "#health/stored-sentences.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { type Answer, type Report, useAnswer } from "../../hooks.ts";
import { DialogButton } from "../../kit/button.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Check, Choice } from "../../kit/form.tsx";
import { ConfirmDialog } from "../../kit/form-dialog.tsx";
import { Badge, Card, Details, Notice } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import { useToast } from "../../kit/toast.tsx";
import { labelled, size } from "../../model/words.ts";

export type UnusedDisk = InventoryDisk & {
  readonly node: string;
  readonly key: string;
  readonly isUnerased: boolean;
};

/** The disks and partitions that the cluster does not use, in the nodes that answer. Asks nobody unless `isNeeded`. */
export function useUnusedDisks(isNeeded = true, pollSeconds = 3): Answer<UnusedDisk[]> {
  const { members, disks: used } = useStatus();
  const list = async (): Promise<UnusedDisk[]> => {
    if (!isNeeded) return [];
    const inventories = await call("diskInventory", {});
    return inventories
      .filter(({ location }) =>
        members.some(({ name, presence }) => name === location && presence === "alive"),
      )
      .flatMap(({ location, disks, partitions = [], unerased = [] }) =>
        [...disks, ...partitions].map((disk) => ({
          ...disk,
          node: location,
          isUnerased: unerased.some(({ path }) => path === disk.path),
          key: `${location} ${disk.path}`,
        })),
      )
      .filter(
        ({ node, path, device, reasons }) =>
          !isOsdDisk(reasons) &&
          !used.some((one) => one.location === node && (one.path === path || one.path === device)),
      )
      .sort((a, b) => naturally(a.key, b.key));
  };
  return useAnswer(list, pollSeconds, String(isNeeded));
}

export function isPartition({ type }: UnusedDisk): boolean {
  return type === "partition";
}

/** The page erases no partition, because an unmounted partition often belongs to another operating system. */
export function isUsable(disk: UnusedDisk): boolean {
  return disk.available || (disk.wipeable && !isPartition(disk));
}

function contentsText(disk: UnusedDisk): string {
  if (disk.available && disk.isUnerased) return "Unused, but still readable";
  if (isPartition(disk)) return "Empty partition";
  return disk.available ? "Empty" : "Contains data";
}

interface DiskChoiceProps {
  readonly disks: readonly UnusedDisk[];
  readonly chosen: UnusedDisk | undefined;
  readonly onChange: (key: string) => void;
}

export function DiskChoice({ disks, chosen, onChange }: DiskChoiceProps): VNode {
  const options = disks.map((disk) => ({
    value: disk.key,
    label: `${disk.device} in ${disk.node}, ${size(disk.sizeBytes)}`,
    hint: [contentsText(disk), disk.byId?.split("/").at(-1) ?? disk.model].filter(Boolean).join(" · "),
  }));
  return (
    <>
      <Choice label="New disk" name="disk" options={options} value={chosen?.key} onChange={onChange} />
      {chosen?.available === false && (
        <Notice tone="error">
          <b>Everything on {chosen.device} will be lost.</b> The disk {chosen.reasons.join(", and ")}.
        </Notice>
      )}
    </>
  );
}

export function EncryptCheck({
  onChange,
  hint,
  checked,
}: {
  readonly onChange: (encrypts: boolean) => void;
  readonly hint: string;
  readonly checked?: boolean;
}): VNode {
  return (
    <Check
      name="encrypt"
      label="Encrypt the new disk"
      hint={`Nobody can read an encrypted disk without the cluster. ${hint}`}
      checked={checked}
      onChange={onChange}
    />
  );
}

/** Shows nothing if the cluster cannot predict the effect, as before its first disk. */
function Benefit({ disk }: { readonly disk: UnusedDisk }): VNode | null {
  const add = [`${disk.node}=${disk.sizeBytes}:${disk.rotational ? "hdd" : "ssd"}`];
  const { value } = useAnswer(() => call("planCapacity", { add }), 30, disk.key);
  return value === undefined ? null : <Notice tone="info">{value.adds.text}</Notice>;
}

/** `initial` is the key of the disk that is chosen at first. */
export function AddDisk({ initial }: { readonly initial?: string }): VNode {
  const { self, members, disks: used } = useStatus();
  const answer = useUnusedDisks();
  const toast = useToast();
  const [key, setKey] = useState(initial);
  const [usesFile, setUsesFile] = useState(false);
  const [isInherited] = useState(used.length > 0 && used.every(({ encrypted }) => encrypted));
  const [encrypt, setEncrypt] = useState(isInherited);
  const usable = answer.value?.filter(isUsable) ?? [];
  const chosen = usable.find((disk) => disk.key === key);
  const isTrial = usable.length === 0 && used.every(({ path }) => !path.startsWith("/dev/"));
  const node = chosen?.node ?? self.name;
  const request = {
    path: [chosen?.path ?? "loop,4G,1"],
    wipe: chosen?.available === false,
    encrypt,
    ...(isInherited && !encrypt && { without_encryption: true }),
  };
  const add = async (typed: string, report: Report): Promise<Outcome> => {
    const outcome = await change("addDisks", request, {
      typed,
      on: node,
      report: (step, percent) => report(`Adding the disk: ${step}`, percent),
    });
    for (const warning of outcome.result.warnings ?? []) toast(labelled("Note", warning), "warning");
    // Any error: the disk was added, and the overview also names these clients.
    const clients = await call("connectedClients", {}).catch(() => []);
    for (const { name } of outdatedClients(clients, members.length))
      toast(`The client ${name} depends on one node. Set it up again under Clients.`, "warning");
    return outcome;
  };
  return (
    <ConfirmDialog
      title="Add a disk"
      submit={request.wipe ? "Format and add" : "Add disk"}
      phrase={confirmationOf("addDisks", request)}
      ready={!answer.refusal && (chosen !== undefined || (isTrial && usesFile))}
      onConfirm={add}
    >
      <p class="quiet">
        {chosen && isPartition(chosen)
          ? "The cluster uses only this partition, and moves some of your data onto it. The disk's other partitions stay as they are."
          : "The cluster uses the whole disk, and moves some of your data onto it."}
      </p>
      <Shown answer={answer}>
        {() =>
          usable.length > 0 ? (
            <DiskChoice disks={usable} chosen={chosen} onChange={setKey} />
          ) : (
            <Notice tone="info">No unused disk was found. Connect one to a node, and it appears here.</Notice>
          )
        }
      </Shown>
      {chosen && !(isPartition(chosen) && used.some(({ location }) => location === node)) && (
        <Benefit disk={chosen} />
      )}
      <div hidden={usable.length === 0}>
        <EncryptCheck
          checked={isInherited}
          onChange={setEncrypt}
          hint={
            isInherited
              ? "All other disks are encrypted. Without encryption, the data that moves to this disk can be read from it."
              : "You cannot change this later."
          }
        />
      </div>
      {isTrial && answer.value && (
        <Details summary="Try the cluster without a disk">
          <Check
            name="file"
            label={`Use a file of 4 GiB on ${self.name} instead`}
            hint="The file is on the system disk. Do not keep important data on it."
            onChange={setUsesFile}
          />
        </Details>
      )}
    </ConfirmDialog>
  );
}

export function UnusedDisks(): VNode | null {
  const { value: disks = [] } = useUnusedDisks();
  if (disks.length === 0) return null;
  return (
    <Card title="Other disks">
      <Table
        label="Other disks"
        rows={disks}
        keyOf={({ key }) => key}
        columns={[
          { title: "Device", cell: ({ device }) => <b>{device}</b> },
          { title: "Node", cell: ({ node }) => node },
          { title: "Model", cell: ({ model }) => model || <span class="quiet">Not reported</span> },
          { title: "Size", class: "number", cell: ({ sizeBytes }) => size(sizeBytes) },
          {
            title: "Contents",
            cell: (disk) =>
              disk.available ? (
                <Badge tone="info">{contentsText(disk)}</Badge>
              ) : (
                <small>
                  The {isPartition(disk) ? "partition" : "disk"} {disk.reasons.join(", and ")}.
                </small>
              ),
          },
        ]}
        actions={(disk) =>
          isUsable(disk) && (
            <DialogButton label="Add" name={`Add ${disk.device} in ${disk.node}`}>
              <AddDisk initial={disk.key} />
            </DialogButton>
          )
        }
      />
    </Card>
  );
}
