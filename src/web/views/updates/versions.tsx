import { CircleArrowUp, RotateCw } from "lucide";
import type { VNode } from "preact";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { UpgradePlan } from "#features/lifecycle/upgrade/contract.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { counted } from "#ids/counted.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { useAnswer } from "../../hooks.ts";
import { DialogButton } from "../../kit/button.tsx";
import { Refused, Shown } from "../../kit/feedback.tsx";
import { ConfirmDialog } from "../../kit/form-dialog.tsx";
import { Badge, Card, Notice, Prose } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import { useToast } from "../../kit/toast.tsx";
import { labelled } from "../../model/words.ts";
import { Plan } from "../plan.tsx";
import { MemberVersion } from "./member-version.tsx";
import { RebootNodes } from "./rollout-dialogs.tsx";

/** What each node runs. `isBusy` is true while an update or a reboot is in progress. */
export function Versions({ isBusy }: { readonly isBusy: boolean }): VNode {
  const { members, conditions } = useStatus();
  const answer = useAnswer(() => call("planUpgrade", {}), 30, String(isBusy));
  const plan = answer.refusal === undefined ? answer.value : undefined;
  const isUnfinished = members.some(({ previousBuild }) => previousBuild !== undefined);
  // An upgrade would start the programs at which the update has stopped.
  const hasStopped = isUnfinished && conditions.some(({ code }) => code === "ROLLOUT_STOPPED");
  const isPending = !isBusy && !hasStopped && plan !== undefined && hasWork(plan);
  const isCurrent =
    !isBusy && !isPending && !isUnfinished && plan?.nodes.every(({ problem }) => problem === "");
  const planned = (name: string): UpgradePlan["nodes"][number] | undefined =>
    plan?.nodes.find(({ node }) => node === name);
  const isShutDown = conditions.some(({ code }) => code === "CLUSTER_SHUT_DOWN");
  const isRebootNeeded = conditions.some(({ code }) => code === "REBOOT_NEEDED");
  const systemNotices = conditions.filter(({ code }) => code.startsWith("SYSTEM_UPDATES_"));
  const reasons = useAnswer(
    () => rebootReasons(isRebootNeeded ? members : []),
    30,
    String(isRebootNeeded),
  ).value;
  const actions = !isBusy && (
    <>
      {isPending && (
        <DialogButton label="Upgrade Ceph" icon={CircleArrowUp} tone="primary">
          <Upgrade />
        </DialogButton>
      )}
      <DialogButton label="Reboot nodes" icon={RotateCw}>
        <RebootNodes
          ifNeeded={isRebootNeeded || systemNotices.length > 0}
          withUpdates={systemNotices.length > 0}
        />
      </DialogButton>
    </>
  );
  return (
    <Card title="Nodes" actions={actions}>
      {isPending && (
        <Notice tone="info">
          An upgrade of Ceph, the storage software of the cluster, is installed and is waiting to be applied.
        </Notice>
      )}
      {!isBusy && hasStopped && (
        <Notice tone="warning">
          An update is unfinished. The storage services still start with the previous version, without the
          update's fixes.
        </Notice>
      )}
      {isCurrent && <p class="quiet">All nodes run the version that is installed.</p>}
      {!isBusy &&
        systemNotices.map(({ code, text }) => (
          <Notice key={code} tone="info">
            <Prose text={labelled("Note", text)} />
          </Notice>
        ))}
      {isShutDown && (
        <Notice tone="info">
          The storage is stopping or has stopped. Overview shows how to start it again.
        </Notice>
      )}
      {!isBusy && !isShutDown && <Refused refusal={answer.refusal} />}
      <Table
        label="Versions"
        rows={members}
        keyOf={({ id }) => id}
        columns={[
          {
            title: "Node",
            cell: ({ id, name }) => (
              <>
                <b>{name}</b> {reasons?.get(id) && <Badge tone="info">Needs a reboot</Badge>}
                <small>{reasons?.get(id)}</small>
                {!isBusy && <small>{planned(name)?.problem}</small>}
              </>
            ),
          },
          { title: "Version", cell: (member) => <MemberVersion member={member} /> },
          {
            title: "Ceph",
            cell: ({ name }) =>
              planned(name)?.running?.join(" and ") ||
              planned(name)?.ceph ||
              (answer.value || answer.refusal ? "Unknown" : "…"),
          },
        ]}
      />
    </Card>
  );
}

/** By member ID. The members are asked one after another, because a browser opens only six connections to a host. */
async function rebootReasons(members: StatusReport["members"]): Promise<Map<string, string | null>> {
  const reasons = new Map<string, string | null>();
  for (const { id } of members.filter(({ presence }) => presence === "alive")) {
    const host = await call("hostState", {}, id).catch(() => null);
    reasons.set(id, host?.rebootReason ?? null);
  }
  return reasons;
}

function hasWork({ steps, older_keys, release }: UpgradePlan): boolean {
  return steps.length > 0 || older_keys > 0 || release !== null;
}

export function Upgrade(): VNode {
  const plan = useAnswer(() => call("planUpgrade", {}), 30);
  const toast = useToast();
  const obstacle = plan.value?.blocked;
  const options = { accept_downtime: Boolean(plan.value?.interruption) };
  return (
    <ConfirmDialog
      title="Upgrade Ceph"
      submit="Upgrade"
      phrase={confirmationOf("upgrade", options)}
      ready={plan.value !== undefined && !obstacle && !plan.refusal}
      onConfirm={async (typed, report) => {
        const outcome = await change("upgrade", options, { typed, report });
        for (const warning of outcome.result.warnings) toast(labelled("Note", warning), "warning");
        return outcome;
      }}
    >
      <Shown answer={plan}>
        {({ steps, warnings }) => (
          <>
            <p>
              The cluster restarts {counted(steps.length, "service")}, one at a time, and waits until all data
              is safe before each restart. Clients might pause briefly. An upgrade cannot be undone.
            </p>
            {options.accept_downtime && (
              <Notice tone="warning">
                <b>The storage will be unavailable for a while.</b> Your data stays on the disks.
              </Notice>
            )}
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
