import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { AdmissionMode } from "#api/contract/mesh-status.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { DialogButton } from "../kit/button.tsx";
import { Choice } from "../kit/form.tsx";
import { ConfirmDialog } from "../kit/form-dialog.tsx";
import { Card, Notice } from "../kit/layout.tsx";
import { localTime } from "../model/words.ts";
import { AddMachine } from "./add-machine.tsx";

const openSeconds = 3600;
const modes = [
  { value: "approve", label: "Ask for approval", hint: "New nodes wait until you approve them." },
  { value: "closed", label: "Admit no nodes", hint: "New nodes cannot join." },
  {
    value: "auto",
    label: "Admit every node for one hour",
    hint: "Any new machine on this network can join and read all data.",
  },
] as const;

export function Admission(): VNode | null {
  const admission = useStatus().cluster?.admission;
  if (admission === undefined) return null;
  const { mode, until, isFounding } = admission;
  const text = isFounding
    ? "New machines on this network join by themselves until the cluster stores its first data."
    : modes.find(({ value }) => value === mode)?.hint;
  const actions = (
    <>
      <DialogButton label="Add a machine">
        <AddMachine />
      </DialogButton>
      <DialogButton label="Change" name="Change who may join">
        <ChangeAdmission initial={mode === "auto" ? "approve" : mode} />
      </DialogButton>
    </>
  );
  return (
    <Card title="New nodes" actions={actions}>
      <Notice tone={mode === "auto" && !isFounding ? "warning" : "info"}>
        {text}{" "}
        {mode === "auto" &&
          until !== null &&
          `From ${localTime(until)}${isFounding ? " at the latest" : ""}, new nodes need your approval.`}
      </Notice>
    </Card>
  );
}

function ChangeAdmission({ initial }: { readonly initial: AdmissionMode }): VNode {
  const [mode, setMode] = useState(initial);
  const request = mode === "auto" ? { mode, forSeconds: openSeconds } : { mode };
  return (
    <ConfirmDialog
      title="Who may join"
      submit="Save"
      phrase={confirmationOf("setAdmission", request)}
      onConfirm={(typed) => change("setAdmission", request, { typed })}
    >
      <Choice label="When a new node appears" name="mode" options={modes} value={mode} onChange={setMode} />
    </ConfirmDialog>
  );
}
