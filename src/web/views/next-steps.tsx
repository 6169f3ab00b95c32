import { Archive, Bell, FolderOpen, HardDrive, type IconNode, LockKeyhole } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useCanChange, useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { ActionButton, DialogButton, LinkButton } from "../kit/button.tsx";
import { Icon } from "../kit/icon.tsx";
import { Card } from "../kit/layout.tsx";
import { linkTo } from "../router.ts";
import { AddDisk, isPartition, useUnusedDisks } from "./disks/disk-add.tsx";

/** What a new cluster still lacks. Each step disappears when it is done. */
export function NextSteps(): VNode | null {
  const { cluster, disks, members, services } = useStatus();
  const canChange = useCanChange();
  const channels = useAnswer(() => call("alertChannels", {}), 60).value?.channels;
  const targets = useAnswer(() => call("backupTargets", {}), 5).value;
  const isOpen = cluster?.admission.mode === "auto" && !cluster.admission.isFounding;
  const lacksAlerts = canChange && disks.length > 0 && channels?.length === 0;
  const lacksShares =
    canChange && disks.length > 0 && !services.some(({ service }) => /^(?:smb|nfs|rgw)/.test(service));
  const lacksBackup = canChange && disks.length > 0 && !lacksShares && targets?.length === 0;
  const isDiskless = (node: string): boolean => !disks.some(({ location }) => location === node);
  // A cluster without any disk has an incident instead.
  const hasDisklessNode = canChange && disks.length > 0 && members.some(({ name }) => isDiskless(name));
  const emptyDisk = useUnusedDisks(hasDisklessNode, 20).value?.find(
    (disk) => disk.available && !isPartition(disk) && isDiskless(disk.node),
  );
  if (!isOpen && !lacksAlerts && !lacksShares && !lacksBackup && emptyDisk === undefined) return null;
  return (
    <Card title="Next steps">
      <ul class="lines steps">
        {emptyDisk && (
          <Step
            icon={HardDrive}
            title={`Use the empty disk in ${emptyDisk.node}`}
            text={`${emptyDisk.node} stores no data until you add a disk.`}
          >
            <DialogButton label={`Add a disk in ${emptyDisk.node}`}>
              <AddDisk initial={emptyDisk.key} />
            </DialogButton>
          </Step>
        )}
        {lacksShares && (
          <Step
            icon={FolderOpen}
            title="Store your first files"
            text="A share is a folder that your computers open over the network."
          >
            <LinkButton label="Go to shares" href={linkTo("shares")} />
          </Step>
        )}
        {lacksAlerts && (
          <Step
            icon={Bell}
            title="Get notified of failures"
            text="Without an alert channel, a failed disk can go unnoticed."
          >
            <LinkButton label="Set up alerts" href={linkTo("alerts")} />
          </Step>
        )}
        {lacksBackup && (
          <Step
            icon={Archive}
            title="Keep a copy outside the cluster"
            text="Without a backup, a fire or a theft would take all copies of your data."
          >
            <LinkButton label="Set up a backup" href={linkTo("backups")} />
          </Step>
        )}
        {isOpen && (
          <Step
            icon={LockKeyhole}
            title="Stop unknown machines from joining"
            text="Any new machine on this network can join and read all data."
          >
            <ActionButton label="Require approval" run={() => change("setAdmission", { mode: "approve" })} />
          </Step>
        )}
      </ul>
    </Card>
  );
}

interface StepProps {
  readonly icon: IconNode;
  readonly title: string;
  readonly text: string;
  readonly children: ComponentChildren;
}

function Step({ icon, title, text, children }: StepProps): VNode {
  return (
    <li>
      <Icon of={icon} />
      <div>
        <b>{title}</b>
        <p class="quiet">{text}</p>
      </div>
      {children}
    </li>
  );
}
