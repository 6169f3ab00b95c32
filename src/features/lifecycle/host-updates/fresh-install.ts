import { MicrocephError } from "#errors/microceph-error.ts";
import type { NodeWork } from "#node/define-job.ts";
import { hostTaskDirectory } from "#node/installation/package-trial.ts";
import { pollUntil } from "#process/wait-until.ts";
import { runningBuild } from "#version/build.ts";
import { isEarlierBuild } from "#version/build-order.ts";
import { shortBuild } from "#version/build-text.ts";
import { startTask } from "./host-task.ts";
import { localHost } from "./local-host.ts";
import { readTask, writeReport } from "./task-files.ts";
import { taskState } from "./task-state.ts";

/**
 * Installs a later build on a node without a cluster. The installation restarts microcephd, and the resumed job must
 * call this again. Throws RELEASE_REFUSED.
 * @param download returns the path of the verified package
 */
export async function installWhileFresh(
  build: string,
  download: () => Promise<string>,
  { id, daemon, signal, report }: NodeWork,
): Promise<void> {
  const { settings } = daemon;
  const [directory, host] = [hostTaskDirectory(settings.stateDir), localHost(settings)];
  const isFresh = (): boolean => daemon.membership.lifecycle.state === "fresh";
  if ((await readTask(directory))?.id !== id) {
    if (!isFresh() || runningBuild === null || !isEarlierBuild(runningBuild, build)) return;
    const file = await download();
    // A member is updated only in its turn.
    if (!isFresh()) return;
    await startTask(settings, { id, action: "install", build, file }, host, () => false);
  }
  const hasEnded = async (): Promise<true | undefined> => {
    const task = await readTask(directory);
    if (task?.id !== id) return true;
    const { state, step, error } = await taskState(directory, task, host.bootId);
    if (state === "succeeded") return true;
    if (state !== "running") {
      const problem = `${settings.name} could not install version ${shortBuild(build)}`;
      throw new MicrocephError("RELEASE_REFUSED", `${problem}: ${error}`);
    }
    report(5, step);
    // On a fresh node, a new daemon passes its trial by resuming this job. A member's reconciler reports for itself.
    if (isFresh()) await writeReport(directory, runningBuild ?? "unknown", "");
    await host.runScript("start", directory);
    return undefined;
  };
  await pollUntil(hasEnded, { deadlineMs: Number.POSITIVE_INFINITY, intervalMs: 2_000, signal });
}
