// Rollouts on simulated hosts. The planner, the turn's executor, the agent and its fence are the product's own.
import { pino } from "pino";
import { kinds } from "#control/decisions.ts";
import { Agent } from "#control/engine/agent.ts";
import type { Outcome } from "#control/engine/controller.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import type { HostTask } from "#features/lifecycle/host-updates/host-task.ts";
import { turnSteps } from "#features/lifecycle/rollouts/agent-step.ts";
import { agentReply, rolloutKind, stopKind, turnBody } from "#features/lifecycle/rollouts/decisions.ts";
import { nextTurn, rolloutsOf } from "#features/lifecycle/rollouts/progress.ts";
import { planSteps } from "#features/lifecycle/rollouts/steps.ts";
import { HostTurn, type TurnPorts } from "#features/lifecycle/rollouts/turn.ts";
import type { EntryId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { AgentFence } from "#state/journal/agent-fence.ts";
import type { Draft, Entry } from "#state/journal/types.ts";
import { Random, VirtualProcess, VirtualTime } from "#test/support/virtual-time.ts";

export const minutes = (count: number): number => count * 60_000;
const log = pino({ level: "silent" });
/** A fault that is younger than this may have begun after the leader's last check. */
const unnoticedMs = 30_000;

export interface Host {
  readonly name: string;
  readonly peer: string;
  daemon: VirtualProcess;
  agent: Agent;
  readonly stored: Map<string, Json>;
  build: string;
  task: HostState["task"];
  /** Why the host is off, or its data is not yet recovered. */
  outage: { readonly cause: "turn" | "fault"; readonly since: number } | null;
  isOn: boolean;
  isRemoved: boolean;
  maintainedSince: number | null;
  /** How long a reboot takes; Infinity if the host never returns. */
  rebootMs: number;
  readonly tasks: HostTask[];
}

export class RolloutWorld {
  readonly time = new VirtualTime({ startsAt: Date.UTC(2027, 0, 1) });
  readonly random: Random;
  readonly hosts: Host[];
  readonly entries: Entry[] = [];
  readonly violations: string[] = [];
  /** The build whose daemon fails its trial. */
  badBuild: string | null = null;
  /** Replaces ports, to switch a safeguard off. */
  weaken: (ports: TurnPorts) => Partial<TurnPorts> = () => ({});
  leader: Host | null = null;
  #epoch = 0;
  #revision = 0;

  constructor(seed: number, size: number) {
    this.random = new Random(seed);
    this.hosts = Array.from({ length: size }, (_, index) => {
      const name = `n${index + 1}`;
      const host = {
        name,
        peer: `12D3KooW${"abcde"[index]?.repeat(44)}`,
        stored: new Map(),
        build: "1",
        task: null,
        tasks: [],
      };
      const state = {
        outage: null,
        isOn: true,
        isRemoved: false,
        maintainedSince: null,
        rebootMs: minutes(2),
      };
      return this.startDaemon({ ...host, ...state } as unknown as Host);
    });
    this.elect();
  }

  request(id: string, build: string | null): void {
    const idle = {
      needsReboot: false,
      isNeeded: false,
      osds: [],
      isStoppedVoter: false,
      holdsVirtualIp: false,
      isVoter: true,
      isRequester: false,
    };
    const participants = this.hosts
      .filter(({ isRemoved }) => !isRemoved)
      .map((host) => ({
        ...idle,
        peer: host.peer,
        name: host.name,
        needsPackage: build !== null,
        isLeader: host === this.leader,
      }));
    const steps = planSteps({ participants, daemonRestart: null, reboot: "always", system_updates: false });
    this.#record(rolloutKind, {
      id,
      cause: "owner",
      build,
      steps,
      absent: [],
      wasWhole: true,
    } as unknown as Json);
  }

  cancel(rollout: string): void {
    this.#record(stopKind, { rollout, fault: null });
  }

  /** The previous leader does not notice. It keeps acting, and only its writes to the journal fail. */
  elect(): void {
    const epoch = ++this.#epoch;
    const candidates = this.hosts.filter(({ daemon, isRemoved }) => daemon.alive && !isRemoved);
    const others = candidates.filter((host) => host !== this.leader);
    this.leader = null;
    if (candidates.length * 2 <= this.hosts.filter(({ isRemoved }) => !isRemoved).length) {
      this.time.after(10_000, null, () => epoch === this.#epoch && this.elect());
      return;
    }
    const leader = this.random.pick(others.length > 0 ? others : candidates);
    this.leader = leader;
    for (const { id, state } of this.entries)
      if (state === "open") this.#change(id, { number: this.#number() });
    void this.#lead(leader.daemon, leader, epoch);
  }

  startDaemon(host: Host): Host {
    const daemon = new VirtualProcess(host.name);
    const store = {
      get: <T extends Json>(key: string) => host.stored.get(key) as T | undefined,
      put: (key: string, value: Json) => void host.stored.set(key, value),
      transaction: <T>(work: () => T) => work(),
    };
    const steps = turnSteps({
      verifiedPackage: async (build) => `${build}.deb`,
      lastTask: async () => host.task?.id,
      startTask: async (task) => {
        this.#perform(host, task);
        // The daemon can be killed before its agent has stored the result.
        await this.time.sleep(this.random.between(0, 3_000), daemon);
      },
    });
    const confirm = async (id: EntryId, number: Entry["number"]) => {
      await this.#travel(daemon);
      const entry = this.#entry(id);
      return entry.state === "open" && entry.number.revision === number.revision;
    };
    return Object.assign(host, {
      daemon,
      agent: new Agent({ fence: new AgentFence({ store }), confirm, log, ...steps }),
    });
  }

  restartDaemon(host: Host, afterMs: number): void {
    if (!host.daemon.alive) return;
    this.#killDaemon(host);
    const killed = host.daemon;
    this.time.after(afterMs, null, () => host.isOn && host.daemon === killed && this.startDaemon(host));
  }

  powerOff(host: Host, cause: "turn" | "fault", forMs: number): void {
    if (!host.isOn) return;
    const outage = { cause, since: host.outage?.since ?? this.time.now() };
    Object.assign(host, { isOn: false, outage });
    this.#killDaemon(host);
    if (forMs === Number.POSITIVE_INFINITY) return;
    this.time.after(forMs, null, () => this.powerOn(host));
  }

  powerOn(host: Host): void {
    const { outage, task } = host;
    host.isOn = true;
    if (task?.action === "reboot") host.task = { ...task, state: "succeeded" };
    this.startDaemon(host);
    this.time.after(this.random.between(5_000, 90_000), null, () => {
      if (host.isOn && host.outage === outage) host.outage = null;
    });
  }

  #killDaemon(host: Host): void {
    this.time.kill(host.daemon);
    const epoch = this.#epoch;
    if (this.leader === host) this.time.after(3_000, null, () => epoch === this.#epoch && this.elect());
  }

  #perform(host: Host, task: HostTask): void {
    if (host.tasks.some(({ id }) => id === task.id))
      this.violations.push(`${host.name} performed a turn twice`);
    for (const other of this.hosts.filter((one) => one !== host && !one.isRemoved)) {
      if (other.task?.state === "running")
        this.violations.push(`${host.name} and ${other.name} had a turn together`);
      const { outage } = other;
      if (
        task.action === "reboot" &&
        outage &&
        (outage.cause === "turn" || this.time.now() - outage.since > unnoticedMs)
      )
        this.violations.push(`${host.name} rebooted while ${other.name} was missing`);
    }
    host.tasks.push(task);
    const running = { id: task.id, action: task.action, state: "running", step: "", error: "" } as const;
    host.task = running;
    if (task.action === "reboot") {
      this.time.after(
        this.random.between(0, 4_000),
        null,
        () => host.task === running && this.powerOff(host, "turn", host.rebootMs),
      );
    } else if (task.action === "install") {
      const isBad = task.build === this.badBuild;
      this.time.after(20_000, null, () => this.restartDaemon(host, isBad ? minutes(3) : 3_000));
      this.time.after(minutes(isBad ? 4 : 1), null, () => {
        host.task = isBad
          ? { ...running, state: "rolled-back", logLines: ["‹no such table›"] }
          : { ...running, state: "succeeded" };
        if (!isBad) host.build = task.build;
      });
    }
  }

  async #lead(daemon: VirtualProcess, self: Host, epoch: number): Promise<void> {
    while (epoch === this.#epoch) {
      const [proposal] = nextTurn(this.entries, []);
      if (proposal) this.#open(proposal);
      const entry = this.entries.find(({ kind, state }) => kind === kinds.turn && state === "open");
      if (entry) {
        const turn = turnBody.parse(entry.body);
        const ports = this.#ports(daemon, self, epoch, entry);
        const outcome = await new HostTurn(entry.id, turn as never, { ...ports, ...this.weaken(ports) })
          .run()
          .catch(() => null);
        if (outcome && epoch === this.#epoch) this.#close(entry.id, outcome);
      } else for (const host of this.hosts) host.maintainedSince = null;
      await this.time.sleep(5_000, daemon);
    }
  }

  #ports(daemon: VirtualProcess, self: Host, epoch: number, { id, agent, body, kind }: Entry): TurnPorts {
    const host = this.hosts.find(({ peer }) => peer === agent) as Host;
    const { rollout } = turnBody.parse(body);
    let { number } = this.#entry(id);
    let deposedAt = Number.POSITIVE_INFINITY;
    const write = (change: () => void): void => {
      if (epoch !== this.#epoch) throw new MicrocephError("LEASE_LOST", "this leader was deposed");
      change();
    };
    /** The answer is computed when the request arrives, and is outdated when it has travelled back. */
    const observe = async <T>(read: () => T): Promise<T> => {
      await this.#travel(daemon);
      const seen = read();
      await this.#travel(daemon);
      return seen;
    };
    const callAgent = async <T>(call: (agent: Agent) => Promise<T>): Promise<T> => {
      await this.#travel(daemon);
      const timeout = this.time.sleep(20_000, daemon).then(() => Promise.reject(new Error("no answer")));
      const answer = await Promise.race([timeout, ...(host.daemon.alive ? [call(host.agent)] : [])]);
      await this.#travel(daemon);
      return answer;
    };
    let hasYielded = false;
    return {
      now: () => this.time.now(),
      pause: async () => {
        await this.time.sleep(5_000, daemon);
        if (epoch !== this.#epoch) deposedAt = Math.min(deposedAt, this.time.now());
        if (this.time.now() - deposedAt > minutes(5)) throw new Error("the term has ended");
      },
      report: () => undefined,
      isStopped: () =>
        rolloutsOf(this.entries).some(({ body, stops }) => body.id === rollout && stops.length > 0),
      stopRollout: async (fault) => write(() => this.#record(stopKind, { rollout, fault })),
      isHanded: () => this.#entry(id).handed,
      isHostRemoved: () => host.isRemoved,
      hostState: () =>
        observe(() =>
          host.daemon.alive
            ? ({ build: host.build, task: host.task, rebootReason: null } as HostState)
            : null,
        ),
      startDownload: async () => [],
      competitors: async () => [],
      whyNotWhole: () =>
        observe(() =>
          this.hosts.flatMap((one) => (one.outage && !one.isRemoved ? [`${one.name} is missing`] : [])),
        ),
      requestPermit: async () => [],
      releasePermit: async () => undefined,
      yieldLease: () => {
        if (host !== self || hasYielded || epoch !== this.#epoch) return false;
        hasYielded = true;
        this.elect();
        return true;
      },
      outageSince: () => host.maintainedSince,
      beginOutage: async () => {
        host.maintainedSince ??= this.time.now();
        await this.time.sleep(this.random.between(1_000, 60_000), daemon);
      },
      endOutage: async () => {
        if (epoch === this.#epoch) host.maintainedSince = null;
      },
      watchPauses: () => ({ stop: async () => 0 }),
      sendTask: async () => {
        if (!this.#entry(id).handed) write(() => this.#change(id, { handed: true }));
        if (epoch === this.#epoch) ({ number } = this.#entry(id));
        return agentReply.parse(
          await callAgent((one) => one.execute({ entry: id, kind, number, body, payload: null })),
        ).refusal;
      },
      withdraw: async (reason): Promise<Outcome> => {
        const { handed } = this.#entry(id);
        if (handed && !(await callAgent((one) => one.cancel({ entry: id, kind, number, body }))))
          return { state: "done", reason, result: null };
        return { state: "abandoned", reason, cancelAcknowledged: handed };
      },
    };
  }

  #travel(daemon: VirtualProcess): Promise<void> {
    return this.time.sleep(this.random.between(1, this.random.chance(0.1) ? 3_000 : 50), daemon);
  }

  #number(): Entry["number"] {
    return { generation: 1, revision: ++this.#revision };
  }

  #entry(id: string): Entry {
    return this.entries.find((entry) => entry.id === id) as Entry;
  }

  #change(id: string, change: Partial<Entry>): void {
    this.entries[this.entries.indexOf(this.#entry(id))] = { ...this.#entry(id), ...change };
  }

  #open({ kind, body, agent, reason }: Draft): string {
    const number = this.#number();
    const id = `1.${number.revision}` as EntryId;
    const times = { openedAt: new Date(this.time.now()).toISOString(), closedAt: null };
    this.entries.push({
      id,
      kind,
      body,
      agent,
      reason,
      state: "open",
      number,
      openedNumber: number,
      handed: false,
      result: null,
      ...times,
    });
    return id;
  }

  #close(id: string, outcome: Outcome): void {
    const result = outcome.state === "done" ? outcome.result : null;
    this.#change(id, {
      state: outcome.state,
      reason: outcome.reason,
      result,
      closedAt: new Date(this.time.now()).toISOString(),
    });
  }

  #record(kind: string, body: Json): void {
    this.#close(this.#open({ kind, body, agent: null, reason: "" }), {
      state: "done",
      result: null,
      reason: "",
    });
  }
}
