// A cluster in one process, and what happens in it while time passes.

import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { keyPath } from "#ceph/daemons/osd/osd-encryption.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import { connectPlacement, PlacementModel } from "#ceph/placement/placement-model.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { RouteName } from "#features/routes.ts";
import type { PeerId } from "#ids/ids.ts";
import { CephView } from "#node/ceph-view.ts";
import { Losses } from "#node/member/losses.ts";
import { machineOf } from "#test/life/observation.ts";
import { type NewDisk, Refusal, Violation } from "#test/life/world.ts";
import { handle } from "./api.ts";
import { clientOf, createPool, listInconsistent, runCommand } from "./ceph-commands.ts";
import { CephState } from "./ceph-state.ts";
import { Clock, SimProcess } from "./clock.ts";
import { runCrushtool } from "./crush-runs.ts";
import { Leader } from "./leader.ts";
import type { Drive, Store } from "./machine.ts";
import { currentMachine, Machine, pathOf } from "./machine.ts";
import { Network } from "./network.ts";
import { SimDocument, SimJournal } from "./records.ts";
import { SafetyWatch } from "./safety-watch.ts";
import { addresses, log, type Shared, SimNode } from "./sim-node.ts";

const crushtool = { run: runCrushtool, directory: tmpdir() };
const model = new PlacementModel(crushtool);
/** The virtual time of a round in which something happened, and of one in which the cluster was at rest. */
export const [busyMs, restingMs] = [6_000, 35_000];
const markOutMs = 600_000;
const rebootMs = 60_000;
const mostDecisions = 5_000;

