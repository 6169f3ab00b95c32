import type { Outcome } from "#control/engine/controller.ts";
import { agentGone, done } from "#control/engine/done.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import { downloadTaskId } from "#features/lifecycle/host-updates/host-task.ts";
import type { LogLines } from "#health/log-quote.ts";
import { withoutSecrets } from "#process/redact.ts";
import { shortBuild } from "#version/build-text.ts";
import type { Action, Turn, TurnResult } from "./decisions.ts";
import { systemResult } from "./host-results.ts";
import { patienceMinutes } from "./progress.ts";
import { stepTitle } from "./step-title.ts";

/** How long a host's planned outage may last before the rollout stops and the host counts as failed again. */
export const overdueMinutes: Readonly<Record<Exclude<Action, "restart-daemons">, number>> = {
  reboot: 20,
  install: 45,
  "system-updates": 120,
};
/** How long the cluster has to become whole after a host has returned. */
const recoveryMinutes = 60;
/** The beginning of the outage stands for the beginning of the task, so an outage of failed attempts is begun again. */
const staleOutageMs = 3 * 60_000;

export interface PauseWatch {
  stop(): Promise<number | null>;
}

/** What the leader can observe and do during one turn. Every action is idempotent. */
export interface TurnPorts {
  now(): number;
  /** Waits until the next check is due. Throws when the leader's term ends. */
  pause(): Promise<void>;
  report(activity: string): void;
  /** Whether the rollout has been stopped, by the owner or by a fault. */
  isStopped(): boolean;
  stopRollout(fault: string): Promise<void>;
  /** Whether the turn's host may have received its task. */
  isHanded(): boolean;
  isHostRemoved(): boolean;
  /** Null if the host does not answer. */
  hostState(): Promise<HostState | null>;
  /** Has the host start to download its system's updates. Returns why it has not started. */
  startDownload(): Promise<readonly string[]>;
  /** Why another operation must finish first. */
  competitors(): Promise<readonly string[]>;
  /** Why the cluster is not whole. */
  whyNotWhole(): Promise<readonly string[]>;
  /** Requests the permit for the turn's step. Returns why it is refused, or nothing if the turn now holds it. */
  requestPermit(): Promise<readonly string[]>;
  releasePermit(): Promise<void>;
  /** Gives the lease to another voter if this leader is the turn's host. Returns true if it tried. */
  yieldLease(): boolean;
  /** When this turn's planned outage began; null if the host has no such outage. */
  outageSince(): number | null;
  beginOutage(): Promise<void>;
  endOutage(): Promise<void>;
  watchPauses(): PauseWatch;
  /** Hands the turn to the host's agent. Returns the agent's refusal, or null if the task has started. */
  sendTask(): Promise<string | null>;
  /** Abandons the turn if the agent promises never to start its task. The outcome is `done` if that is too late. */
  withdraw(reason: string): Promise<Outcome>;
}

/**
 * Carries out a turn on one host. It keeps nothing that matters in memory, but derives each action from the journal
 * and from the host's own record of its task. A new leader therefore continues at any point.
 */
export class HostTurn {
  readonly #id: string;
  readonly #turn: Turn & { readonly action: keyof typeof overdueMinutes };
  readonly #ports: TurnPorts;
  #watch: PauseWatch | null = null;
  #sentAt: number | null = null;
  #hasStarted = false;
  #lastObstacle = "the cluster had no leader";

  constructor(id: string, turn: Turn & { readonly action: keyof typeof overdueMinutes }, ports: TurnPorts) {
    this.#id = id;
    this.#turn = turn;
    this.#ports = ports;
  }

  async run(): Promise<Outcome> {
    try {
      for (;;) {
        const outcome = await this.#advance();
        if (outcome !== null) return outcome;
        await this.#ports.pause();
      }
    } finally {
      await this.#watch?.stop();
    }
  }

