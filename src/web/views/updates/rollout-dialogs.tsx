import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { RolloutPlan, UpdateRequest } from "#features/lifecycle/rollouts/contract.ts";
import { listed } from "#features/storage/capacity/words.ts";
import type { RolloutScope } from "#health/remedies.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useAnswer } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { Check, Choice } from "../../kit/form.tsx";
import { ConfirmDialog } from "../../kit/form-dialog.tsx";
import { Lines, Notice, Prose } from "../../kit/layout.tsx";
import { RefusalText } from "../../kit/refusal-text.tsx";
import { Refusal } from "../../model/refusal.ts";
import { planPhases } from "../../model/rollout.ts";
import { linkTo } from "../../router.ts";

type Reboot = UpdateRequest["reboot"];

const updateChoices = [
  {
    value: "if-needed",
    label: "Also update the operating system, and reboot the nodes that need it",
    hint: "This is recommended, because the operating system needs security fixes too.",
  },
  { value: "always", label: "Also update the operating system, and reboot every node" },
  { value: "never", label: "Install only the new version" },
] as const;

/** `scope` describes a failed update. The dialog preselects system updates only if that update included them. */
export function RunUpdate({ scope }: { readonly scope?: RolloutScope }): VNode {
  const [reboot, setReboot] = useState<Reboot>(
    scope?.systemUpdates === false ? "never" : (scope?.reboot ?? "if-needed"),
  );
  return (
    <RolloutDialog
      title="Update the cluster"
      submit="Update"
      update
      reboot={reboot}
      systemUpdates={reboot !== "never"}
    >
      <p>
        This installs the new version on all nodes. A node on which it does not work returns to its previous
        version, and the update stops. <b>Ceph, the storage software, cannot be downgraded</b>, so a finished
        update cannot be undone.
      </p>
      <Choice
        label="What to update"
        name="reboot"
        options={updateChoices}
        value={reboot}
        onChange={setReboot}
      />
    </RolloutDialog>
  );
}

/** The initial choices. */
interface RebootProps {
  /** The name of the only node to reboot. */
  readonly node?: string | undefined;
  readonly ifNeeded: boolean;
  readonly withUpdates?: boolean;
}

export function RebootNodes({ node, ifNeeded, withUpdates = false }: RebootProps): VNode {
  const [isConditional, setConditional] = useState(ifNeeded);
  const [systemUpdates, setSystemUpdates] = useState(withUpdates);
  return (
    <RolloutDialog
      title={`Reboot ${node ?? "the nodes"}`}
      node={node}
      submit="Reboot"
      update={false}
      reboot={isConditional ? "if-needed" : "always"}
      systemUpdates={systemUpdates}
    >
      <Check
        name="system"
        label="Update the operating system first"
        checked={withUpdates}
        onChange={setSystemUpdates}
      />
      <Check
        name="needed"
        label={node === undefined ? "Reboot only the nodes that need it" : "Reboot only if the node needs it"}
        checked={ifNeeded}
        onChange={setConditional}
      />
    </RolloutDialog>
  );
}

interface RolloutDialogProps extends Pick<RebootProps, "node"> {
  readonly title: string;
  readonly submit: string;
  readonly update: boolean;
  readonly reboot: Reboot;
  readonly systemUpdates: boolean;
  /** The choices. */
  readonly children: ComponentChildren;
}

function RolloutDialog({
  update,
  node,
  reboot,
  systemUpdates,
  children,
  ...dialog
}: RolloutDialogProps): VNode {
  const only = node === undefined ? {} : { node };
  const query = { ...only, update: `${update}`, reboot, system_updates: `${systemUpdates}` };
  // A plan probes every service, so it is rarely repeated. The real run checks again.
  const plan = useAnswer(() => call("planRollout", query), 60, JSON.stringify(query));
  // The user accepts only a downtime that the dialog shows.
  const options = { system_updates: systemUpdates, accept_downtime: (plan.value?.downtime.length ?? 0) > 0 };
  return (
    <ConfirmDialog
      {...dialog}
      phrase={confirmationOf(update ? "runUpdate" : "rebootCluster", options)}
      ready={!plan.refusal && plan.value?.refusal === null && plan.value.steps.length > 0}
      onConfirm={async (typed, report) => {
        const outcome = await (update
          ? change("runUpdate", { ...options, reboot }, { typed, report })
          : change(
              "rebootCluster",
              { ...options, ...only, if_needed: reboot === "if-needed" },
              { typed, report },
            ));
        if (outcome.kind === "unchanged") return outcome;
        location.hash = linkTo("system");
        scrollTo(0, 0);
        return outcome;
      }}
    >
      {children}
      <Shown answer={plan}>
        {(found) => <Steps plan={found} isRebootConditional={reboot === "if-needed"} />}
      </Shown>
    </ConfirmDialog>
  );
}

interface StepsProps {
  readonly plan: RolloutPlan;
  readonly isRebootConditional: boolean;
}

function Steps({
  plan: { steps, absent, downtime, delays = [], warnings = [], refusal, refused },
  isRebootConditional,
}: StepsProps): VNode {
  if (refusal !== null) {
    return (
      <Notice tone="error">
        <RefusalText
          refusal={Refusal.reported(refused ?? { code: "USAGE", message: refusal })}
          label="Not possible"
        />
      </Notice>
    );
  }
  if (steps.length === 0) return <Notice tone="ok">No node needs a reboot.</Notice>;
  return (
    <>
      <ol class="bullets" aria-label="Steps">
        {planPhases(steps, isRebootConditional).map((phase) => (
          <li key={phase}>{phase}</li>
        ))}
      </ol>
      {warnings.length > 0 && (
        <Notice tone="warning">
          <b>After this update, choose “Upgrade Ceph” to start the new programs.</b>
          {warnings.map((warning) => (
            <p key={warning}>
              <Prose text={warning} />
            </p>
          ))}
        </Notice>
      )}
      {downtime.length > 0 ? (
        <Notice tone="warning">
          <b>The storage will be unavailable for a while.</b> Your data stays on the disks.
          <Lines lines={downtime} />
        </Notice>
      ) : (
        <Notice tone="info">
          The storage stays available, apart from short pauses. A file that is being copied to a share during
          a pause might have to be copied again.
        </Notice>
      )}
      {delays.map((delay) => (
        <Notice key={delay} tone="warning">
          {delay}.
        </Notice>
      ))}
      {absent.length > 0 && (
        <Notice tone="warning">
          The update leaves out {listed(absent)}. An offline node gets the new version when it returns.
        </Notice>
      )}
    </>
  );
}
