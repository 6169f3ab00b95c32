import type { TaskState } from "./contract.ts";
import { readProgress, type StoredTask } from "./task-files.ts";

/** The phases of packaging/deb/host-task, and of a reboot, in words. */
const steps: Readonly<Record<string, string>> = {
  preparing: "saving the installed package",
  installing: "installing the package",
  trial: "testing the new version",
  activating: "activating the new version",
  restoring: "returning to the previous package",
  restored: "starting the previous version",
  downloading: "downloading the system's updates",
  upgrading: "installing the system's updates",
  rebooting: "rebooting",
};

export async function taskState(directory: string, task: StoredTask, bootId: string): Promise<TaskState> {
  const { id, action } = task;
  const { phase, ...fault } = await readProgress(directory, id);
  if (phase === "succeeded" || phase === "rolled-back" || phase === "failed")
    return { id, action, state: phase, step: "", ...fault };
  if (action === "reboot" && bootId !== task.bootId)
    return { id, action, state: "succeeded", step: "", ...fault };
  return { id, action, state: "running", step: steps[phase] ?? "starting", ...fault };
}
