// A simulated machine with its disks and its Ceph daemons.
import type { OsdPlan } from "#ceph/daemons/osd/osd-make.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { TaskState } from "#features/lifecycle/host-updates/contract.ts";
import type { Handle, OsdId, PeerId } from "#ids/ids.ts";
import type { CephState } from "./ceph-state.ts";
import { type Clock, currentActivity, SimProcess, sleep } from "./clock.ts";
import { SimStore } from "./records.ts";
import type { SafetyWatch } from "./safety-watch.ts";

/** The devices of an OSD, which outlive the system of their machine. */
export interface Store {
  readonly plan: OsdPlan;
  readonly drive: Drive;
  osd: OsdId;
  /** False if the machine was installed again and has not adopted the OSD yet. */
  isKnown: boolean;
  /** True if the OSD's process is supposed to run. */
  isStarted: boolean;
  isBroken: boolean;
  waitsForMonitors?: boolean;
}

export interface Drive {
  /** The path that always means this disk. The product does not learn it for a disk without a serial number. */
  readonly path: string;
  readonly hasSerial: boolean;
  readonly bytes: number;
  /** False for a disk that the owner uses for something else, and names in no command. */
  readonly isNamed: boolean;
  /** Such as `sdb`. A reboot can change it. */
  name: string;
  hasFileSystem: boolean;
  losesWrites?: boolean;
}

export interface Surroundings {
  readonly clock: Clock;
  readonly ceph: CephState;
  readonly watch: SafetyWatch;
  /** Lets the monitors notice which OSDs run. */
  runOsds(): void;
}

const restartMs = 10_000;

export class Machine {
  readonly name: string;
  readonly surroundings: Surroundings;
  isOn = true;
  /** When a machine that is rebooting will be on again. */
  returnsAt: number | null = null;
  boots = 0;
  member: { readonly id: PeerId; readonly handle: Handle } | null = null;
  state = new SimStore();
  stores: Store[] = [];
  readonly drives: Drive[] = [];
  readonly plans = new Map<string, OsdPlan>();
  build = "1.0.0";
  task: TaskState | null = null;
  /** The daemons, such as `osd.3`, that were started before the last package was installed. */
  outdatedUnits = new Set<string>();
  /** When each daemon that was restarted or has crashed will run again. */
  readonly downUntil = new Map<string, number>();

  constructor(name: string, surroundings: Surroundings) {
    this.name = name;
    this.surroundings = surroundings;
  }

  get known(): Store[] {
    return this.stores.filter(({ isKnown }) => isKnown);
  }

  get services(): string[] {
    const placed = Object.entries(this.surroundings.ceph.placed);
    return placed.flatMap(([type, hosts]) => (hosts.has(this.member?.handle ?? "") ? type : []));
  }

  get units(): string[] {
    const osds = this.known.map(({ osd }) => `osd.${osd}`);
    return [...this.services.map((type) => `${type}.${this.member?.handle}`), ...osds];
  }

  /** What the product's code gets as `cephNode.deps`. */
  get deps(): object {
    const ownerOf = async (path: string): Promise<string | null> => {
      const store = this.known.find(({ drive }) => drive === this.driveAt(path));
      return store === undefined ? null : `osd.${store.osd}`;
    };
    const toWipe = async (path: string): Promise<object> => {
      if ((await ownerOf(path)) !== null) throw new MicrocephError("DISK_IN_USE", `${path} is an OSD`);
      return { path };
    };
    const toFill = async (path: string): Promise<object> => {
      if (this.driveAt(path).hasFileSystem) throw new MicrocephError("DISK_IN_USE", `${path} is not empty`);
      return toWipe(path);
    };
    const runner = {
      status: async (unit: string) =>
        this.units.includes(unit) ? { state: "running", pid: this.downUntil.get(unit) ?? 1 } : undefined,
      restart: (unit: string) => this.restart(unit),
    };
    const check = (path: string, { wipe }: { wipe: boolean }) => (wipe ? toWipe : toFill)(path);
    return { runner, guard: { check, toFill, toWipe, toClear: toWipe, toErase: async () => null, ownerOf } };
  }

  install(drive: Omit<Drive, "name">): Drive {
    const installed = { ...drive, name: `sd${(this.drives.length + 11).toString(36)}` };
    this.drives.push(installed);
    return installed;
  }

  driveAt(path: string): Drive {
    const drive = this.drives.find((one) => one.path === path || `/dev/${one.name}` === path);
    if (drive === undefined) throw new MicrocephError("NOT_FOUND", `${path} does not exist on this node`);
    return drive;
  }

  /** The kernel detects the disks in another order: each disk gets the name of the next. */
  renameDrives(): void {
    const names = this.drives.map(({ name }) => name);
    for (const [index, drive] of this.drives.entries()) drive.name = names[(index + 1) % names.length] ?? "";
  }

  isReady(unit: string): boolean {
    return (this.downUntil.get(unit) ?? 0) <= this.surroundings.clock.now;
  }

  /** The product stops a daemon. In a busy period, Ceph notices that only a moment later. */
  async stop(unit: string, effect: () => void): Promise<void> {
    const { watch, runOsds } = this.surroundings;
    if (watch.consents !== null) await sleep();
    this.outdatedUnits.delete(unit);
    watch.stop(unit, () => {
      effect();
      runOsds();
    });
  }

  async restart(unit: string): Promise<void> {
    await this.stop(unit, () => this.downUntil.set(unit, this.surroundings.clock.now + restartMs));
    await sleep(restartMs);
  }
}

export class MachineProcess extends SimProcess {
  readonly machine: Machine;

  constructor(machine: Machine) {
    super(machine.surroundings.clock);
    this.machine = machine;
  }
}

/** The machine on which the calling code runs. */
export function currentMachine(): Machine {
  const process = currentActivity()?.process;
  if (process instanceof MachineProcess) return process.machine;
  throw new Error("this code runs on no simulated machine");
}

export const pathOf = ({ source }: OsdPlan): string => (source.kind === "device" ? source.path : "");
