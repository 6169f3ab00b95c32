import { kinds } from "#control/decisions.ts";
import type { Step, Undo } from "#control/engine/agent.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { type HostTask, startHostTask } from "#features/lifecycle/host-updates/host-task.ts";
import { verifiedPackage } from "#features/lifecycle/releases/distribution.ts";
import { previousPackage } from "#node/installation/previous-package.ts";
import type { AgentSteps } from "#node/member/member-context.ts";
import { type Turn, turnBody } from "./decisions.ts";
import { readHostState } from "./host-state.ts";

/** What a host's agent needs to start the task of a turn. */
export interface HostPorts {
  verifiedPackage(build: string, signal: AbortSignal): Promise<string>;
  startTask(task: HostTask): Promise<void>;
  /** The ID of the task that this host has started last. */
  lastTask(): Promise<string | undefined>;
}

/** Starts the host's task, which then runs outside microcephd. The leader polls the host for the outcome. */
export function turnSteps(host: HostPorts): ReturnType<AgentSteps> {
  async function taskOf(id: string, { action, build }: Turn, signal: AbortSignal): Promise<HostTask> {
    if (action === "reboot" || action === "system-updates") return { id, action };
    if (action !== "install" || build === null) throw new Error(`a host cannot perform the action ${action}`);
    return { id, action, build, file: await host.verifiedPackage(build, signal) };
  }

  const step: Step = async ({ entry, body }, { confirm, signal }) => {
    const turn = turnBody.parse(body);
    if ((await host.lastTask()) === entry) return { refusal: null };
    let task: HostTask;
    try {
      task = await taskOf(entry, turn, signal);
    } catch (error) {
      signal.throwIfAborted();
      return { refusal: messageOf(error) };
    }
    await confirm();
    await host.startTask(task);
    return { refusal: null };
  };
  // The daemon may have been killed after it had started the task, and before the agent stored that fact.
  const undo: Undo = async (_, entry) => (await host.lastTask()) !== entry;
  return { steps: { [kinds.turn]: step }, undo: { [kinds.turn]: undo } };
}

export const agentSteps: AgentSteps = (member) =>
  turnSteps({
    verifiedPackage: async (build, signal) => {
      const previous = previousPackage(member.options.settings.stateDir);
      return previous?.build === build ? previous.file : verifiedPackage(member, build, signal);
    },
    startTask: (task) => startHostTask(member, task),
    lastTask: async () => (await readHostState(member, member.self, AbortSignal.timeout(10_000))).task?.id,
  });