  async #advance(): Promise<Outcome | null> {
    const ports = this.#ports;
    const { name, beginBy } = this.#turn;
    if (ports.isHostRemoved()) return agentGone(`${name} was removed from the cluster during its turn`);
    const host = await ports.hostState();
    const task = host?.task?.id === this.#id ? host.task : null;
    if (task !== null && task.state !== "running") {
      // If the host was needed for the quorum, there was no leader to notice that it was overdue.
      await this.#stopIfOverdue(ports.outageSince());
      return this.#conclude(task, host?.systemUpdates ?? null);
    }
    // The host may be down because of its task, so the turn stays open for as long as the host is silent.
    if (task !== null || (host === null && ports.isHanded())) {
      // An operator may have begun or ended the host's maintenance, which then says nothing about this turn.
      await this.#stopIfOverdue(ports.outageSince() ?? Date.parse(beginBy));
      ports.report(
        task ? [task.step, task.error].filter(Boolean).join(": ") : `waiting for ${name} to return`,
      );
      return null;
    }
    if (!this.#hasStarted) return this.#begin(host);
    await ports.endOutage();
    return this.#result("failed", `${name} has lost the record of its step, so the outcome is unknown`, null);
  }

  /** The cluster is checked again before every attempt to send the task, because an earlier check may be outdated. */
  async #begin(host: HostState | null): Promise<Outcome | null> {
    const ports = this.#ports;
    const { action, name, beginBy } = this.#turn;
    if (ports.isStopped()) return this.#giveUp("the rollout was stopped before this step");
    const needless = host === null || ports.isHanded() ? null : this.#whyNeedless(host);
    if (needless !== null) {
      await ports.endOutage();
      return this.#result("skipped", needless, null);
    }
    if (ports.now() > Date.parse(beginBy)) {
      return this.#giveUp(
        `the step "${stepTitle(action, name)}" could not begin within ${patienceMinutes} minutes: ${this.#lastObstacle}`,
      );
    }
    // apt is asked before any service moves.
    if (action === "system-updates" && host !== null && !ports.isHanded()) {
      const download = this.#downloadOf(host);
      if (download?.state !== "succeeded") return this.#awaitDownload(download);
    }
    const waiting = host === null ? [`${name} does not answer`] : await this.#obstacles();
    if (waiting.length > 0) {
      await ports.endOutage();
      // A task that was sent may still arrive.
      if (!ports.isHanded()) await ports.releasePermit();
      return this.#wait(waiting.join("; "));
    }
    if (ports.yieldLease()) return null;

    if (!ports.isHanded()) this.#watch ??= ports.watchPauses();
    if (action !== "install") ports.report(`moving the services of ${name} to other hosts`);
    try {
      if (ports.now() - (ports.outageSince() ?? ports.now()) > staleOutageMs) await ports.endOutage();
      await ports.beginOutage();
      // Moving the services takes seconds, in which another host may have failed.
      const changed = await this.#obstacles();
      if (changed.length > 0) return this.#wait(changed.join("; "));
      this.#sentAt = ports.now();
      return await this.#send();
    } catch (error) {
      if (isMicrocephError(error, "LEASE_LOST")) throw error;
      return this.#wait(messageOf(error));
    }
  }

  #downloadOf({ task }: HostState): HostState["task"] {
    return task?.id === downloadTaskId(this.#id) ? task : null;
  }

  async #awaitDownload(download: HostState["task"]): Promise<Outcome | null> {
    const { action, name } = this.#turn;
    if (download?.state === "failed")
      return this.#result("failed", `the step "${stepTitle(action, name)}" failed: ${download.error}`, null);
    const obstacles = download === null ? await this.#ports.startDownload() : [download.error];
    return this.#wait(obstacles.join("; ") || `${name} is checking for updates and downloading them`);
  }

  #whyNeedless(host: HostState): string | null {
    const { action, name, build, ifNeeded } = this.#turn;
    if (action === "install" && host.build === build)
      return `${name} already runs ${shortBuild(build ?? "")}`;
    if (this.#downloadOf(host)?.state === "succeeded" && host.systemUpdates?.installable === 0)
      return systemResult(name ?? "", host.systemUpdates, false);
    return action === "reboot" && ifNeeded && host.rebootReason === null ? `${name} needs no reboot` : null;
  }

  /** An installation restarts only microcephd and etcd, which are not in the data path, so it needs no whole cluster. */
  async #obstacles(): Promise<readonly string[]> {
    const ports = this.#ports;
    const { action } = this.#turn;
    const competitors = await ports.competitors();
    if (competitors.length > 0) return competitors;
    const faults = action === "install" ? [] : await ports.whyNotWhole();
    return faults.length > 0 ? faults : ports.requestPermit();
  }

  #wait(obstacle: string): null {
    this.#lastObstacle = obstacle;
    this.#ports.report(`waiting, because ${obstacle}`);
    return null;
  }

  async #send(): Promise<Outcome | null> {
    const refusal = await this.#ports.sendTask();
    this.#hasStarted = refusal === null;
    if (refusal === null) return null;
    await this.#ports.endOutage();
    return this.#result(
      "failed",
      `${this.#turn.name} refused its step, and nothing was changed there: ${refusal}`,
      null,
    );
  }

  async #giveUp(reason: string): Promise<Outcome | null> {
    const outcome = await this.#ports.withdraw(reason.slice(0, 1000));
    // The agent has already executed the turn. Sending the turn again only returns the agent's stored answer.
    if (outcome.state !== "abandoned") return this.#send();
    await this.#ports.endOutage();
    return outcome;
  }

  /** Ending the outage lets Ceph restore the host's replicas elsewhere. The turn itself stays open. */
  async #stopIfOverdue(since: number | null): Promise<void> {
    const ports = this.#ports;
    const { action, name } = this.#turn;
    if (since === null || ports.now() - since < overdueMinutes[action] * 60_000) return;
    await ports.stopRollout(overdueFault(action, name));
    await ports.endOutage();
  }

  async #conclude(
    task: NonNullable<HostState["task"]>,
    updates: HostState["systemUpdates"],
  ): Promise<Outcome> {
    const ports = this.#ports;
    const { action, name, build, wasWhole } = this.#turn;
    const taskMs = this.#sentAt === null ? null : ports.now() - this.#sentAt;
    // The outage ends before the wait for recovery, so that a disk that has not returned is reported like any other.
    await ports.endOutage();
    await ports.releasePermit();
    const error = withoutSecrets(task.error);
    if (task.state === "rolled-back") {
      const reason = `${shortBuild(build ?? "")} did not work on ${name}, which has returned to its previous package: ${error}`;
      return this.#result("rolled-back", reason, null, task.logLines);
    }
    if (task.state === "failed") {
      return this.#result(
        "failed",
        `the step "${stepTitle(action, name)}" failed: ${error}`,
        null,
        task.logLines,
      );
    }
    const faults = wasWhole ? await this.#awaitRecovery() : [];
    if (faults.length > 0) {
      const reason = `the cluster did not recover after the step "${stepTitle(action, name)}": ${faults.join("; ")}`;
      return this.#result("failed", reason, taskMs);
    }
    const reasons = {
      install: `${name} runs ${shortBuild(build ?? "")}`,
      "system-updates": systemResult(name ?? "", updates, true),
      reboot: `${name} has rebooted`,
    };
    return this.#result("done", reasons[action], taskMs);
  }

  /** Returns the faults that remain. */
  async #awaitRecovery(): Promise<readonly string[]> {
    const ports = this.#ports;
    const end = ports.now() + recoveryMinutes * 60_000;
    for (;;) {
      const faults = await ports.whyNotWhole();
      if (faults.length === 0 || ports.now() > end) return faults;
      ports.report(`waiting for the cluster to recover: ${faults.join("; ")}`);
      await ports.pause();
    }
  }

  async #result(
    outcome: TurnResult["outcome"],
    reason: string,
    taskMs: number | null,
    logLines?: LogLines,
  ): Promise<Outcome> {
    const watch = this.#watch;
    this.#watch = null;
    return done(reason.slice(0, 1000), {
      outcome,
      pauseMs: (await watch?.stop()) ?? null,
      taskMs,
      ...(logLines && { logLines: [...logLines] }),
    });
  }
}

export function overdueFault(action: keyof typeof overdueMinutes, name: string | null): string {
  return action === "reboot"
    ? `${name} did not return within ${overdueMinutes.reboot} minutes of its reboot`
    : `the step "${stepTitle(action, name)}" did not finish within ${overdueMinutes[action]} minutes`;
}
