import { randomBytes } from "node:crypto";
import { mkdir, open, readdir, rename, rm, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { z } from "zod";
import { isMicrocephError, MicrocephError, noCeph } from "#errors/microceph-error.ts";
import { syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { listIfPresent } from "#files/if-present.ts";
import type { OsdId } from "#ids/ids.ts";
import type { NewOsd } from "../../command/commands.ts";
import { renderKeyring } from "../../config/keyring.ts";
import type { DeviceOwner } from "../../disks/device-owners.ts";
import { type LuksRole, makeLuksKey } from "../../disks/luks.ts";
import { type DaemonDeps, ensureCephDirectories } from "../deps.ts";
import { orDiskFull } from "../disk-full.ts";
import { deviceKey, ownersOf } from "../disk-owners.ts";
import { checkLoopSpace, measureLoopSpace } from "../loop-space.ts";
import { readPersisted } from "../persisted-settings.ts";
import { backingFile, listLocalOsds, osdWithUuid, readyMarker, startOsd } from "./osd.ts";
import { ensureKey, lock, makeEncrypted } from "./osd-encryption.ts";
import { makeStore } from "./osd-mkfs.ts";
import { auxSchema, encryptedDevices, type OsdAux, type OsdParts, ownStore, partsFile } from "./osd-parts.ts";
import { checkOsdSize } from "./osd-size.ts";
import { waitOsdStarted } from "./osd-start-wait.ts";

/** The storage of an OSD: a loop file, or a device. A device's path must be stable across reboots. */
export type OsdSource =
  | { readonly kind: "loop"; readonly bytes: number }
  | {
      readonly kind: "device";
      readonly path: string;
      readonly bytes: number;
      /** The backing file of a loop device, which is attached again after a reboot. */
      readonly backingFile?: string | null | undefined;
    };

const planSchema = z.object({
  v: z.literal(1),
  uuid: z.uuid(),
  wal: auxSchema.nullish(),
  db: auxSchema.nullish(),
  /** Whether the main device is encrypted. The key is never in the plan, because only the monitors store it. */
  encrypt: z.boolean().optional(),
  source: z.discriminatedUnion("kind", [
    z.object({ kind: z.literal("loop"), bytes: z.int().positive() }),
    z.object({
      kind: z.literal("device"),
      path: z.string().min(1).max(4096),
      bytes: z.int().positive(),
      backingFile: z.string().max(4096).nullish(),
    }),
  ]),
});

/** The plan of an OSD that is being created. It is stored on disk until the OSD is finished, and contains no keys. */
export type OsdPlan = Readonly<z.infer<typeof planSchema>>;

export type OsdStep = "registering" | "formatting" | "starting" | "up";

export interface MakeOsdOptions {
  readonly uuid: string;
  /** Registers the OSD, like `CephCommands.osdNew`. The same UUID must give the same OSD. */
  readonly register: (uuid: string) => Promise<NewOsd>;
  /** Runs before the first write to the device. If it throws, the run ends and nothing is written. */
  readonly confirm?: () => Promise<void>;
  readonly onStep?: (step: OsdStep, osd: OsdId | null) => void;
  readonly signal?: AbortSignal;
  /** How many milliseconds to wait for the new OSD to be up; default 60 s. */
  readonly upDeadlineMs?: number;
}

const planFile = "plan.json";
const planDirectoryPattern = /^new-([0-9a-f-]{36})$/;

export interface PlannedDevice {
  readonly part: "block" | "wal" | "db";
  readonly path: string;
}

/**
 * Stores the plan of a new OSD before anything is created. With the stored plan, `makeOsd` can complete the OSD after
 * any number of interruptions. If a plan for this UUID exists already, that plan is returned. The callback `makeReady`
 * prepares the OSD's devices. It is called once with all devices, before the plan is stored. No other request can use
 * those devices until `makeReady` returns. Throws DISK_TOO_SMALL, DISK_FULL, DISK_IN_USE.
 */
export function planOsd(
  deps: DaemonDeps,
  desired: {
    readonly uuid: string;
    readonly source: OsdSource;
    readonly wal?: OsdAux | null;
    readonly db?: OsdAux | null;
    readonly encrypt?: boolean;
  },
  makeReady: (devices: readonly PlannedDevice[]) => Promise<void>,
): Promise<OsdPlan> {
  const { uuid, source, wal = null, db = null, encrypt = false } = desired;
  return orDiskFull("another OSD", async () => {
    await ensureCephDirectories(deps.paths);
    const existing = await readPlan(deps, uuid);
    if (existing) return existing;
    checkOsdSize(source.bytes, source.kind === "loop" ? "the loop file" : source.path);
    const parts = { source, wal, db };
    await checkNotTaken(deps, uuid, parts);
    await makeReady([
      ...(source.kind === "device" ? [{ part: "block" as const, path: source.path }] : []),
      ...(wal === null ? [] : [{ part: "wal" as const, path: wal.path }]),
      ...(db === null ? [] : [{ part: "db" as const, path: db.path }]),
    ]);
    const plan = planSchema.parse({ v: 1, uuid, source, wal, db, encrypt });
    const work = workDirectory(deps, uuid);
    await mkdir(work, { recursive: true, mode: 0o700 });
    await writeFileAtomic(join(work, planFile), `${JSON.stringify(plan)}\n`);
    await syncDirectory(dirname(work));
    // Check again, so that two concurrent plans cannot both take the same device or free space.
    await checkNotTaken(deps, uuid, parts).catch(async (error: unknown) => {
      await abandonOsdPlan(deps, uuid);
      throw error;
    });
    return plan;
  });
}

/**
 * Throws DISK_FULL if the existing and planned OSDs leave too little space for the new OSD. Throws DISK_IN_USE if one
 * of those OSDs already uses a device of the new OSD.
 */
async function checkNotTaken(
  deps: DaemonDeps,
  uuid: string,
  {
    source,
    wal,
    db,
  }: { readonly source: OsdSource; readonly wal: OsdAux | null; readonly db: OsdAux | null },
): Promise<void> {
  const paths = [source.kind === "device" ? source.path : null, wal?.path ?? null, db?.path ?? null];
  for (const path of paths) if (path !== null) await checkNotOurs(deps, uuid, path);
  if (source.kind === "device") return;
  const plans = (await listOsdPlans(deps)).filter((plan) => plan.uuid !== uuid);
  const space = await measureLoopSpace(deps.paths);
  let promisedBytes = space.promisedBytes;
  for (const plan of plans) {
    const made = await exists(join(workDirectory(deps, plan.uuid), backingFile));
    if (plan.source.kind === "loop" && !made) promisedBytes += plan.source.bytes;
  }
  checkLoopSpace({ ...space, promisedBytes }, source.bytes);
}

/** The devices that this node's OSDs own, including OSDs that are still being created. */
export async function diskOwners(deps: Pick<DaemonDeps, "paths">): Promise<DeviceOwner[]> {
  const plans = (await listOsdPlans(deps)).map((plan) => ({
    uuid: plan.uuid,
    path: plan.source.kind === "device" ? plan.source.path : null,
    parts: partsOf(plan),
  }));
  return ownersOf(deps, plans);
}

/** The unfinished plans. After a crash, each of them must be passed to `makeOsd` again. */
export async function listOsdPlans(deps: Pick<DaemonDeps, "paths">): Promise<OsdPlan[]> {
  const plans: OsdPlan[] = [];
  for (const name of await listIfPresent(join(deps.paths.data, "osd"))) {
    const uuid = planDirectoryPattern.exec(name)?.[1];
    const plan = uuid === undefined ? undefined : await readPlan(deps, uuid);
    if (plan) plans.push(plan);
  }
  return plans.sort((a, b) => (a.uuid < b.uuid ? -1 : 1));
}

/** Deletes an unfinished plan. It touches no device and no finished OSD. Idempotent. */
export async function abandonOsdPlan(deps: Pick<DaemonDeps, "paths">, uuid: string): Promise<void> {
  await rm(workDirectory(deps, uuid), { recursive: true, force: true });
}

/**
 * Executes a plan: registers, formats and starts the OSD, and waits until it is up. Idempotent: the next run completes
 * a run that was killed at any step. The files are written to the plan's directory, which is then atomically renamed to
 * `ceph-<id>`. Throws NOT_FOUND if there is no plan, and the errors of `register`.
 */
export async function makeOsd(deps: DaemonDeps, options: MakeOsdOptions): Promise<OsdId> {
  const { uuid, onStep = () => undefined } = options;
  const finished = osdWithUuid(await listLocalOsds(deps), uuid)?.osd;
  const osd = finished ?? (await registerAndFormat(deps, options));
  onStep("starting", osd);
  await startOsd(deps, osd);
  await waitOsdStarted(deps, osd, options);
  onStep("up", osd);
  return osd;
}

async function registerAndFormat(deps: DaemonDeps, options: MakeOsdOptions): Promise<OsdId> {
  const { uuid, signal } = options;
  const registered = await register(deps, options);
  const { osd } = registered;
  await options.confirm?.();
  options.onStep?.("formatting", osd);
  try {
    await orDiskFull(`osd.${osd}`, () => format(deps, uuid, registered, signal));
  } catch (error) {
    // Close the mappings, because an unused mapping would keep the device busy.
    const devices = encryptedDevices(uuid, partsOf(await requirePlan(deps, uuid)));
    await lock(deps, { osd, uuid, devices }).catch(() => undefined);
    throw error;
  }
  return osd;
}

async function register(deps: DaemonDeps, options: MakeOsdOptions): Promise<NewOsd> {
  const plan = await requirePlan(deps, options.uuid);
  options.onStep?.("registering", null);
  const registered = await options.register(plan.uuid);
  const { osd } = registered;
  const home = deps.paths.dataDir("osd", osd);
  if (await exists(home)) {
    throw new MicrocephError(
      "DISK_IN_USE",
      `${home} already contains other data; move that data elsewhere so that this OSD can be created`,
      { data: { path: home, osd } },
    );
  }
  return registered;
}

async function format(
  deps: DaemonDeps,
  uuid: string,
  registered: NewOsd,
  signal: AbortSignal | undefined,
): Promise<void> {
  const plan = await requirePlan(deps, uuid);
  const directory = workDirectory(deps, uuid);
  const home = deps.paths.dataDir("osd", registered.osd);
  const make = (): Promise<void> => makeStore(deps, { ...registered, uuid, directory }, signal);
  await layOut(deps, plan, registered);
  await make().catch(async (error: unknown) => {
    // `ceph-osd` opens its devices exclusively several times, and fails if a disk scan has one open at that
    // moment. Retry once.
    if (!isMicrocephError(error, "PROGRAM_FAILED") || !error.message.includes("Device or resource busy"))
      throw error;
    await layOut(deps, plan, registered);
    await make();
  });
  await writeFileAtomic(join(directory, readyMarker), "");
  await rename(directory, home);
  await syncDirectory(dirname(home));
  await rm(join(home, planFile), { force: true });
}

/**
 * Clears the plan's directory, and fills it with the links and files from which the store is created. Throws
 * DISK_IN_USE.
 */
async function layOut(deps: DaemonDeps, plan: OsdPlan, { osd, key }: NewOsd): Promise<void> {
  const { uuid } = plan;
  const work = workDirectory(deps, uuid);
  await emptyDirectory(work);
  // The devices are checked again. If the host has rebooted since the plan was stored, the plan's paths may now refer
  // to other disks.
  const plain = [
    plan.source.kind === "device" && !plan.encrypt ? plan.source.path : null,
    ...[plan.wal, plan.db].map((aux) => (aux && !aux.encrypted ? aux.path : null)),
  ];
  for (const path of plain) if (path !== null) await deps.guard.toFill(path, ownStore(uuid, partsOf(plan)));
  const mapped = await encryptParts(deps, osd, plan);
  if (plan.source.kind === "loop") await makeSparseFile(join(work, backingFile), plan.source.bytes);
  // The link to a loop file is relative, so that the state directory can be moved.
  const own = plan.source.kind === "loop" ? backingFile : plan.source.path;
  await symlink(mapped.get("osd") ?? own, join(work, "block"));
  if (plan.wal) await symlink(mapped.get("osd.wal") ?? plan.wal.path, join(work, "block.wal"));
  if (plan.db) await symlink(mapped.get("osd.db") ?? plan.db.path, join(work, "block.db"));
  await writeFileAtomic(join(work, partsFile), `${JSON.stringify(partsOf(plan))}\n`);
  await writeFileAtomic(join(work, "keyring"), renderKeyring([{ entity: `osd.${osd}`, key }]));
}

/** Encrypts and opens the devices that the plan marks as encrypted. Returns the paths of the mappings, by role. */
async function encryptParts(deps: DaemonDeps, osd: OsdId, plan: OsdPlan): Promise<Map<LuksRole, string>> {
  const mapped = new Map<LuksRole, string>();
  const parts = partsOf(plan);
  const own = ownStore(plan.uuid, parts);
  const devices = encryptedDevices(plan.uuid, parts);
  if (devices.length === 0) return mapped;
  const store = deps.keys();
  if (store === null) throw noCeph();
  const key = await ensureKey(store, plan.uuid, () => makeLuksKey(randomBytes));
  for (const device of devices) mapped.set(device.role, await makeEncrypted(deps, osd, device, key, own));
  return mapped;
}

/** The devices that the planned OSD will have. */
export function partsOf({ source, wal, db, encrypt }: OsdPlan): OsdParts {
  return {
    v: 1,
    backingFile: source.kind === "device" ? (source.backingFile ?? null) : null,
    wal: wal ?? null,
    db: db ?? null,
    encrypted: encrypt && source.kind === "device" ? source.path : null,
  };
}

/** Deletes everything except the plan. An interrupted run created those files, and they are created again. */
async function emptyDirectory(work: string): Promise<void> {
  for (const name of await readdir(work)) {
    if (name !== planFile) await rm(join(work, name), { recursive: true, force: true });
  }
}

async function makeSparseFile(path: string, bytes: number): Promise<void> {
  await using file = await open(path, "wx", 0o600);
  await file.truncate(bytes);
  await file.sync();
}

/** Throws DISK_IN_USE when another OSD of this node, finished or planned, has this device already. */
async function checkNotOurs(deps: DaemonDeps, uuid: string, path: string): Promise<void> {
  const key = await deviceKey(path);
  for (const owner of await diskOwners(deps)) {
    if (owner.uuid === uuid || owner.path === null || (await deviceKey(owner.path)) !== key) continue;
    throw new MicrocephError("DISK_IN_USE", `${path} is ${owner.who} already`, { data: { path } });
  }
}

function workDirectory(deps: Pick<DaemonDeps, "paths">, uuid: string): string {
  if (!planDirectoryPattern.test(`new-${uuid}`)) throw new MicrocephError("USAGE", "not an OSD uuid");
  return join(deps.paths.data, "osd", `new-${uuid}`);
}

async function readPlan(deps: Pick<DaemonDeps, "paths">, uuid: string): Promise<OsdPlan | undefined> {
  return (await readPersisted(join(workDirectory(deps, uuid), planFile), planSchema)) ?? undefined;
}

async function requirePlan(deps: DaemonDeps, uuid: string): Promise<OsdPlan> {
  const plan = await readPlan(deps, uuid);
  if (!plan)
    throw new MicrocephError("NOT_FOUND", `this node has no record of creating the OSD ${uuid}`, {
      data: { uuid },
    });
  return plan;
}
