// Replaces the functions that touch devices and daemons. The product's jobs run unchanged on top of them.

import { vi } from "vitest";
import * as adminSockets from "#ceph/command/admin-socket.ts";
import * as keyKinds from "#ceph/daemons/key-kind.ts";
import * as monitors from "#ceph/daemons/mon/mon.ts";
import * as osds from "#ceph/daemons/osd/osd.ts";
import * as adoption from "#ceph/daemons/osd/osd-adopt.ts";
import * as cleaning from "#ceph/daemons/osd/osd-clean.ts";
import * as control from "#ceph/daemons/osd/osd-control.ts";
import * as making from "#ceph/daemons/osd/osd-make.ts";
import * as parts from "#ceph/daemons/osd/osd-parts.ts";
import * as starting from "#ceph/daemons/osd/osd-start-wait.ts";
import * as identities from "#ceph/disks/disk-identity.ts";
import * as probes from "#ceph/disks/disk-probe.ts";
import * as disks from "#ceph/disks/disks.ts";
import * as classes from "#ceph/disks/guessed-class.ts";
import * as inventory from "#ceph/disks/inventory.ts";
import * as luks from "#ceph/disks/luks.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { osdId } from "#ids/ids.ts";
import { currentActivity, sleep } from "./clock.ts";
import { currentMachine, type Drive, pathOf, type Store } from "./machine.ts";

function storeOf(osd: number): Store {
  const store = currentMachine().known.find((one) => one.osd === osd);
  if (store === undefined) throw new MicrocephError("NOT_FOUND", `osd.${osd} is not on this node`);
  return store;
}

async function start(_deps: object, osd: number): Promise<void> {
  storeOf(osd).isStarted = true;
  currentMachine().surroundings.runOsds();
}

function isUp(osd: number): boolean {
  return currentMachine().surroundings.ceph.osds.get(osd)?.isUp === true;
}

async function controlOsd(deps: object, osd: number, action: control.OsdAction): Promise<void> {
  const [machine, store, unit] = [currentMachine(), storeOf(osd), `osd.${osd}`];
  if (action === "stop") return machine.stop(unit, () => Object.assign(store, { isStarted: false }));
  if (action === "restart") await machine.restart(unit);
  await start(deps, osd);
  for (; !isUp(osd); await sleep()) {
    const isRegistered = machine.surroundings.ceph.osds.get(osd)?.uuid === store.plan.uuid;
    if (store.isBroken || !store.isStarted || !isRegistered)
      throw new MicrocephError("CEPH_DAEMON_DOWN", `${unit} did not come up`);
  }
}

const stablePath = ({ hasSerial, path, name }: Drive): string => (hasSerial ? path : `/dev/${name}`);

function overwrite(path: string): Drive {
  const machine = currentMachine();
  const drive = machine.driveAt(path);
  machine.surroundings.watch.beforeOverwrite(drive);
  return Object.assign(drive, { hasFileSystem: false });
}

function simulateDaemons(): void {
  const { askAdminSocket } = adminSockets;
  const monState = async (): Promise<never> => {
    const { ceph } = currentMachine().surroundings;
    return { quorum: ceph.hasQuorum ? ceph.running("mon") : [] } as never;
  };
  vi.spyOn(control, "controlOsd").mockImplementation(controlOsd);
  vi.spyOn(monitors, "monState").mockImplementation(monState);
  vi.spyOn(monitors, "waitMonInQuorum").mockImplementation(monState);
  vi.spyOn(adminSockets, "askAdminSocket").mockImplementation(async (path, ...rest) => {
    if (currentActivity() === undefined) return askAdminSocket(path, ...rest);
    if (isUp(Number(path.slice("osd.".length)))) return { state: "active" };
    throw new MicrocephError("CEPH_DAEMON_DOWN", `${path} does not answer`);
  });
}

