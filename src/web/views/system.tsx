import { CircleArrowUp, Power } from "lucide";
import type { VNode } from "preact";
import { confirmationOf } from "../../features/admin/page-server/page-calls.ts";
import type { ShutdownReport } from "../../features/cluster/shutdown/contract.ts";
import type { UpgradePlan, UpgradeReply } from "../../features/lifecycle/upgrade/contract.ts";
import { listed } from "../../features/storage/capacity/words.ts";
import { counted } from "../../ids/counted.ts";
import { continueAt } from "../account/handover.ts";
import { call, callConfirmed, finish } from "../api.ts";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { Button, DialogButton } from "../kit/button.tsx";
import { Dialog } from "../kit/dialog.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Check } from "../kit/form.tsx";
import { ConfirmDialog } from "../kit/form-dialog.tsx";
import { Card, Facts, Notice, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { useToast } from "../kit/toast.tsx";
import { labelled } from "../model/words.ts";
import { useViewer } from "../session.tsx";
import { Plan } from "./plan.tsx";
import { useRunningJobs, Work } from "./work.tsx";

export function System(): VNode {
  const plan = useAnswer(() => call("planUpgrade", {}), 30);
  const upgrade = plan.value && hasWork(plan.value) && (
    <DialogButton label="Upgrade Ceph" icon={CircleArrowUp} tone="primary">
      <Upgrade />
    </DialogButton>
  );
  const shutDown = (
    <DialogButton label="Shut down" icon={Power} tone="danger">
      <ShutDown />
    </DialogButton>
  );
  return (
    <View title="Upgrade and power" lead="These actions affect all nodes.">
      <Work jobs={useRunningJobs()} />
      <Card title="Software" actions={upgrade}>
        <Shown answer={plan}>{(found) => <Versions plan={found} />}</Shown>
      </Card>
      <Card title="Shut the cluster down" actions={shutDown}>
        <p class="quiet">
          This stops all nodes in a safe order. Use it before a planned power cut, or before you move the
          machines. To start the cluster again, switch the nodes on in any order.
        </p>
      </Card>
    </View>
  );
}

function hasWork({ steps, older_keys, release }: UpgradePlan): boolean {
  return steps.length > 0 || older_keys > 0 || release !== null;
}

function Versions({ plan }: { readonly plan: UpgradePlan }): VNode {
  return (
    <>
      <p class="quiet">
        Ceph is the storage software of the cluster. After you have installed a newer package on all nodes,
        apply the upgrade here.
      </p>
      {hasWork(plan) && <Notice tone="info">An upgrade is installed, and is waiting to be applied.</Notice>}
      {!hasWork(plan) && plan.nodes.every(({ problem }) => problem === "") && (
        <Notice tone="ok">All nodes run the version that is installed.</Notice>
      )}
      <Table
        label="Installed versions"
        rows={plan.nodes}
        keyOf={({ node }) => node}
        columns={[
          {
            title: "Node",
            cell: ({ node, problem }) => (
              <>
                <b>{node}</b> {problem && <small>{problem}</small>}
              </>
            ),
          },
          { title: "MicroCeph Mesh", cell: ({ product }) => product || "Unknown" },
          { title: "Ceph", cell: ({ ceph }) => ceph || "Unknown" },
        ]}
      />
    </>
  );
}

export function Upgrade(): VNode {
  const plan = useAnswer(() => call("planUpgrade", {}), 30);
  const toast = useToast();
  const obstacle = plan.value?.blocked ?? plan.value?.interruption;
  return (
    <ConfirmDialog
      title="Upgrade Ceph"
      submit="Upgrade"
      phrase={confirmationOf("upgrade", {})}
      ready={plan.value !== undefined && !obstacle && !plan.refusal}
      onConfirm={async (typed, report) => {
        const { result } = await finish(await callConfirmed("upgrade", {}, typed), report);
        for (const warning of (result as unknown as UpgradeReply).warnings)
          toast(labelled("Note", warning), "warning");
        return "The upgrade has finished.";
      }}
    >
      <Shown answer={plan}>
        {({ steps, warnings }) => (
          <>
            <p>
              The cluster restarts {counted(steps.length, "service")}, one at a time, and waits until all data
              is safe before each restart. Clients might pause briefly. An upgrade cannot be undone.
            </p>
            <Plan
              when="Afterwards"
              warnings={warnings}
              refused={obstacle ? { code: "UPGRADE_BLOCKED", message: obstacle } : null}
              steps={steps.map(
                ({ daemon, node, running, installed }) => `${daemon} on ${node}: ${running} to ${installed}`,
              )}
            />
          </>
        )}
      </Shown>
    </ConfirmDialog>
  );
}

function ShutDown(): VNode {
  const plan = useAnswer(() => call("planShutdown", {}), 15);
  return (
    <ConfirmDialog
      title="Shut the cluster down"
      submit="Shut down"
      phrase={confirmationOf("shutDownCluster", {})}
      ready={plan.value !== undefined && !plan.refusal}
      onConfirm={async (typed, report, fields) => {
        const job = await callConfirmed("shutDownCluster", { keep_power: fields.checked("keep") }, typed);
        return <ShutDownResult report={(await finish(job, report)).result as unknown as ShutdownReport} />;
      }}
    >
      <p class="quiet">All shares and buckets become unavailable. Your data stays on the disks.</p>
      <SharedAddressNotice />
      <Shown answer={plan}>
        {({ members, unreachable, clients }) => (
          <>
            <Facts
              rows={[
                ["Nodes", members.join(", ")],
                ["Connected clients", clients.join(", ") || "None were found"],
              ]}
            />
            {clients.length > 0 && (
              <Notice tone="warning">Save your work on these clients, and disconnect them first.</Notice>
            )}
            {unreachable.length > 0 && (
              <Notice tone="warning">
                {listed(unreachable)} cannot be reached, and will not be shut down.
              </Notice>
            )}
          </>
        )}
      </Shown>
      <Check
        name="keep"
        label="Leave the machines switched on"
        hint="Only the storage stops. To start it again, open this page at the IP address of any node."
      />
    </ConfirmDialog>
  );
}

/** The virtual IP stops early in a shutdown, so a page at that address would never show the result. */
function SharedAddressNotice(): VNode | null {
  const { hosts } = useViewer();
  const { self } = useStatus();
  const own = hosts.find(({ node }) => node === self.name);
  if (own === undefined || new URL(own.url).origin === location.origin) return null;
  return (
    <Notice tone="warning">
      <p>
        This address might stop answering during the shutdown. To see the result, open this page at the IP
        address of any node.
      </p>
      <Button label={`Continue on ${own.node}`} onClick={() => continueAt(own.url)} />
    </Notice>
  );
}

function ShutDownResult({
  report: { powering_off, stopped, warnings },
}: {
  readonly report: ShutdownReport;
}): VNode {
  return (
    <Dialog title={powering_off.length > 0 ? "The cluster is shutting down" : "The cluster has stopped"}>
      <Facts
        rows={[
          ["Switching off", powering_off.join(", ")],
          ["Safe to switch off", stopped.join(", ")],
        ]}
      />
      <Plan when="Afterwards" warnings={warnings} />
      <p>To start the cluster again, switch the nodes on in any order.</p>
    </Dialog>
  );
}
