import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { InventoryDisk } from "../../../api/contract/disks.ts";
import type { MemberStatus } from "../../../api/contract/mesh-status.ts";
import { bytes, naturally } from "../../../cli/render/words.ts";
import type { DiskReport } from "../../disks/contract.ts";
import type { StatusReport } from "../../status/contract.ts";
import { Advice } from "./advice.tsx";
import { call, finish, Refusal } from "./api.ts";
import { type Tell, useAction, useAnswer } from "./hooks.ts";
import { Progress, Refused, Section } from "./parts.tsx";

export function Disks({ status }: { readonly status: StatusReport }): VNode {
  const { value = [], refusal } = useAnswer(() => call("diskInventory", {}), 3);
  return (
    <>
      <Refused refusal={refusal} />
      {[...status.members]
        .sort((a, b) => naturally(a.name, b.name))
        .map((member) => (
          <NodeDisks
            key={member.id}
            member={member}
            used={status.disks.filter(({ location }) => location === member.name)}
            found={value.find(({ location }) => location === member.name)?.disks ?? []}
          />
        ))}
      <Advice />
      <p class="quiet">
        This page never erases a disk. To erase and add a disk that contains old data, run{" "}
        <code>microceph disk add PATH --wipe</code> on its node.
      </p>
    </>
  );
}

interface NodeDisksProps {
  readonly member: MemberStatus;
  readonly used: StatusReport["disks"];
  readonly found: readonly InventoryDisk[];
}

function NodeDisks({ member, used, found }: NodeDisksProps): VNode {
  const action = useAction();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const add = async (path: string, tell: Tell): Promise<void> => {
    setWarnings([]);
    const { result } = await finish(await call("addDisks", { path: [path] }, member.id), tell, member.id);
    const { report, warnings = [] } = result as DiskReport;
    setWarnings(warnings);
    const failed = report.find((line) => line.report === "Failure");
    if (failed !== undefined) throw new Refusal("", failed.error);
  };
  const others = found.filter(
    ({ path, device }) => !used.some((one) => one.path === path || one.path === device),
  );
  const offer = (label: string, path: string, question: string): VNode => (
    <button
      type="button"
      disabled={action.step !== null || member.presence !== "alive"}
      onClick={() => confirm(question) && action.run((tell) => add(path, tell))}
    >
      {label}
    </button>
  );
  return (
    <Section title={`Disks of ${member.name}`}>
      <ul class="lines">
        {used.map(({ osd, path, state = "running", reason }) => (
          <li key={osd} class="row apart">
            <span>
              <b>osd.{osd}</b> {path} <small>{reason}</small>
            </span>
            <span class={state === "running" ? "ok" : "warning"}>{state}</span>
          </li>
        ))}
        {others.map(({ path, device, model, sizeBytes, available, reasons }) => (
          <li key={path} class="row apart">
            <span>
              <b>{device}</b> {bytes(sizeBytes, " ")} {model}
            </span>
            {available ? (
              offer(
                `Add ${device}`,
                path,
                `Use the whole disk ${device} (${bytes(sizeBytes, " ")}) on ${member.name} for the cluster's data?`,
              )
            ) : (
              <small>{reasons.join("; ")}</small>
            )}
          </li>
        ))}
        {!others.some(({ available }) => available) && (
          <li class="row apart">
            <span class="quiet">
              No empty disk is available. To try the cluster out, you can use a file instead.
            </span>
            {offer(
              "Add a 4 GiB file",
              "loop,4G,1",
              `Create a file of 4 GiB on ${member.name} and use it as a disk?`,
            )}
          </li>
        )}
      </ul>
      <Progress action={action} />
      {warnings.map((warning) => (
        <p key={warning} role="alert" class="warning">
          Warning: {warning}
        </p>
      ))}
    </Section>
  );
}
