import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { type LocalOsd, listLocalOsds, readyMarker } from "#ceph/daemons/osd/osd.ts";
import {
  type DeviceRecord,
  readDeviceRecords,
  writeDeviceRecords,
} from "#ceph/daemons/osd/osd-device-records.ts";
import { deviceAt, relativesOf } from "#ceph/disks/device-owners.ts";
import { type BlockDevice, listBlockDevices, systemRoots } from "#ceph/disks/inventory.ts";
import { readTail } from "#files/tail.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import { runProgram } from "#process/run-program.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { acceptedKey, acceptedValues } from "./accepted-values.ts";
import { DiskActivity } from "./activity.ts";
import { disksBelow } from "./identify.ts";
import { type IoError, ioErrorsIn } from "./io-errors.ts";
import { OtherDiskWatch, otherDisksFact, physicalDisk } from "./other-disks.ts";
import { withIoErrors, withSigns, withSmart } from "./signs.ts";
import { SmartReader, smartIntervalMs, withoutSmart } from "./smart.ts";

const logIntervalMs = policyDelayMs("osdLogScan");
const otherDisksIntervalMs = 60_000;
/** The disk of a stopped OSD does no I/O although it spins, and it may be the disk that is failing. */
const longestSmartPauseMs = 86_400_000;
/** After a crash, the dump of recent events follows the error that caused it. */
const longestLogReadBytes = 4 * 1024 * 1024;

export interface DeviceWatchDeps {
  readonly paths: CephPaths;
  /** The directory of block devices. */
  readonly sys: string;
  readonly store: Pick<LocalStore, "get">;
  readonly listDevices: () => Promise<BlockDevice[]>;
  /** `major:minor` of the block device at a path; null if there is none. */
  readonly deviceAt: (path: string) => Promise<string | null>;
  readonly smart: Pick<SmartReader, "read">;
  readonly activity: Pick<DiskActivity, "isAwake">;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** Records which disks lie below this node's OSDs, and what speaks against them. The record outlives a dead disk. */
export class DeviceWatch {
  readonly #deps: DeviceWatchDeps;
  /** By the uuid of each OSD. */
  readonly #checked = new Map<
    string,
    { readonly logBytes: number; readonly smartAt: number; readonly records: DeviceRecord[] }
  >();

  constructor(deps: DeviceWatchDeps) {
    this.#deps = deps;
  }

