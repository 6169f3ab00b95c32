import type { VNode } from "preact";
import { openAdmissionWarning } from "../../mesh/admission-text.ts";
import type { StatusReport } from "../../status/contract.ts";
import { recoveryText } from "../../status/recovery-text.ts";
import { call } from "./api.ts";
import { Copies, FreeSpace } from "./capacity.tsx";
import { useAnswer } from "./hooks.ts";
import { Pending } from "./joining.tsx";
import { Nodes } from "./nodes.tsx";
import { Section, Shown } from "./parts.tsx";

/** Members whose jobs the page asks for, one request each. */
const mostAsked = 16;

export function Overview({ status }: { readonly status: StatusReport }): VNode {
  const capacity = useAnswer(() => call("capacity", {}), 5);
  const { health } = status;
  return (
    <>
      {status.cluster?.admission.mode === "auto" && (
        <Section title="Open to new machines">
          <p class="warning">{openAdmissionWarning.join(" ")}</p>
        </Section>
      )}
      <Pending nodes={status.pending} />
      <Nodes status={status} usage={capacity.value?.osds ?? []} />
      <Work status={status} />
      {status.disks.length === 0 ? (
        <Section title="Next step">
          <p>
            <a href="#disks">Add disks</a> to store data. With a disk in each of three nodes, the cluster
            survives the failure of any one node.
          </p>
        </Section>
      ) : (
        <div class="cards wide">
          <Section title="Capacity">
            <Shown answer={capacity}>{(report) => <FreeSpace report={report} usage={health?.usage} />}</Shown>
          </Section>
          <Section title="Copies">
            <Shown answer={capacity}>{(report) => <Copies report={report} />}</Shown>
          </Section>
        </div>
      )}
    </>
  );
}

interface Task {
  readonly id: string;
  readonly text: string;
  /** Undefined where nobody can tell. */
  readonly percent?: number;
}

function Work({ status }: { readonly status: StatusReport }): VNode | null {
  const asked = useAnswer(() => tasksOf(status), 3).value ?? [];
  const recovery = status.health?.recovery;
  const tasks: Task[] =
    recovery === undefined
      ? asked
      : [{ id: "recovery", text: recoveryText(recovery), percent: recovery.percent }, ...asked];
  if (tasks.length === 0) return null;
  return (
    <Section title="In progress">
      <ul class="lines">
        {tasks.map(({ id, text, percent }) => (
          <li key={id}>
            <progress aria-label="Progress" max={100} value={percent} /> {text}
          </li>
        ))}
      </ul>
    </Section>
  );
}

/** Open decisions and running jobs; the health says who does not answer. */
async function tasksOf({ members }: StatusReport): Promise<Task[]> {
  const decided = call("plan", {}).then(({ open }) =>
    open.map(({ id, reason, trouble }) => ({
      id,
      text: trouble === null ? reason : `${reason} (${trouble})`,
    })),
  );
  const jobs = members
    .filter(({ presence }) => presence === "alive")
    .slice(0, mostAsked)
    .map(async (member) =>
      (await call("jobs", {}, member.id))
        .filter(({ state }) => state === "running")
        .map(({ id, kind, step, progress }) => ({
          id,
          text: `${member.name}, ${kind.replaceAll(".", " ")}: ${step}`,
          percent: progress,
        })),
    );
  const answers = await Promise.allSettled([decided, ...jobs]);
  return answers.flatMap((answer): Task[] => (answer.status === "fulfilled" ? answer.value : []));
}