export class SimCluster implements Shared {
  readonly clock = new Clock();
  readonly network = new Network(this.clock);
  readonly machines = new Map<string, Machine>();
  readonly nodes = new Map<PeerId, SimNode>();
  readonly reasons = new Map<string, readonly string[]>();
  readonly #now = (): number => this.clock.now;
  readonly document = new SimDocument(() => currentMachine().member?.id);
  readonly journal = new SimJournal(this.#now);
  readonly ceph: CephState = new CephState({
    now: this.#now,
    isRunning: (type, handle) => {
      const machine = this.machines.get(machineOf(handle));
      return (
        machine?.member?.handle === handle &&
        this.presenceOf(machine.member.id) === "alive" &&
        machine.isReady(`${type}.${handle}`)
      );
    },
    beforeErasure: (osd) => this.watch.beforeErasure(osd, this.storeOf(osd)?.isBroken ?? true),
  });
  readonly watch = new SafetyWatch(this.ceph, this.clock);
  readonly commands = clientOf(this.ceph, (words) =>
    this.network.call("Ceph", () => runCommand(this.ceph, words, this.watch)),
  );
  readonly placement: Placement = {
    predict: (...args) => this.clock.outside(() => model.predict(...args)),
    read: connectPlacement(
      () => this.commands,
      crushtool,
      async (pgid) => listInconsistent(this.ceph, pgid),
    ).read,
  };
  readonly paths = {
    dataDir: () => "/nonexistent",
    ...{ data: "/", cephConf: `/simulated/${randomUUID()}`, adminKeyring: "" },
    adminSocket: (type: string, id: string): string => `${type}.${id}`,
  };
  readonly losses = new Losses({ now: this.#now, setting: () => undefined });
  readonly #viewCommands = clientOf(this.ceph, async (words) => runCommand(this.ceph, words));
  readonly view = new CephView({
    ...{ ceph: () => this.#viewCommands, now: this.#now, steadyNow: this.#now, log },
    ...{ isLost: () => false, onChange: () => undefined, onPoll: () => undefined },
  });
  /** The number of rounds since anything last changed. */
  quietRounds = 0;
  /** Its timers never fire, so the view polls only in `refresh`. */
  readonly #viewProcess = new SimProcess(new Clock());
  #leader: Leader | null = null;
  #viewedStatus = "";
  #drives = 0;
  /** Each function settles the request of a job and returns true, if that job has ended. */
  #awaitedJobs: (() => boolean)[] = [];

  get running(): Machine[] {
    const members = this.journal.members();
    return [...this.machines.values()].filter(
      ({ isOn, member }) => isOn && member !== null && members.has(member.id),
    );
  }

  machine(host: string): Machine {
    const machine = this.machines.get(host) ?? new Machine(host, this);
    this.machines.set(host, machine);
    return machine;
  }

  node(host: string): SimNode {
    const { member } = this.machine(host);
    const node = member && this.nodes.get(member.id);
    if (!node) throw new Error(`${host} is not a member`);
    return node;
  }

  storeOf(osd: number): Store | undefined {
    const uuid = this.ceph.osds.get(osd)?.uuid;
    return [...this.machines.values()].flatMap(({ stores }) => stores).find(({ plan }) => plan.uuid === uuid);
  }

  install(host: string, { units, losesWrites = false }: NewDisk, traits: Partial<Drive> = {}): Drive {
    this.#drives += 1;
    const path = `/dev/${host}-${this.#drives}-${units}T`;
    return this.machine(host).install({
      path,
      bytes: units * 2 ** 40,
      isNamed: true,
      hasSerial: true,
      hasFileSystem: false,
      losesWrites,
      ...traits,
    });
  }

  /** Kills the machine's `microcephd`, and starts it again if the machine is on. */
  restartDaemon(machine: Machine): void {
    const { member, isOn } = machine;
    if (member === null) return;
    this.nodes.get(member.id)?.process.kill();
    if (isOn) this.nodes.set(member.id, new SimNode(machine, member, this));
    this.#elect();
  }

  setPower(machine: Machine, isOn: boolean): void {
    Object.assign(machine, { isOn, returnsAt: null });
    if (isOn) machine.boots += 1;
    machine.outdatedUnits.clear();
    this.restartDaemon(machine);
    this.runOsds();
  }

  reboot(machine: Machine, ms: number): void {
    this.setPower(machine, false);
    machine.renameDrives();
    machine.returnsAt = this.clock.now + ms;
  }

  /** Sends a request, and returns the reply or the result of the job, which may outlive its daemon. Throws `Refusal`. */
  async submit(host: string, route: RouteName, input: object): Promise<unknown> {
    const { process, daemon } = this.node(host);
    this.quietRounds = 0;
    const reply = await process
      .serve(() => handle(daemon, route, input))
      .catch((error: unknown) => {
        throw isMicrocephError(error) ? new Refusal(error.code, error.message, error.hint) : error;
      });
    const id = String((reply as { id?: unknown } | null)?.id);
    if (route === "cancelJob" || daemon.jobs.get(id) === undefined) return reply;
    return new Promise((resolve, reject) =>
      this.#awaitedJobs.push(() => {
        const { state, error, result } = this.node(host).daemon.jobs.get(id) ?? {};
        if (error) reject(new Refusal(error.code, error.message, error.hint));
        else if (state !== "running") resolve(result ?? {});
        return state !== "running";
      }),
    );
  }

  /** Lets every process run until it has to wait. Throws the first violation. */
  async idle(): Promise<void> {
    await this.clock.idle();
    const awaited = this.#awaitedJobs.length;
    this.#awaitedJobs = this.#awaitedJobs.filter((settle) => !settle());
    if (this.#awaitedJobs.length < awaited) await this.clock.idle();
    this.watch.check();
  }

  async round(ms = this.quietRounds === 0 ? busyMs : restingMs): Promise<void> {
    const { ceph, clock, journal, document } = this;
    const stamp = (): string => [ceph.epoch, journal.entries().length, document.changes].join();
    const before = stamp();
    await this.idle();
    clock.now += ms;
    ceph.advance();
    for (const machine of this.machines.values()) this.#runSystem(machine);
    await this.refresh();
    await clock.idle();
    await this.#elect()?.plan();
    for (const { name } of ceph.hasQuorum ? this.running : []) this.node(name).reconcile();
    await clock.idle();
    this.#elect();
    await this.refresh();
    clock.fireTimers();
    await this.idle();
    this.quietRounds = stamp() === before ? this.quietRounds + 1 : 0;
    if (journal.entries().length > mostDecisions)
      throw new Violation("the leader never comes to rest", this.lastDecisions());
  }

  lastDecisions(): string {
    const decisions = this.journal
      .entries()
      .slice(-6)
      .map(({ kind, state, reason }) => `${kind} ${state}: ${reason}`);
    return [...decisions, ...[...this.reasons.values()].flat()].join("\n    ");
  }

  readonly leader = (): PeerId | null => this.#leader?.node.cluster.self ?? null;

  readonly presenceOf = (peer: PeerId): "alive" | "failed" =>
    this.nodes.get(peer)?.process.isAlive && this.journal.members().has(peer) ? "alive" : "failed";

  #elect(): Leader | null {
    const { voters } = this.journal;
    const last = this.#leader;
    const online = [...this.nodes].flatMap(([peer, node]) =>
      voters.has(peer) && this.presenceOf(peer) === "alive" ? node : [],
    );
    const candidates = online.length * 2 > voters.size ? online : [];
    if (last !== null && !last.hasResigned && candidates.includes(last.node)) return last;
    last?.process.kill();
    const next = candidates.find((node) => node !== last?.node) ?? candidates[0];
    this.#leader = next === undefined ? null : new Leader(next, this);
    return this.#leader;
  }

  /** The operating system boots, or performs the task of a rollout. */
  #runSystem(machine: Machine): void {
    const { task, returnsAt, name } = machine;
    if (returnsAt !== null && returnsAt <= this.clock.now) this.setPower(machine, true);
    if (task?.state !== "running") return;
    machine.task = { ...task, state: "succeeded", step: "" };
    if (task.action === "reboot")
      this.watch.perform(`rebooted ${name}`, () => this.reboot(machine, rebootMs));
    if (task.action !== "install") return;
    machine.outdatedUnits = new Set(machine.units);
    this.restartDaemon(machine);
  }

  /** OSDs that run are marked up, the others down, and after ten minutes out. */
  readonly runOsds = (): void => {
    const { ceph, running } = this;
    for (const [id, osd] of ceph.osds) {
      const runs = ({ plan, isStarted, isBroken }: Store): boolean =>
        plan.uuid === osd.uuid && isStarted && !isBroken;
      const machine = running.find((one) => one.stores.some(runs) && one.isReady(`osd.${id}`));
      const plan = machine?.stores.find(runs)?.plan;
      if (plan !== undefined && machine?.member && !osd.isUp && ceph.hasQuorum) {
        const devices = {
          bytes: plan.source.bytes,
          isEncrypted: plan.encrypt === true,
          hasDb: plan.db != null,
        };
        if (devices.isEncrypted) ceph.keyStore.set(keyPath(plan.uuid), "key");
        ceph.boot(id, machine.member.handle, devices);
      } else if (plan === undefined && osd.isUp) {
        Object.assign(osd, { isUp: false, downSince: this.clock.now });
        ceph.epoch += 1;
      } else if (plan === undefined && osd.isIn && this.clock.now - osd.downSince > markOutMs) {
        osd.isIn = ceph.noout.has(ceph.parentOf(id)?.id ?? 0);
        if (!osd.isIn) ceph.epoch += 1;
      }
    }
  };

  /** What Ceph's daemons and the members do by themselves. */
  readonly refresh = async (): Promise<void> => {
    const ceph = this.ceph;
    this.runOsds();
    const size = Number(ceph.config.get("global osd_pool_default_size") ?? 3);
    if (
      ceph.osds.size >= size &&
      ceph.running("mgr").length > 0 &&
      !ceph.pools.some(({ name }) => name === ".mgr")
    ) {
      createPool(ceph, [".mgr", "1"]);
      for (const pool of ceph.pools) if (pool.name === ".mgr") pool.applications.mgr = {};
    }
    for (const { name, member, known, services, build } of this.running) {
      this.document.publish(member?.id ?? "", {
        ...{ name, addresses, updatedAt: "", services, build },
        osds: known.map(({ osd, plan, isStarted, isBroken }) => ({
          state: isStarted ? (isBroken ? "failed" : "running") : "stopped",
          ...(isBroken && { fault: "data-missing", reason: "its disk is missing" }),
          ...(!isStarted && { fault: "stopped", reason: "it was stopped" }),
          ...{ osd, uuid: plan.uuid, path: pathOf(plan) },
          ...(plan.encrypt && { encrypted: true }),
          devices: plan.db ? [{ role: "db", name: plan.db.path, bytes: 2 ** 40 }] : [],
        })),
      } as never);
    }
    this.losses.noteMembers(this.journal.members().keys(), (peer) => this.presenceOf(peer));
    this.losses.noteMonitors(ceph.placed.mon, ceph.running("mon"));
    const status = JSON.stringify(ceph.hasQuorum && runCommand(ceph, ["status"]));
    if (status === this.#viewedStatus) return;
    this.#viewedStatus = status;
    await this.#viewProcess.run(() => this.view.renewed(60_000));
  };
}
