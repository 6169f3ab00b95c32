import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { messageOf } from "#errors/microceph-error.ts";
import { existsNow } from "#files/exists.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say, thisNode } from "#health/text.ts";
import type { Resident } from "#node/node-context.ts";
import type { DaemonSettings } from "#node/settings.ts";

const noSleep = `# microcephd keeps this host awake, because it is a member of a cluster with several hosts.
[Sleep]
AllowSuspend=no
AllowHibernation=no
AllowHybridSleep=no
AllowSuspendThenHibernate=no
`;

const maySleep = defineCondition<{ error: string; snap: string | undefined }>({
  code: "HOST_MAY_SLEEP",
  severity: "info",
  isLocal: true,
  problem: ({ error }) =>
    say`if ${thisNode} has a desktop, it may suspend itself when idle, because microcephd could not forbid that: ${error}`,
  advice: ({ snap }) =>
    snap === undefined
      ? say`Turn automatic suspend off, also for the login screen.`
      : say`To permit the snap to do so, ${run("connectSleepConfig", { name: snap })}`,
});

interface SleepingNode {
  readonly settings: Pick<DaemonSettings, "runner" | "snap">;
  readonly membership: { readonly lifecycle: { readonly state: string } };
  readonly cluster: { readonly journal: { members(): { readonly size: number } } } | null;
}

/**
 * Forbids sleep while the cluster has several hosts. Desktops suspend through logind, which reads sleep.conf.d at each
 * request. Unlike an inhibitor, the file also covers a laptop's lid, and outlasts microcephd, as Ceph's daemons do.
 */
export class StayAwake implements Resident {
  readonly #node: SleepingNode;
  readonly #systemd: string;
  #applied: boolean | undefined;
  #error: string | null = null;

  constructor(node: SleepingNode, systemd: string = "/run/systemd") {
    this.#node = node;
    this.#systemd = systemd;
  }

  async follow(): Promise<void> {
    const { settings, membership, cluster } = this.#node;
    // The demo and the tests do not own their host.
    if (settings.runner !== "systemd" && settings.snap === undefined) return;
    const isMember = membership.lifecycle.state === "member";
    const hosts = cluster?.journal.members().size ?? 0;
    // A member that is still starting does not know its cluster yet.
    if (isMember && hosts === 0) return;
    const isNeeded = isMember && hosts > 1;
    this.#error = null;
    if (isNeeded === this.#applied) return;
    try {
      this.#apply(isNeeded);
      this.#applied = isNeeded;
    } catch (error) {
      if (isNeeded) this.#error = messageOf(error);
    }
  }

  #apply(isNeeded: boolean): void {
    if (!existsNow(join(this.#systemd, "system"))) return;
    const file = join(this.#systemd, "sleep.conf.d/microceph-mesh.conf");
    if (isNeeded) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, noSleep);
    } else rmSync(file, { force: true });
  }

  conditions(): Condition[] {
    const { snap } = this.#node.settings;
    return this.#error === null ? [] : [maySleep.raise({ error: this.#error, snap })];
  }

  async stop(): Promise<void> {}
}
