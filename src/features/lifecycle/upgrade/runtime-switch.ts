import { readlink } from "node:fs/promises";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { UnitDirectory } from "#ceph/runner/unit-directory.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { isPackageOnTrial } from "#node/installation/package-trial.ts";
import { previousPackage } from "#node/installation/previous-package.ts";
import { removeUnusedRuntimes } from "#node/installation/unused-runtimes.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { activeRuntime, runtimeOfExecutable, runtimeOverride, systemRuntime } from "#process/runtime.ts";
import { runningBuild } from "#version/build.ts";
import { newSeries, unapproved, type Versions } from "#version/series.ts";
import { upgradeAdvice } from "./mixed-releases.ts";
import { refusalCondition } from "./runtime-refusal.ts";
import { publishUnfinishedUpdate } from "./way-back.ts";

interface PendingSeries {
  readonly name: string;
  readonly installed: Versions;
  readonly running: Versions;
  /** The distribution's programs keep getting its fixes, but an earlier package's programs get none. */
  readonly getsFixes: boolean;
}

const releasePending = defineCondition<PendingSeries>({
  code: "UPGRADE_PENDING",
  severity: ({ getsFixes }) => (getsFixes ? "info" : "warning"),
  problem: ({ name, installed, running, getsFixes }) =>
    say`Ceph ${installed.ceph} and etcd ${installed.etcd} are installed on ${name}, which keeps running Ceph ${running.ceph} and etcd ${running.etcd}${getsFixes ? "" : " without new security fixes"} until you upgrade the cluster`,
  advice: upgradeAdvice,
});

const restartPending = defineCondition<{ name: string; daemons: readonly string[] }>({
  code: "UPGRADE_PENDING",
  severity: "info",
  problem: ({ name, daemons }) =>
    say`These {daemons|services} on ${name} still run the binaries of an earlier package: ${daemons.join(", ")}`,
  advice: upgradeAdvice,
});

/** The setting that names the build with which all daemons have worked. */
export const provenBuildSetting = "upgrade.proven-build";

/** Activates this node's pending runtime once the cluster has approved its series, even if the node was offline then. */
export class RuntimeSwitch implements Resident {
  readonly #node: NodeContext;
  /** Null until the daemons have been checked. */
  #outdated: readonly string[] | null = null;
  #work: Promise<void> = Promise.resolve();

  constructor(node: NodeContext) {
    this.#node = node;
  }

  follow(): Promise<void> {
    this.#work = this.#work
      .then(() => this.#reconcile())
      .finally(() => publishUnfinishedUpdate(this.#node))
      .catch((error: unknown) =>
        this.#node.log.warn(
          { error: messageOf(error) },
          "could not check which installed version of Ceph this node should run",
        ),
      );
    return this.#work;
  }

  stop(): Promise<void> {
    return this.#work;
  }

  conditions(): Condition[] {
    const { cephRuntime, versions, settings } = this.#node;
    const { name, snap } = settings;
    const { refusal } = cephRuntime;
    if (refusal !== null) return [refusalCondition({ name, snap, refusal })];
    const { pending, isUpdateUnfinished } = cephRuntime;
    const approvals = this.#node.cluster?.document.view().settings ?? {};
    const awaitsApproval =
      pending !== null && unapproved(newSeries([versions], pending), approvals).length > 0;
    // The rollouts report an unfinished update, because their advice depends on whether its programs have failed.
    if (isUpdateUnfinished && !awaitsApproval) return [];
    if (pending !== null) {
      const getsFixes = activeRuntime() === systemRuntime;
      return [releasePending.raise({ name, installed: pending, running: versions, getsFixes })];
    }
    return this.#outdated?.length ? [restartPending.raise({ name, daemons: this.#outdated })] : [];
  }

  async #reconcile(): Promise<void> {
    const { cluster, cephRuntime, settings } = this.#node;
    if (cluster === null || isPackageOnTrial(settings.stateDir)) return;
    const isProven = cluster.document.view().settings[provenBuildSetting] === runningBuild;
    if (previousPackage(settings.stateDir) !== null && (isProven || !cephRuntime.isUpdateUnfinished)) {
      await cephRuntime.finishUpdate();
      this.#outdated = null;
      cluster.reconcilers.publishFacts();
    }
    const { pending, candidate, versions } = cephRuntime;
    const series = pending === null ? [] : newSeries([versions], pending);
    if (
      pending !== null &&
      candidate === null &&
      unapproved(series, cluster.document.view().settings).length === 0
    ) {
      await cephRuntime.activatePending();
      this.#outdated = null;
      cluster.reconcilers.publishFacts();
    }
    // No daemon can become outdated unless the active runtime changes.
    if (this.#outdated?.length === 0) return;
    const { deps } = cluster.deps.cephNode;
    const before = this.#outdated;
    this.#outdated = await outdatedUnits(deps);
    // A runtime can only have become unused if a daemon has left it.
    if (before?.join() === this.#outdated.join()) return;
    for (const runtime of await removeUnusedRuntimes(deps.paths.supervisors)) {
      this.#node.log.info({ runtime }, "deleted a Ceph runtime that is no longer used");
    }
  }
}

/** The daemons of this node, such as `osd.3`, that run from another runtime or that their supervisor would restart from one. */
export async function outdatedUnits(
  { runner, paths }: Pick<DaemonDeps, "runner" | "paths">,
  runtime: string = activeRuntime(),
): Promise<string[]> {
  const outdated: string[] = [];
  for (const { unit, pid, state } of await runner.list()) {
    const directory = new UnitDirectory(paths.supervisors, unit);
    const used =
      state === "stopped" ? undefined : ((await runtimeOfProcess(pid)) ?? (await directory.runtime()));
    const isOther =
      used !== undefined && used !== runtime && used !== (await directory.requiredRuntime(runtime));
    // A daemon counts as outdated until its trial has ended.
    if (isOther || runtimeOverride(unit) !== undefined) outdated.push(unit);
  }
  return outdated;
}

/** Undefined if the process has ended or has not started its daemon yet. */
async function runtimeOfProcess(pid: number | null): Promise<string | undefined> {
  const executable = pid === null ? null : await readlink(`/proc/${pid}/exe`).catch(() => null);
  // For a moment after its start, a daemon's process still runs the shell or a tool that prepares the start.
  if (executable === null || /\/(?:(?:ba|da)?sh|(?:gnu)?env|coreutils|setpriv|unshare)$/.test(executable))
    return undefined;
  return runtimeOfExecutable(executable);
}
