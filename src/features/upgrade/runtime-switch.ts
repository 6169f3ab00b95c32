import { readlink } from "node:fs/promises";
import type { Runner } from "../../ceph/runner/runner.ts";
import { messageOf } from "../../errors/microceph-error.ts";
import type { NodeContext, Resident } from "../../node/node-context.ts";
import { removeUnusedRuntimes } from "../../node/unused-runtimes.ts";
import { activeRuntime, runtimeOfExecutable } from "../../process/runtime.ts";
import { majorOf } from "../../version/runtime-choice.ts";
import { info } from "../status/condition.ts";
import type { Condition } from "../status/contract.ts";

/** The setting that holds the newest Ceph release, such as `20`, that `cluster upgrade run` has approved. */
export const approvedReleaseSetting = "upgrade.approved-release";

/** Activates this node's pending runtime once the cluster has approved its release, even if the node was offline then. */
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
      .catch((error: unknown) =>
        this.#node.log.warn({ error: messageOf(error) }, "could not reconcile the Ceph runtime"),
      );
    return this.#work;
  }

  stop(): Promise<void> {
    return this.#work;
  }

  conditions(): Condition[] {
    const { cephRuntime, versions, settings } = this.#node;
    const next = "Install the same package on every member, then run: microceph cluster upgrade run";
    if (cephRuntime.pending !== null) {
      const text = `Ceph ${cephRuntime.pending.ceph} is installed on ${settings.name}, which keeps running Ceph ${versions.ceph} until you upgrade the cluster. ${next}`;
      return [info("UPGRADE_PENDING", text)];
    }
    if (this.#outdated === null || this.#outdated.length === 0) return [];
    const text = `These daemons on ${settings.name} still run the binaries of an earlier package: ${this.#outdated.join(", ")}. ${next}`;
    return [info("UPGRADE_PENDING", text)];
  }

  async #reconcile(): Promise<void> {
    const { cluster, cephRuntime } = this.#node;
    if (cluster === null) return;
    const approved = Number(cluster.document.view().settings[approvedReleaseSetting] ?? 0);
    if (cephRuntime.pending !== null && majorOf(cephRuntime.pending.ceph) <= approved) {
      await cephRuntime.activatePending();
      this.#outdated = null;
      cluster.upkeep.publishFacts();
    }
    // No daemon can become outdated unless the active runtime changes.
    if (this.#outdated?.length === 0) return;
    const { runner, paths } = cluster.deps.cephNode.deps;
    this.#outdated = await outdatedUnits(runner);
    for (const runtime of await removeUnusedRuntimes(paths.supervisors)) {
      this.#node.log.info({ runtime }, "deleted a Ceph runtime that is no longer used");
    }
  }
}

/** The running daemons of this node, such as `osd.3`, whose executable is not from this runtime. */
export async function outdatedUnits(
  runner: Pick<Runner, "list">,
  runtime: string = activeRuntime(),
): Promise<string[]> {
  const outdated: string[] = [];
  for (const { unit, pid } of await runner.list()) {
    const executable = pid === null ? null : await readlink(`/proc/${pid}/exe`).catch(() => null);
    // For a moment after its start, a daemon's process still runs the shell or env(1).
    if (executable === null || /\/(?:(?:ba|da)?sh|env|coreutils)$/.test(executable)) continue;
    if (runtimeOfExecutable(executable) !== runtime) outdated.push(unit);
  }
  return outdated;
}
