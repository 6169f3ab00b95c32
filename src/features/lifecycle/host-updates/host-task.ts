import { Exclusive } from "#ceph/disks/exclusive.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { hostTaskDirectory } from "#node/installation/package-trial.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { withoutSecrets } from "#process/redact.ts";
import { runningBuild } from "#version/build.ts";
import type { HostState } from "./contract.ts";
import { type LocalHost, localHost } from "./local-host.ts";
import { neededReboot, readSystemState } from "./system-state.ts";
import { readProgress, readTask, type StoredTask, writeProgress, writeTask } from "./task-files.ts";
import { taskState } from "./task-state.ts";
import { reachesPeer } from "./trial-report.ts";

/** `id` must not contain a line break. */
export type HostTask = { readonly id: string } & (
  | { readonly action: "install"; readonly build: string; readonly file: string }
  | { readonly action: "system-updates"; readonly downloadOnly?: boolean }
  | { readonly action: "reboot" }
);

type Member = Pick<MemberContext, "options" | "self" | "journal" | "presence">;
type Settings = MemberContext["options"]["settings"];

/** A request can be repeated only while its decision is open, so a short memory of IDs is enough. */
const rememberedTasks = 100;
const starts = new Exclusive();

/**
 * Records a task durably, and starts it outside microcephd. A task runs at most once for each ID. Throws USAGE if this
 * installation cannot perform the task, and NOT_READY while another task or dpkg is running.
 */
export function startHostTask(
  cluster: Member,
  task: HostTask,
  host: LocalHost = localHost(cluster.options.settings),
): Promise<void> {
  return startTask(cluster.options.settings, task, host, () => reachesPeer(cluster));
}

export function startTask(
  settings: Settings,
  task: HostTask,
  host: LocalHost,
  hasPeers: () => boolean,
): Promise<void> {
  const directory = hostTaskDirectory(settings.stateDir);
  return starts.run([directory], async () => {
    const last = await readTask(directory);
    if (last?.earlier.includes(task.id)) return;
    const stored = last?.id === task.id ? last : await recordTask(settings, task, last, host, hasPeers);
    if ((await taskState(directory, stored, host.bootId)).state !== "running") return;
    if (stored.action === "reboot") await rebootOnce(directory, stored.id, host);
    else await host.runScript("start", directory);
  });
}

/** The ID of the task that downloads the system's updates for a turn. The script host-task knows this suffix too. */
export function downloadTaskId(turn: string): string {
  return `${turn}-download`;
}

/** Like `startHostTask`. A deposed leader's late request is refused, because it would replace a later task's record. */
export async function startDownload(
  cluster: Member,
  turn: string,
  host: LocalHost = localHost(cluster.options.settings),
): Promise<void> {
  if (
    !cluster.journal
      .openEntries()
      .some(({ id, agent, handed }) => id === turn && agent === cluster.self && !handed)
  )
    throw new MicrocephError(
      "NOT_READY",
      `${cluster.options.settings.name} does not know that it is its turn`,
    );
  await startHostTask(
    cluster,
    { id: downloadTaskId(turn), action: "system-updates", downloadOnly: true },
    host,
  );
}

async function recordTask(
  { name, stateDir }: Settings,
  task: HostTask,
  last: StoredTask | null,
  host: LocalHost,
  hasPeers: () => boolean,
): Promise<StoredTask> {
  const directory = hostTaskDirectory(stateDir);
  if (task.action === "reboot" && !host.canReboot)
    throw new MicrocephError("USAGE", `this installation cannot reboot ${name}. Reboot the host yourself`);
  if (task.action !== "reboot" && host.installation !== "deb")
    throw new MicrocephError("USAGE", notDeb(name));
  // A reboot that never happened must not block all later tasks.
  if (last !== null && last.action !== "reboot") {
    const { state, step } = await taskState(directory, last, host.bootId);
    if (state === "running")
      throw new MicrocephError("NOT_READY", `an earlier update of ${name} is still ${step}`);
  }
  if (task.action === "reboot" && host.isDpkgBusy())
    throw new MicrocephError("NOT_READY", `${name} cannot reboot yet, because apt or dpkg is running there`);
  if (task.action === "reboot" && host.installation === "deb") {
    const obstacle = (await host.runScript("check-reboot", directory)).trim();
    if (obstacle !== "")
      throw new MicrocephError("NOT_READY", `${name} cannot reboot yet, because ${obstacle}`);
  }
  const stored: StoredTask = {
    build: "",
    file: "",
    downloadOnly: false,
    ...task,
    bootId: host.bootId,
    hadPeers: hasPeers(),
    earlier: last === null ? [] : [last.id, ...last.earlier].slice(0, rememberedTasks),
  };
  await writeTask(directory, stored);
  return stored;
}

async function rebootOnce(directory: string, id: string, host: LocalHost): Promise<void> {
  if ((await readProgress(directory, id)).phase !== "") return;
  const progress = await host.reboot().then(
    () => ({ phase: "rebooting", error: "" }),
    (error: unknown) => ({ phase: "failed", error: messageOf(error) }),
  );
  await writeProgress(directory, id, progress);
}

/**
 * Fails a reboot that was recorded but never requested, because microcephd was killed in between. It is not requested
 * now, because the cluster may no longer be able to spare this host.
 */
export function interruptedRebootReconciler(
  { options }: Pick<MemberContext, "options">,
  host: LocalHost = localHost(options.settings),
): Reconciler {
  return {
    triggers: [],
    failureMessage: "could not check the reboot of this host",
    run: async () => {
      if (!host.canReboot) return;
      const directory = hostTaskDirectory(options.settings.stateDir);
      await starts.run([directory], async () => {
        const task = await readTask(directory);
        if (task?.action !== "reboot" || task.bootId !== host.bootId) return;
        if ((await readProgress(directory, task.id)).phase !== "") return;
        const error = "microcephd was interrupted before it could reboot the host";
        await writeProgress(directory, task.id, { phase: "failed", error });
      });
    },
  };
}

/** Why the package in `file` cannot be installed on this host now; null if it can. This installs nothing. */
export async function installObstacle(
  cluster: Pick<MemberContext, "options">,
  file: string,
  host: LocalHost = localHost(cluster.options.settings),
): Promise<string | null> {
  const { name, stateDir } = cluster.options.settings;
  if (host.installation !== "deb") return notDeb(name);
  return (await host.runScript("check", hostTaskDirectory(stateDir), file)).trim() || null;
}

function notDeb(name: string): string {
  return `MicroCeph Mesh cannot install packages on ${name}, because it was not installed there from the Debian package`;
}

export async function readHostState(
  settings: Settings,
  host: LocalHost = localHost(settings),
): Promise<HostState> {
  const { installation, canReboot, bootId } = host;
  const directory = hostTaskDirectory(settings.stateDir);
  const stored = await readTask(directory);
  // The script surveys the system before it ends a task, so this order never pairs an ended task with an older survey.
  const task = stored === null ? null : await taskState(directory, stored, bootId);
  const system = await readSystemState(directory, bootId, Date.now());
  return {
    installation,
    canReboot,
    build: runningBuild,
    bootId,
    rebootReason: neededReboot(system)?.reason ?? null,
    systemUpdates: system.updates,
    task: task && { ...task, error: withoutSecrets(task.error) },
  };
}
