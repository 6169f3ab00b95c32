import { Power } from "lucide";
import type { VNode } from "preact";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { ShutdownReport } from "#features/cluster/shutdown/contract.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { continueAt } from "../account/handover.ts";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { Button, DialogButton } from "../kit/button.tsx";
import { Dialog } from "../kit/dialog.tsx";
import { Refused, Shown } from "../kit/feedback.tsx";
import { Check } from "../kit/form.tsx";
import { ConfirmDialog } from "../kit/form-dialog.tsx";
import { Card, Facts, Notice, View } from "../kit/layout.tsx";
import { isPreparingRollout } from "../model/update-jobs.ts";
import { useViewer } from "../session.tsx";
import { Plan } from "./plan.tsx";
import { Rollout } from "./updates/rollout.tsx";
import { Updates } from "./updates/update-offer.tsx";
import { Versions } from "./updates/versions.tsx";
import { useRunningJobs, Work } from "./work.tsx";

export function System(): VNode {
  const { value, refusal } = useAnswer(() => call("rolloutStatus", {}), 2);
  const rollout = value?.rollout ?? null;
  const isRunning = rollout?.state === "running";
  const jobs = useRunningJobs();
  const isBusy = isRunning || value?.preparation !== undefined || isPreparingRollout(jobs);
  const shutDown = (
    <DialogButton label="Shut down" icon={Power} tone="danger">
      <ShutDown />
    </DialogButton>
  );
  return (
    <View title="Updates and power" lead="The cluster updates and reboots its nodes one at a time.">
      {refusal === undefined ? rollout && <Rollout rollout={rollout} /> : <Refused refusal={refusal} />}
      {!isRunning && <Work jobs={jobs} />}
      <Updates isBusy={isBusy} />
      <Versions isBusy={isBusy} />
      <Card title="Shut the cluster down" actions={shutDown}>
        <p class="quiet">
          This stops all nodes in a safe order. Use it before a planned power cut, or before you move the
          machines. To start the cluster again, switch the nodes on in any order.
        </p>
      </Card>
    </View>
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
        const { result } = await change(
          "shutDownCluster",
          { keep_power: fields.checked("keep") },
          { typed, report },
        );
        return <ShutDownResult report={result} />;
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
