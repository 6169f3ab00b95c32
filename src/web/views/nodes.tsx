import { Info, RotateCw, Trash2, Undo2, Wrench } from "lucide";
import type { VNode } from "preact";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { naturally, serviceOrder } from "#cli/render/words.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { ActionButton, DialogButton, Menu } from "../kit/button.tsx";
import { Badge, Card, Facts, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { localTime } from "../model/words.ts";
import { Admission } from "./admission.tsx";
import { Explanation } from "./explanation.tsx";
import { Pending } from "./joining.tsx";
import { endMaintenance, RemoveNode, StartMaintenance } from "./node-changes.tsx";
import { NodeLoads } from "./node-load.tsx";
import { RemedyButton } from "./remedy-button.tsx";
import { MemberVersion } from "./updates/member-version.tsx";
import { RebootNodes } from "./updates/rollout-dialogs.tsx";
import { VirtualIp } from "./virtual-ip.tsx";

/** What each daemon is called, and what it is for. */
const roles: Readonly<Record<string, readonly [name: string, purpose: string]>> = {
  mon: ["Monitor", "Tracks the state of the cluster. More than half of the monitors must be running."],
  mgr: ["Manager", "Collects Ceph's statistics, or is on standby."],
  mds: ["Metadata server", "Manages the directories of a file system, or is on standby."],
  osd: ["OSDs", "Each OSD stores data on one disk."],
  rgw: ["S3 gateway", "Serves buckets."],
  smb: ["SMB gateway", "Serves shares to Windows, macOS and Linux."],
  nfs: ["NFS gateway", "Serves shares to NFS clients."],
  ingress: ["Ingress", "Can hold the virtual IP, which moves to another node if this one fails."],
};

export function Nodes(): VNode {
  const { members, disks, incidents } = useStatus();
  const reinstallationOf = ({ id }: MemberStatus): Incident | undefined =>
    incidents.find((one) => one.code === "HOST_REINSTALLED" && one.members?.includes(id));
  return (
    <View
      title="Nodes"
      lead="Each node is one machine. Start maintenance before you switch one of several nodes off. To switch all nodes off, use Shut down under Updates and power."
    >
      <Pending />
      <Card title="Nodes in the cluster">
        <Table
          label="Nodes in the cluster"
          rows={members.toSorted((a, b) => naturally(a.name, b.name))}
          keyOf={({ id }) => id}
          columns={[
            {
              title: "Node",
              cell: ({ name, zone }) => (
                <>
                  <b>{name}</b> {zone && <small>Zone {zone}</small>}
                </>
              ),
            },
            { title: "Address", cell: ({ addresses }) => addresses[0] },
            {
              title: "Version",
              cell: (member) => (
                <small>
                  <MemberVersion member={member} />
                </small>
              ),
            },
            {
              title: "Disks",
              class: "number",
              cell: ({ name }) => disks.filter(({ location }) => location === name).length,
            },
            {
              title: "State",
              cell: (member) =>
                reinstallationOf(member) ? (
                  <Badge tone="warning">Former installation</Badge>
                ) : (
                  <NodeBadge member={member} />
                ),
            },
          ]}
          actions={(member) => {
            const incident = reinstallationOf(member);
            if (incident === undefined) return <NodeActions member={member} />;
            return incident.plain.advice.buttons.map((one) => <RemedyButton key={one.label} button={one} />);
          }}
        />
      </Card>
      <NodeLoads />
      <VirtualIp />
      <Admission />
    </View>
  );
}

export function NodeBadge({
  member: { presence, maintenance, leaving },
}: {
  readonly member: MemberStatus;
}): VNode {
  const isOnline = presence === "alive";
  if (maintenance) return <Badge tone="warning">{isOnline ? "In maintenance" : "Off for maintenance"}</Badge>;
  if (!isOnline) return <Badge tone="error">Not answering</Badge>;
  return leaving ? <Badge tone="info">Being removed</Badge> : <Badge tone="ok">Online</Badge>;
}

function NodeActions({ member }: { readonly member: MemberStatus }): VNode {
  const { id, name, maintenance, leaving } = member;
  return (
    <>
      {maintenance ? (
        <ActionButton
          label="End maintenance"
          name={`End maintenance of ${name}`}
          run={(report) => endMaintenance(member, report)}
        />
      ) : (
        <DialogButton label="Start maintenance" name={`Start maintenance of ${name}`} icon={Wrench}>
          <StartMaintenance member={member} />
        </DialogButton>
      )}
      <Menu label={`Actions for ${name}`}>
        <DialogButton label="Details" icon={Info} forViewers>
          <NodeDetails member={member} />
        </DialogButton>
        <DialogButton label="Reboot" icon={RotateCw}>
          <RebootNodes node={name} ifNeeded={false} />
        </DialogButton>
        {leaving ? (
          <ActionButton
            label="Cancel the removal"
            icon={Undo2}
            run={() => change("cancelRemoval", { node: id })}
          />
        ) : (
          <DialogButton label="Remove" icon={Trash2} tone="danger">
            <RemoveNode member={member} />
          </DialogButton>
        )}
      </Menu>
    </>
  );
}

function NodeDetails({ member }: { readonly member: MemberStatus }): VNode {
  const { id, name, addresses, services, presence, lastSeen } = member;
  const isLeader = useStatus().lease.holder === id;
  const types = serviceOrder(services.map((service) => service.split(".")[0] ?? service));
  return (
    <Explanation title={`Node ${name}`} subject={id}>
      <Facts
        rows={[
          ["Addresses", addresses.join(", ")],
          ["Last seen", presence !== "alive" && lastSeen && localTime(lastSeen)],
          ["Leader", isLeader && "Makes the cluster's decisions. Another node takes over if it fails."],
          ...types.map((type) => roles[type] ?? ([type, "Runs on this node."] as const)),
        ]}
      />
    </Explanation>
  );
}