  /**
   * @param identify whether to identify the disks again, because a disk that comes back can have another name
   * @returns whether a record has changed
   */
  async check(isSkipped: (uuid: string) => boolean, identify: boolean): Promise<boolean> {
    const { paths, store, now } = this.#deps;
    let devices: Promise<BlockDevice[]> | undefined;
    let hasChanged = false;
    for (const osd of await listLocalOsds({ paths })) {
      if (isSkipped(osd.uuid)) continue;
      const stored = await readDeviceRecords(paths, osd.osd);
      // An unreadable file is written again, and must not lose the signs of a failing disk.
      const before = stored.length > 0 ? stored : (this.#checked.get(osd.uuid)?.records ?? []);
      let { logBytes = 0, smartAt = -Infinity } = this.#checked.get(osd.uuid) ?? {};
      const logged = await this.#newErrors(osd, logBytes);
      let records = before;
      const ageMs = Math.abs(now() - smartAt);
      const isSmartDue =
        before.length === 0 ||
        ageMs >= longestSmartPauseMs ||
        (ageMs >= smartIntervalMs && (await this.#areAwake(before)));
      if (isSmartDue || identify) {
        devices ??= this.#deps.listDevices();
        records = await this.#examine(osd, before, await devices, isSmartDue);
        if (isSmartDue) smartAt = now();
      }
      records = records.map((record) =>
        withSigns(withIoErrors(record, logged.errors), now(), acceptedValues(store, record)),
      );
      this.#checked.set(osd.uuid, { logBytes: logged.bytes, smartAt, records });
      if (isDeepStrictEqual(records, stored)) continue;
      await writeDeviceRecords(paths, osd.osd, records);
      hasChanged = true;
    }
    return hasChanged;
  }

  /** The names of the devices that hold an OSD now. The record of a missing disk has a name that another disk can take. */
  async namesInUse(all: readonly BlockDevice[]): Promise<string[]> {
    const osds = await listLocalOsds(this.#deps);
    const paths = osds.flatMap(({ path, db, wal }) => [path, db ?? [], wal ?? []].flat());
    const numbers = await Promise.all(paths.map(this.#deps.deviceAt));
    return all
      .filter(({ device }) => numbers.includes(device))
      .flatMap((device) => [device, ...relativesOf(device, all).beneath])
      .map(({ name }) => name);
  }

  async #areAwake(records: readonly DeviceRecord[]): Promise<boolean> {
    const names = new Set(records.map(({ name }) => name).filter((name) => physicalDisk.test(name)));
    return (await Promise.all([...names].map((name) => this.#deps.activity.isAwake(name)))).every(Boolean);
  }

  async #examine(
    osd: LocalOsd,
    before: readonly DeviceRecord[],
    all: readonly BlockDevice[],
    isSmartDue: boolean,
  ): Promise<DeviceRecord[]> {
    const records: DeviceRecord[] = [];
    for (const [role, path] of [
      ["data", osd.path],
      ["db", osd.db],
      ["wal", osd.wal],
    ] as const) {
      if (path === null) continue;
      const known = before.filter((record) => record.role === role);
      const number = await this.#deps.deviceAt(path);
      const device = all.find((one) => one.device === number);
      if (device === undefined) {
        const file = {
          role,
          name: path.slice(-128),
          model: "",
          serial: "",
          led: null,
          bytes: osd.bytes ?? 0,
        };
        records.push(...(known.length > 0 ? known : [file]));
        continue;
      }
      for (const [at, disk] of (await disksBelow(device, all, this.#deps.sys)).entries()) {
        const record = { ...known[at], ...disk, role, bytes: device.bytes };
        const report =
          !isSmartDue || withoutSmart.test(disk.name)
            ? null
            : await this.#deps.smart.read(`/dev/${disk.name}`);
        records.push(withSmart(record, known[at], report, this.#deps.now()));
      }
    }
    return records;
  }

  /** The log of a replaced disk has the same name, so errors from before the OSD was created do not count. */
  async #newErrors({ osd }: LocalOsd, readBytes: number): Promise<{ errors: IoError[]; bytes: number }> {
    const { paths } = this.#deps;
    const log = join(paths.logs, `ceph-osd.${osd}.log`);
    const bytes = (await stat(log).catch(() => null))?.size ?? 0;
    if (bytes === readBytes) return { errors: [], bytes };
    // The log may grow meanwhile, so a little more is read. Errors that are counted already are recognised by their time.
    const unread = (bytes > readBytes ? bytes - readBytes : bytes) + 65_536;
    const errors = ioErrorsIn((await readTail(log, Math.min(unread, longestLogReadBytes))) ?? "");
    if (errors.length === 0) return { errors, bytes };
    const createdAt = (await stat(join(paths.dataDir("osd", osd), readyMarker))).mtimeMs;
    return { errors: errors.filter(({ at }) => at > createdAt), bytes };
  }
}

export const watchDevices: ReconcilerFactory = (member) => {
  const { deps } = member;
  const paths = pathsOf({ deps });
  const { now, steadyNow, store } = deps;
  const { sys } = systemRoots;
  const smart = new SmartReader(runProgram);
  const activity = new DiskActivity(sys, steadyNow);
  const watch = new DeviceWatch({
    paths,
    sys,
    store,
    listDevices: listBlockDevices,
    deviceAt,
    smart,
    activity,
    now,
  });
  const others = new OtherDiskWatch({ sys, store, smart, now, steadyNow });
  let lastOthers = { at: -Infinity, accepted: "" };
  let last = { ...lastOthers, running: "" };
  const checkedNow = (): typeof lastOthers => ({
    at: steadyNow(),
    accepted: JSON.stringify(store.get(acceptedKey) ?? null),
  });
  const isDue = ({ at, accepted }: typeof lastOthers, intervalMs: number): boolean =>
    steadyNow() - at >= intervalMs || accepted !== checkedNow().accepted;
  return [
    {
      triggers: ["document"],
      failureMessage: "could not check the disks of this node's OSDs",
      level: "debug",
      run: async () => {
        const { nodes, removals } = member.document.view();
        const osds = nodes[member.self]?.osds ?? [];
        const running = osds.flatMap(({ uuid, state }) => (state === "running" ? [uuid] : [])).join();
        if (osds.length === 0 || (running === last.running && !isDue(last, logIntervalMs))) return;
        const identify = running !== last.running;
        last = { ...checkedNow(), running };
        if (await watch.check((uuid) => removals[uuid] !== undefined, identify))
          member.reconcilers.publishFacts();
      },
    },
    {
      triggers: [],
      failureMessage: "could not check this node's other disks",
      level: "debug",
      run: async () => {
        const own = member.document.view().nodes[member.self];
        if (own === undefined || !isDue(lastOthers, otherDisksIntervalMs)) return;
        lastOthers = checkedNow();
        const hasDisks = (await readdir(sys)).some((name) => physicalDisk.test(name));
        const all = hasDisks ? await listBlockDevices() : [];
        const disks = await others.check(all, await watch.namesInUse(all));
        if (!isDeepStrictEqual(disks, own.otherDisks ?? [])) member.reconcilers.report(otherDisksFact, disks);
        others.save();
      },
    },
  ];
};
