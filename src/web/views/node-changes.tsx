import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Outcome } from "#api/contract/outcome.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { MemberRef } from "#health/condition.ts";
import type { Remedy } from "#health/remedies.ts";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { type Report, useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { ConfirmDialog } from "../kit/form-dialog.tsx";
import { Notice, Prose } from "../kit/layout.tsx";
import { useToast } from "../kit/toast.tsx";
import { fewestRedundantNodes, lossObstacle, remainingNodesText } from "../model/node-loss.ts";
import { labelled } from "../model/words.ts";
import { Plan } from "./plan.tsx";

interface MemberProps {
  readonly member: MemberRef;
}

export function endMaintenance({ id }: MemberRef, report: Report): Promise<Outcome> {
  return change("maintenance", { node: id, status: "non-maintenance" }, { report });
}

export function StartMaintenance({ member: { id, name } }: MemberProps): VNode {
  const request = { node: id, status: "maintenance" } as const;
  // Each dry run is a job, so it is rarely repeated. The real run checks again.
  const plan = useAnswer(
    async () => (await change("maintenance", { ...request, dry_run: true })).result,
    600,
  );
  return (
    <ConfirmDialog
      title={`Start maintenance of ${name}`}
      submit="Start maintenance"
      phrase={null}
      ready={plan.value !== undefined && !plan.refusal}
      onConfirm={(_, report) => change("maintenance", request, { report })}
    >
      <p class="quiet">
        The other nodes take over, and the cluster waits for {name} instead of moving its data. You can then
        restart the node or switch it off.
      </p>
      <Shown answer={plan}>
        {({ outlook, warnings, steps }) => (
          <Plan
            when={`While ${name} is off`}
            outlook={outlook}
            warnings={warnings}
            steps={steps.map((step) => step.name)}
          />
        )}
      </Shown>
    </ConfirmDialog>
  );
}

export function TakeBack({ member: { id, name }, missing }: Remedy<"takeBack">["args"]): VNode {
  const toast = useToast();
  const request = { node: id, consent: missing.length > 0 };
  return (
    <ConfirmDialog
      title={`Take ${name} back`}
      submit="Take back"
      phrase={confirmationOf("takeBack", request)}
      onConfirm={async (typed, report) => {
        const outcome = await change("takeBack", request, { typed, report });
        for (const warning of outcome.result.warnings) toast(labelled("Note", warning), "warning");
        return outcome;
      }}
    >
      <p>
        The node gets back its name, its roles, its settings and its backups. Its disks keep their data, and
        catch up on what has changed. The former installation of {name} can no longer join the cluster.
      </p>
      <p>
        If {name} had a vote in the cluster's decisions, the node gets that vote, and with it the cluster's
        keys. Continue only if you know who reinstalled {name}.
      </p>
      {missing.length > 0 && (
        <Notice tone="warning">
          The node lacks {missing.map((osd) => `disk ${osd}`).join(", ")}. The cluster removes each missing
          disk, and restores its copies from the other disks.
        </Notice>
      )}
    </ConfirmDialog>
  );
}

export function RemoveNode({ member: { id, name } }: MemberProps): VNode {
  const { members, self, incidents } = useStatus();
  const toast = useToast();
  // The kind of removal must not change while the user reads its plan. The daemon refuses it if the node has returned.
  const [dead] = useState(() => members.some((one) => one.id === id && one.presence !== "alive"));
  const request = { node: id, dead };
  const plan = useAnswer(() => call("planRemoval", request), 30);
  const isSelf = id === self.id;
  const obstacle = dead && plan.value ? lossObstacle(plan.value.osds.length, incidents) : null;
  const staying = members.filter((one) => one.id !== id);
  const isInMaintenance = members.some((one) => one.id === id && one.maintenance);
  return (
    <ConfirmDialog
      title={`Remove ${name}`}
      submit="Remove node"
      phrase={confirmationOf("removeMember", { ...request, node: name })}
      ready={plan.value !== undefined && !plan.value.refused && !plan.refusal && !isSelf && obstacle === null}
      onConfirm={async (typed, report) => {
        const outcome = await change("removeMember", request, { typed, report });
        const { warning } = outcome.result;
        if (warning) toast(labelled("Note", warning), "warning");
        return outcome;
      }}
    >
      <p class="quiet">
        {dead
          ? `If only the system disk of ${name} has failed, reinstall the node and take it back, which keeps the data on its disks. Remove ${name} only if it is permanently lost. The cluster stops using the copies on the node's disks, but does not erase them. The node cannot return without being set up again.`
          : `The cluster moves the data of ${name} to the other nodes, and erases its disks. That can take a day, and the node stays in the list until then.`}
      </p>
      {isSelf && (
        <Notice tone="info">{name} serves this page. To remove it, open the page of another node.</Notice>
      )}
      {dead && isInMaintenance && (
        <Notice tone="warning">{name} is off for maintenance, so it might come back.</Notice>
      )}
      <Shown answer={plan}>
        {({ outlook, steps, refused, osds, dependents = [] }) => (
          <>
            {!refused && <p>{remainingNodesText(staying)}</p>}
            {!outlook && osds.length > 0 && (
              <Notice tone="warning">The effect on your data is unknown.</Notice>
            )}
            {dependents.map((text) => (
              <Notice key={text} tone="warning">
                <Prose text={text} />
              </Notice>
            ))}
            <Plan
              when="Your data afterwards"
              outlook={outlook}
              dependsOnOneNode={staying.length < fewestRedundantNodes}
              steps={steps}
              refused={obstacle === null ? refused : { code: "DATA_AT_RISK", message: obstacle }}
              ifNeeded="The other nodes cannot hold all copies of your data. Add a node with a disk first."
            />
          </>
        )}
      </Shown>
    </ConfirmDialog>
  );
}
