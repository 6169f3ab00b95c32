import type { ActivityRow } from "#features/admin/accounts/contract.ts";
import { recordedMaintenance } from "#health/stored-sentences.ts";

/** The history names an action after its API route. These names differ too much from the page's buttons. */
const buttonNames: Readonly<Record<string, string>> = {
  "adopt disks": "find disks",
  "archive crashes": "acknowledge crash reports",
  bootstrap: "start a cluster",
  "cancel job": "cancel or dismiss the job",
  "cancel rollout": "cancel or dismiss an update or reboot",
  "cancel shutdown": "start the cluster again",
  "create backup key": "show the SSH key for backups",
  "create page authority": "create the cluster's certificate",
  "enable gateway": "turn S3 on",
  "enable ingress": "add virtual IP",
  "grow image": "enlarge virtual disk",
  "import share": "import files into",
  "raise full ratio": "use the reserve",
  "reboot cluster": "reboot the nodes",
  "remove image": "delete virtual disk",
  "remove member": "remove node",
  "replace page authority": "replace the cluster's certificate",
  "restore full ratio": "restore the reserve",
  "set admission": "set who may join",
  "set replicas": "keep more copies",
  "set share": "change share",
  "set update policy": "change the update settings",
  "undelete file": "restore from the recycle bin of",
  "vacate disk": "prepare to replace disk",
};

type Described = Pick<ActivityRow, "action" | "subject">;

export function activityWords({ action, subject }: Described): Described {
  if (action === "maintenance") {
    const { node, isEnd } = recordedMaintenance(subject);
    return { action: `${isEnd ? "End" : "Start"} maintenance of`, subject: node };
  }
  const name = buttonNames[action] ?? action;
  return { action: name.charAt(0).toUpperCase() + name.slice(1), subject };
}
