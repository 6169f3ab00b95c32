// A simulated machine with its disks. The product's jobs run unchanged; only the functions that touch devices are replaced.

import { vi } from "vitest";
import * as keyKinds from "../../../src/ceph/daemons/key-kind.ts";
import * as osds from "../../../src/ceph/daemons/osd.ts";
import * as adoption from "../../../src/ceph/daemons/osd-adopt.ts";
import * as cleaning from "../../../src/ceph/daemons/osd-clean.ts";
import * as control from "../../../src/ceph/daemons/osd-control.ts";
import * as making from "../../../src/ceph/daemons/osd-make.ts";
import * as parts from "../../../src/ceph/daemons/osd-parts.ts";
import * as starting from "../../../src/ceph/daemons/osd-start-wait.ts";
import * as identities from "../../../src/ceph/disks/disk-identity.ts";
import * as disks from "../../../src/ceph/disks/disks.ts";
import * as classes from "../../../src/ceph/disks/guessed-class.ts";
import * as inventory from "../../../src/ceph/disks/inventory.ts";
import * as luks from "../../../src/ceph/disks/luks.ts";
import { MicrocephError } from "../../../src/errors/microceph-error.ts";
import { type Handle, type OsdId, osdId, type PeerId } from "../../../src/ids/ids.ts";
import { steadyDisks } from "../../support/fake-guard.ts";
import { simulatePrograms } from "./programs.ts";

/** The devices of an OSD, which outlive the system of their machine. */
export interface Store {
  readonly plan: making.OsdPlan;
  osd: OsdId;
  /** False if the machine was installed again and has not adopted the OSD yet. */
  isKnown: boolean;
  /** True if the OSD's process is supposed to run. */
  isStarted: boolean;
  isBroken: boolean;
  waitsForMonitors?: boolean;
}

export class Machine {
  readonly name: string;
  isOn = true;
  member: { readonly id: PeerId; readonly handle: Handle } | null = null;
  stores: Store[] = [];
  readonly plans = new Map<string, making.OsdPlan>();
  /** Lets the OSDs that were started register with the monitors. */
  readonly boot: () => void;

  constructor(name: string, boot: () => void) {
    this.name = name;
    this.boot = boot;
  }

  get known(): Store[] {
    return this.stores.filter(({ isKnown }) => isKnown);
  }

  /** What the product's code gets as `cephNode.deps`. */
  get deps(): object {
    const passes = async (path: string): Promise<object> => ({ path });
    const guard = { toFill: passes, toWipe: passes, toClear: passes, ownerOf: async () => null };
    return { machine: this, guard };
  }
}

export const diskPath = (host: string, number: number, units: number): string =>
  `/dev/${host}-${number}-${units}T`;
export const pathOf = ({ source }: making.OsdPlan): string => (source.kind === "device" ? source.path : "");

const machineOf = (deps: object): Machine => (deps as { machine: Machine }).machine;

function storeOf(deps: object, osd: number): Store {
  const store = machineOf(deps).known.find((one) => one.osd === osd);
  if (store === undefined) throw new Error(`osd.${osd} is not on ${machineOf(deps).name}`);
  return store;
}

async function start(deps: object, osd: number): Promise<void> {
  storeOf(deps, osd).isStarted = true;
  machineOf(deps).boot();
}

/** Replaces the functions that touch devices, until `vi.restoreAllMocks()`. */
export function simulateDevices(): void {
  simulatePrograms();
  vi.spyOn(disks, "statDisk").mockImplementation(async (path) => {
    const units = /(\d+)T$/.exec(path)?.[1];
    if (units === undefined) throw new MicrocephError("NOT_FOUND", `${path} does not exist on this node`);
    return { path, disk: path, backingFile: null, bytes: Number(units) * 2 ** 40 };
  });
  vi.spyOn(identities, "identifyDisk").mockImplementation(steadyDisks.identify);
  vi.spyOn(identities, "fingerprintDisk").mockImplementation(steadyDisks.fingerprint);
  vi.spyOn(inventory, "listBlockDevices").mockResolvedValue([]);
  vi.spyOn(luks, "encryptionSupport").mockResolvedValue({ supported: true });
  vi.spyOn(classes, "guessedClass").mockResolvedValue("hdd");
  vi.spyOn(keyKinds, "makeKeyLike").mockReturnValue("");
  vi.spyOn(making, "diskOwners").mockResolvedValue([]);
  vi.spyOn(control, "movedOsds").mockResolvedValue([]);
  vi.spyOn(starting, "waitOsdStarted").mockResolvedValue();
  vi.spyOn(making, "abandonOsdPlan").mockResolvedValue();
  vi.spyOn(osds, "startOsd").mockImplementation(start);
  vi.spyOn(making, "planOsd").mockImplementation(async (deps, wanted) => {
    const plan = { v: 1, ...wanted } as making.OsdPlan;
    machineOf(deps).plans.set(wanted.uuid, plan);
    return plan;
  });
  vi.spyOn(making, "makeOsd").mockImplementation(async (deps, { uuid, register }) => {
    const [plan, { osd }] = [machineOf(deps).plans.get(uuid), await register(uuid)];
    if (plan === undefined) throw new Error(`the OSD ${uuid} was not planned`);
    machineOf(deps).stores.push({ plan, osd, isKnown: true, isStarted: false, isBroken: false });
    await start(deps, osd);
    return osd;
  });
  vi.spyOn(osds, "listLocalOsds").mockImplementation(async (deps) =>
    machineOf(deps).known.map(({ osd, plan }) => ({
      ...{ osd, uuid: plan.uuid, path: pathOf(plan), kind: "device", stopped: false, bytes: null },
      ...{ encrypted: plan.encrypt === true, wal: plan.wal?.path ?? null, db: plan.db?.path ?? null },
    })),
  );
  vi.spyOn(parts, "osdParts").mockImplementation(async (deps, osd) =>
    making.partsOf(storeOf(deps, osd).plan),
  );
  vi.spyOn(cleaning, "cleanOsd").mockImplementation(async (deps, { uuid }) => {
    machineOf(deps).stores = machineOf(deps).stores.filter(({ plan }) => plan.uuid !== uuid);
  });
  vi.spyOn(adoption, "findOsds").mockImplementation(async (deps) =>
    machineOf(deps)
      .stores.filter(({ isKnown }) => !isKnown)
      .map(({ osd, plan }) => {
        const main = { device: { stablePath: pathOf(plan), name: pathOf(plan), partOf: null } };
        return { osd: osdId(osd), uuid: plan.uuid, main, wal: null, db: null } as adoption.FoundOsd;
      }),
  );
  vi.spyOn(adoption, "adoptOsd").mockImplementation(async (deps, { uuid }, { waitsForMonitors = false }) => {
    const store = machineOf(deps).stores.find(({ plan }) => plan.uuid === uuid);
    Object.assign(store ?? {}, { isKnown: true, waitsForMonitors });
  });
  vi.spyOn(adoption, "awaitingMonitors").mockImplementation(async (deps) =>
    machineOf(deps).known.flatMap(({ osd, waitsForMonitors, isStarted }) =>
      waitsForMonitors && !isStarted ? osd : [],
    ),
  );
  vi.spyOn(control, "resumeOsd").mockImplementation(start);
}
