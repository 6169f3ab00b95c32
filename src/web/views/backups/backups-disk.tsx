import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { BackupDisk } from "#features/protection/backup/contract.ts";
import { call, Refusal } from "../../api.ts";
import { useStatus } from "../../context.ts";
import { type Answer, useAnswer } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { Check, Choice } from "../../kit/form.tsx";
import { Notice } from "../../kit/layout.tsx";
import { size } from "../../model/words.ts";

type ListedDisk = BackupDisk & { readonly node: string; readonly nodeId: string; readonly key: string };

interface DiskSelection {
  /** Undefined until the user has chosen a disk. */
  readonly disk: ListedDisk | undefined;
  /** True if the disk has contents that the request would erase. */
  readonly wipe: boolean;
  readonly fields: VNode;
}

/** The unused disks of all nodes. The nodes are asked only while `isShown` is true. */
export function useUnusedDisks(isShown: boolean): Answer<{ disks: ListedDisk[]; faults: string[] }> {
  const { members } = useStatus();
  return useAnswer(
    async () => {
      const asked = members.filter(({ presence }) => isShown && presence === "alive");
      const faults: string[] = [];
      const lists = asked.map(async ({ id: nodeId, name: node }) => {
        const disks = await call("backupDisks", {}, nodeId).catch((error: unknown) => {
          faults.push(`The disks of ${node} are not listed: ${Refusal.of(error).message}.`);
          return [];
        });
        return disks.map((disk): ListedDisk => ({ ...disk, node, nodeId, key: `${nodeId} ${disk.path}` }));
      });
      const disks = (await Promise.all(lists)).flat();
      return { disks: disks.sort((a, b) => Number(b.type === "usb") - Number(a.type === "usb")), faults };
    },
    3,
    String(isShown),
  );
}

/** The choice of a backup disk among the disks of all nodes. */
export function useDiskSelection(isShown: boolean): DiskSelection {
  const [key, setKey] = useState<string>();
  // The consent holds only for the disk and the contents that the user saw.
  const [erasedId, setErasedId] = useState<string>();
  const answer = useUnusedDisks(isShown);
  const disk = answer.value?.disks.find((one) => one.key === key);
  const wipe = disk?.erasable === true && disk.contents !== null && (!disk.mountable || erasedId === disk.id);
  const fields = (
    <Shown answer={answer}>
      {({ disks, faults }) => (
        <>
          {disks.length === 0 ? (
            <Notice tone="info">No unused disk was found. Connect one to a node, and it appears here.</Notice>
          ) : (
            <Choice label="Disk" name="disk" options={disks.map(diskOption)} value={key} onChange={setKey} />
          )}
          {faults.map((fault) => (
            <Notice key={fault} tone="warning">
              {fault}
            </Notice>
          ))}
          {disk?.mountable && disk.erasable && (
            <Check
              key={disk.id}
              label="Format the disk first"
              name="wipe"
              checked={wipe}
              onChange={(isChecked) => setErasedId(isChecked ? disk.id : undefined)}
            />
          )}
          {disk && <Consequence disk={disk} wipe={wipe} />}
        </>
      )}
    </Shown>
  );
  return { disk, wipe, fields };
}

export function diskOption({ key, device, node, size_bytes: bytes, type, model, contents }: ListedDisk): {
  value: string;
  label: string;
  hint: string;
} {
  return {
    value: key,
    label: `${device} in ${node}, ${size(bytes)}`,
    hint: [type === "usb" && "USB", model, `The disk ${contents ?? "is empty"}.`].filter(Boolean).join(" · "),
  };
}

function Consequence({ disk, wipe }: { readonly disk: ListedDisk; readonly wipe: boolean }): VNode {
  if (wipe) {
    return (
      <Notice tone="error">
        <b>
          Everything on {disk.device} in {disk.node} will be lost.
        </b>{" "}
        The disk {disk.contents}. Its ID is {disk.id}.
      </Notice>
    );
  }
  return (
    <Notice tone="info">
      {disk.contents === null
        ? "The cluster formats the disk, and mounts it whenever it is connected."
        : "The files on the disk are kept. If the disk already holds backups, enter their passphrase."}
    </Notice>
  );
}