/** Replaces the functions that touch devices, until `vi.restoreAllMocks()`. */
export function simulateDevices(): void {
  simulateDaemons();
  vi.spyOn(disks, "statDisk").mockImplementation(async (path) => {
    const drive = currentMachine().driveAt(path);
    return { path: stablePath(drive), disk: drive.name, backingFile: null, bytes: drive.bytes };
  });
  vi.spyOn(identities, "identifyDisk").mockImplementation(async (path) => {
    const drive = currentMachine().driveAt(path);
    const connection = `${currentMachine().boots} ${drive.name}`;
    return { path: stablePath(drive), connection, serial: drive.hasSerial ? drive.path : null };
  });
  vi.spyOn(identities, "fingerprintDisk").mockImplementation(async (path) => {
    const drive = currentMachine().driveAt(path);
    const store = currentMachine().stores.find((one) => one.drive === drive);
    return store?.plan.uuid ?? (drive.hasFileSystem ? `files of ${drive.path}` : identities.emptyContents);
  });
  vi.spyOn(disks, "wipeDisk").mockImplementation(async ({ path }) => void overwrite(path));
  vi.spyOn(probes, "proveDisk").mockImplementation(async (_, { path }) => {
    const machine = currentMachine();
    const drive = machine.driveAt(path);
    machine.surroundings.watch.beforeOverwrite(drive);
    if (drive.losesWrites) throw new MicrocephError("DISK_FAULTY", `${path} failed a write test`);
  });
  vi.spyOn(inventory, "listBlockDevices").mockResolvedValue([]);
  vi.spyOn(luks, "encryptionSupport").mockResolvedValue({ supported: true });
  vi.spyOn(classes, "guessedClass").mockResolvedValue("hdd");
  vi.spyOn(keyKinds, "makeKeyLike").mockReturnValue("");
  vi.spyOn(making, "diskOwners").mockResolvedValue([]);
  vi.spyOn(control, "movedOsds").mockResolvedValue([]);
  vi.spyOn(starting, "waitOsdStarted").mockResolvedValue();
  vi.spyOn(making, "abandonOsdPlan").mockResolvedValue();
  vi.spyOn(osds, "startOsd").mockImplementation(start);
  vi.spyOn(making, "planOsd").mockImplementation(async (_, wanted, claim) => {
    const plan = { v: 1, ...wanted } as making.OsdPlan;
    if (!currentMachine().plans.has(wanted.uuid)) await claim?.([{ path: pathOf(plan), part: "block" }]);
    currentMachine().plans.set(wanted.uuid, plan);
    return plan;
  });
  vi.spyOn(making, "makeOsd").mockImplementation(async (deps, { uuid, register, confirm }) => {
    const machine = currentMachine();
    const plan = machine.plans.get(uuid);
    if (plan === undefined) throw new Error(`the OSD ${uuid} was not planned`);
    const { osd } = await register(uuid);
    if (!machine.stores.some((store) => store.plan.uuid === uuid)) {
      await confirm?.();
      const drive = overwrite(pathOf(plan));
      machine.stores.push({ plan, drive, osd, isKnown: true, isStarted: false, isBroken: false });
    }
    await start(deps, osd);
    return osd;
  });
  vi.spyOn(osds, "listLocalOsds").mockImplementation(async () =>
    currentMachine().known.map(({ osd, plan, isStarted }) => ({
      ...{ osd, uuid: plan.uuid, path: pathOf(plan), kind: "device", stopped: !isStarted, bytes: null },
      ...{ encrypted: plan.encrypt === true, wal: plan.wal?.path ?? null, db: plan.db?.path ?? null },
    })),
  );
  vi.spyOn(parts, "osdParts").mockImplementation(async (_, osd) => making.partsOf(storeOf(osd).plan));
  vi.spyOn(cleaning, "markOsd").mockImplementation(async () => undefined);
  vi.spyOn(cleaning, "cleanOsd").mockImplementation(async (_, { osd, uuid }) => {
    const { ceph } = currentMachine().surroundings;
    if (ceph.osds.get(osd)?.uuid === uuid) ceph.erase(osd);
    currentMachine().stores = currentMachine().stores.filter(({ plan }) => plan.uuid !== uuid);
  });
  vi.spyOn(adoption, "findOsds").mockImplementation(async () =>
    currentMachine()
      .stores.filter(({ isKnown }) => !isKnown)
      .map(({ osd, plan }) => {
        const main = { device: { stablePath: pathOf(plan), name: pathOf(plan), partOf: null } };
        return { osd: osdId(osd), uuid: plan.uuid, main, wal: null, db: null } as adoption.FoundOsd;
      }),
  );
  vi.spyOn(adoption, "adoptOsd").mockImplementation(async (_, { uuid }, { waitsForMonitors = false }) => {
    const store = currentMachine().stores.find(({ plan }) => plan.uuid === uuid);
    Object.assign(store ?? {}, { isKnown: true, waitsForMonitors });
  });
  vi.spyOn(adoption, "awaitingMonitors").mockImplementation(async () =>
    currentMachine().known.flatMap(({ osd, waitsForMonitors, isStarted }) =>
      waitsForMonitors && !isStarted ? osd : [],
    ),
  );
  vi.spyOn(control, "resumeOsd").mockImplementation(start);
}
