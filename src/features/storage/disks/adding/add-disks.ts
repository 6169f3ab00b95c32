import type { CephCommands } from "#ceph/command/commands.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { listLocalOsds, osdWithUuid } from "#ceph/daemons/osd/osd.ts";
import { abandonOsdPlan, makeOsd, type OsdStep, planOsd } from "#ceph/daemons/osd/osd-make.ts";
import type { OsdAux } from "#ceph/daemons/osd/osd-parts.ts";
import { isLuksMapping } from "#ceph/disks/disks.ts";
import { encryptionSupport, markOf, notSupported } from "#ceph/disks/luks.ts";
import type { WritableDevice } from "#ceph/disks/writable-device.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type OsdId, osdId } from "#ids/ids.ts";
import type { Remembers } from "#node/define-job.ts";
import { type BoundDisks, confirmDisk } from "../bound-disks.ts";
import type { DiskReport } from "../contract.ts";
import { dryRunFields } from "../dry-run-fields.ts";
import { failedDisk } from "../failed-disk.ts";
import { type AddRequest, type AddRequestDraft, addRequest } from "./add-request.ts";
import { bindChoice, confirmPlanned, wholeDevices } from "./bound-choice.ts";
import {
  type CarrierDeps,
  carrierKeys,
  prepareAux,
  prepareCarrier,
  removeAuxPartitions,
} from "./carriers.ts";
import { type Choice, type ChooseDeps, chooseDisks, type DiskResult } from "./choose-disks.ts";
import type { DesiredDisks, DesiredOsd } from "./desired-disks.ts";
import { encryptionNeeded } from "./inherited-encryption.ts";
import { presetClass } from "./new-disk-class.ts";

export interface AddDisksDeps extends ChooseDeps, CarrierDeps {
  readonly daemons: DaemonDeps;
  readonly ceph: () => CephCommands;
  /** Runs an action once no other action holds any of these keys. */
  readonly exclusive: <T>(keys: readonly string[], act: () => Promise<T>) => Promise<T>;
  readonly onUp: (osd: OsdId) => void;
  /** Whether all existing OSDs are encrypted. It throws if that is unknown. */
  readonly isClusterEncrypted: () => Promise<boolean>;
  /**
   * Runs once before the first of these OSDs is registered, and returns warnings. It must be idempotent. It also runs in a
   * dry run, and must change nothing then.
   */
  readonly beforeJoining?: (osds: readonly DesiredOsd[]) => Promise<string[]>;
  /** Runs after an OSD has got a new number. It must be idempotent. */
  readonly onRegistered?: (osd: OsdId) => Promise<void>;
  /** The warnings that apply if this node gets so many more OSDs. */
  readonly warningsFor?: (newOsds: number) => Promise<string[]>;
}

export interface AddDisksTools extends Remembers<DesiredDisks> {
  readonly signal: AbortSignal;
  report(progress: number, step: string): void;
}

/** Registering an OSD can be repeated safely, so the timeout is generous enough for a slow machine. */
const registerTimeoutMs = 60_000;
const stepShare: Readonly<Record<OsdStep, number>> = {
  registering: 5,
  formatting: 20,
  starting: 60,
  up: 100,
};

/**
 * The lock that is held from an automatic choice of disks until each of them is recorded as taken, so that two choices
 * never overlap.
 */
const choiceKey = "choice";

const inheritanceNote = "new disks are encrypted, because all other disks of this cluster are encrypted";

/**
 * Creates the OSDs of one request in parallel. An OSD that fails does not stop the others. The chosen OSDs and their
 * partitions are stored first, so that running the job again completes it after a crash at any step.
 */
export async function addDisks(
  draft: AddRequestDraft,
  deps: AddDisksDeps,
  tools: AddDisksTools,
): Promise<DiskReport> {
  const request = addRequest.parse(draft);
  if (request.encrypt || request.wal?.encrypt || request.db?.encrypt) {
    const support = await encryptionSupport(deps);
    if (!support.supported) throw notSupported(support.reason);
  }
  const choose = async (): Promise<Choice> => {
    const choice = await chooseDisks(request, deps);
    const warnings = (await deps.warningsFor?.(choice.wanted.length)) ?? [];
    return { ...choice, warnings: [...(choice.warnings ?? []), ...warnings] };
  };
  if (request.dryRun) {
    const choice = await choose();
    const predicted = await Promise.all([
      predictedWarnings(choice, deps, tools.signal),
      predictedEncryption(request, choice, deps, tools.signal),
    ]);
    const warnings = [...(choice.warnings ?? []), ...predicted.flat()];
    return dryRun({ ...choice, warnings }, request);
  }
  const isAutomatic = request.osdMatch !== null || request.allAvailable;
  let joining: Promise<string[]> | undefined;
  return deps
    .exclusive(isAutomatic ? [choiceKey] : [], async () => {
      const chosen = await storedChoice(tools, async () => {
        const choice = await choose();
        const encrypt = await inheritsEncryption(request, choice, deps);
        return {
          ...(await bindChoice(choice, request, deps)),
          ...(encrypt && { encrypt }),
          ...warningsField([...(choice.warnings ?? []), ...(encrypt ? [inheritanceNote] : [])]),
        };
      });
      const prepare = async (): Promise<void> => {
        joining ??= deps.beforeJoining?.(chosen.wanted);
        await joining;
      };
      const decided = { ...request, inheritsEncryption: chosen.encrypt === true };
      const works = await start(chosen, decided, { ...deps, prepare, bound: chosen.disks }, tools);
      await Promise.allSettled(works.map(({ taken }) => taken));
      return { chosen, works };
    })
    .then(async ({ chosen, works }) => {
      // Wait for every OSD before reporting an error, so that a stopping daemon leaves no creation behind that still
      // writes.
      const results = await Promise.allSettled(works.map(({ done }) => done));
      const warnings = [...(chosen.warnings ?? []), ...((await joining?.catch(() => [])) ?? [])];
      return { report: [...chosen.refused, ...results.map(resultOf)], ...warningsField(warnings) };
    });
}

/** Whether the OSDs are encrypted although the request does not ask for that. Throws ENCRYPTION_NEEDED. */
async function inheritsEncryption(
  request: AddRequest,
  { wanted }: Choice,
  deps: AddDisksDeps,
): Promise<boolean> {
  if (request.encrypt || !request.inheritsEncryption) return false;
  const devices = wanted.flatMap(({ source, wal, db }) => [source, wal, db].filter((one) => one !== null));
  const mapped = await Promise.all(devices.map((one) => one.kind === "device" && isLuksMapping(one.path)));
  if (mapped.every(Boolean) || !(await deps.isClusterEncrypted())) return false;
  if (request.specs.some(({ kind }) => kind === "loop")) throw encryptionNeeded("it is a loop file");
  const support = await encryptionSupport(deps);
  if (!support.supported) throw encryptionNeeded(support.reason);
  return true;
}

/** A dry run also works while Ceph does not answer. */
async function predictedEncryption(
  request: AddRequest,
  choice: Choice,
  deps: AddDisksDeps,
  signal: AbortSignal,
): Promise<string[]> {
  try {
    return (await inheritsEncryption(request, choice, deps)) ? [inheritanceNote] : [];
  } catch (error) {
    if (signal.aborted || isMicrocephError(error, "ENCRYPTION_NEEDED")) throw error;
    return [`it is unknown whether the OSDs would be encrypted: ${messageOf(error)}`];
  }
}

/** A dry run also works while Ceph does not answer. */
async function predictedWarnings(
  { wanted }: Choice,
  { beforeJoining }: Pick<AddDisksDeps, "beforeJoining">,
  signal: AbortSignal,
): Promise<string[]> {
  if (wanted.length === 0 || beforeJoining === undefined) return [];
  return beforeJoining(wanted).catch((error: unknown) => {
    signal.throwIfAborted();
    return [`the effect on existing pools is unknown: ${messageOf(error)}`];
  });
}

function warningsField(warnings: string[] = []): { readonly warnings?: string[] } {
  return warnings.length === 0 ? {} : { warnings };
}

function resultOf<T>(result: PromiseSettledResult<T>): T {
  if (result.status === "rejected") throw result.reason;
  return result.value;
}

/** Returns the choice of an earlier run, or else makes one and stores it before anything is created. */
async function storedChoice(
  tools: AddDisksTools,
  choose: () => Promise<DesiredDisks>,
): Promise<DesiredDisks> {
  if (tools.memory !== null) return tools.memory;
  const memory = await choose();
  tools.remember(memory);
  return memory;
}

interface CreationDeps extends AddDisksDeps {
  readonly bound: BoundDisks;
  /** Prepares the cluster for the new OSDs. */
  readonly prepare: () => Promise<void>;
}

/** `taken` resolves when the devices are recorded as the OSD's, and `done` when the OSD's creation has ended. */
interface Work {
  readonly taken: Promise<unknown>;
  readonly done: Promise<DiskResult>;
}

async function start(
  { wanted, carriers }: DesiredDisks,
  request: AddRequest,
  deps: CreationDeps,
  tools: AddDisksTools,
): Promise<Work[]> {
  const reportStep = progressReporter(wanted, tools);
  const ready = new Map(
    carriers.map((carrier) => [
      carrier.path,
      deps.exclusive([carrier.path], () => prepareCarrier(carrier, deps.bound, deps)),
    ]),
  );
  for (const prepared of ready.values()) prepared.catch(() => undefined);
  return wanted.map((osd): Work => {
    const taken = claimDevices(osd, ready, request, deps);
    taken.catch(() => undefined);
    const done = createOsd(osd, request, taken, deps, tools, (step, id) => reportStep(osd, step, id));
    done.catch(() => undefined);
    return { taken, done };
  });
}

/** Returns a function that reports an OSD's latest step, together with the number of OSDs that are up. */
function progressReporter(
  wanted: readonly DesiredOsd[],
  tools: AddDisksTools,
): (osd: DesiredOsd, step: OsdStep, id: OsdId | null) => void {
  const progress = new Map(wanted.map(({ uuid }) => [uuid, 0]));
  return (osd, step, id) => {
    progress.set(osd.uuid, stepShare[step]);
    const shares = [...progress.values()];
    const total = shares.reduce((sum, share) => sum + share, 0) / shares.length;
    const up = shares.filter((share) => share === stepShare.up).length;
    const count = shares.length === 1 ? "" : ` (${up} of ${shares.length} up)`;
    tools.report(Math.floor(total), `${osd.spec}: ${id === null ? "" : `osd.${id} `}${step}${count}`);
  };
}

/** Creates the partitions of an OSD and writes its plan, which marks its devices as taken. Idempotent. */
async function claimDevices(
  osd: DesiredOsd,
  ready: ReadonlyMap<string, Promise<void>>,
  request: AddRequest,
  deps: CreationDeps,
): Promise<void> {
  // After a crash, a finished OSD must not be planned again, because its own device would be found in use.
  if (await isFinished(osd.uuid, deps)) return;
  const wipes = { block: request.wipe, wal: request.wal?.wipe ?? false, db: request.db?.wipe ?? false };
  for (const key of carrierKeys(osd)) await ready.get(key);
  // Inherited encryption adds no second layer to a LUKS mapping.
  const encrypts = async (device: DesiredOsd["source" | "wal"]): Promise<boolean> =>
    request.encrypt ||
    (request.inheritsEncryption && !(device?.kind === "device" && (await isLuksMapping(device.path))));
  const encrypt = await encrypts(osd.source);
  // BlueStore keeps the names of objects and files in the DB, and recent writes in the WAL.
  const parts = await deps.exclusive(carrierKeys(osd), async () => ({
    wal: encrypted(
      await prepareAux("wal", osd, osd.wal, deps),
      request.wal?.encrypt || (await encrypts(osd.wal)),
    ),
    db: encrypted(await prepareAux("db", osd, osd.db, deps), request.db?.encrypt || (await encrypts(osd.db))),
  }));
  const keys = await diskKeys(osd, deps);
  await deps.exclusive(keys, () =>
    planOsd(deps.daemons, { uuid: osd.uuid, source: osd.source, encrypt, ...parts }, async (devices) => {
      const { guard } = deps;
      const toErase: WritableDevice[] = [];
      // All devices are checked before the first one is written to.
      for (const { path, part } of devices) {
        if (part !== "block" && osd[part]?.kind === "partition") toErase.push(await guard.toClear(path));
        else if (wipes[part]) toErase.push(await guard.toWipe(path));
        else await guard.toFill(path);
      }
      for (const device of wholeDevices(osd, request)) await confirmDisk(deps.bound, device, deps.reader);
      for (const device of toErase) {
        await deps.wipe(device);
        await guard.toFill(device.path);
      }
    }),
  );
}

function encrypted(aux: OsdAux | null, wanted: boolean | undefined): OsdAux | null {
  return aux !== null && wanted === true ? { ...aux, encrypted: true } : aux;
}

/**
 * The lock keys of the whole disks that an OSD uses, so that a second request for a disk sees what the first has taken.
 */
async function diskKeys(osd: DesiredOsd, deps: AddDisksDeps): Promise<string[]> {
  const named = [osd.wal, osd.db].flatMap((aux) => (aux?.kind === "device" ? [aux.path] : []));
  const disks = await Promise.all(named.map(async (path) => (await deps.inspect(path)).disk));
  if (osd.source.kind === "device") disks.push(osd.source.disk);
  return disks.map((disk) => `disk ${disk}`);
}

async function createOsd(
  osd: DesiredOsd,
  { deviceClass }: AddRequest,
  taken: Promise<void>,
  deps: CreationDeps,
  tools: AddDisksTools,
  onStep: (step: OsdStep, osd: OsdId | null) => void,
): Promise<DiskResult> {
  let registeredId: OsdId | null = null;
  try {
    await taken;
    const id = await makeOsd(deps.daemons, {
      uuid: osd.uuid,
      register: async (uuid) => {
        const call = { deadlineMs: registerTimeoutMs, signal: tools.signal };
        await deps.prepare();
        if (osd.osd !== null) return deps.ceph().osdNew(uuid, { ...call, id: osdId(osd.osd) });
        const registered = await deps.ceph().osdNew(uuid, call);
        registeredId = registered.osd;
        if (deviceClass !== undefined) await presetClass(deps.ceph(), registered.osd, deviceClass, call);
        await deps.onRegistered?.(registered.osd);
        return registered;
      },
      confirm: () => confirmPlanned(osd, deps.bound, deps.reader),
      onStep,
      signal: tools.signal,
    });
    deps.onUp(id);
    return { path: osd.spec, report: "Success", error: "" };
  } catch (error) {
    if (tools.signal.aborted) throw error;
    // The creation will not be resumed, so its devices and its space are released for another attempt.
    await abandonOsdPlan(deps.daemons, osd.uuid);
    if (!(await isFinished(osd.uuid, deps))) {
      await eraseDevices(osd, deps).catch(() => undefined);
      await deps.exclusive(carrierKeys(osd), () => removeAuxPartitions(osd, deps)).catch(() => undefined);
      if (registeredId !== null) await unregister(registeredId, deps, tools).catch(() => undefined);
    }
    return failedDisk(osd.spec, error);
  }
}

/** Erases whatever a failed creation has written to the OSD's devices, so that they are empty again. */
async function eraseDevices({ uuid, source, wal, db }: DesiredOsd, deps: AddDisksDeps): Promise<void> {
  for (const part of [source, wal, db]) {
    if (part?.kind !== "device") continue;
    const device = await deps.guard.toErase(part.path, markOf(uuid));
    if (device !== null) await deps.wipe(device);
  }
}

/** Removes an OSD that has never started from Ceph's map. The monitors refuse this command for any other OSD. */
async function unregister(osd: OsdId, deps: AddDisksDeps, { signal }: AddDisksTools): Promise<void> {
  const command = ["osd", "purge-new", String(osd), "--yes-i-really-mean-it"];
  await deps.ceph().run(command, { deadlineMs: registerTimeoutMs, signal });
}

async function isFinished(uuid: string, deps: AddDisksDeps): Promise<boolean> {
  return osdWithUuid(await listLocalOsds(deps.daemons), uuid) !== undefined;
}

function dryRun({ wanted, carriers, devices, warnings }: Choice, { wal, db }: AddRequest): DiskReport {
  const planned = (kind: "wal" | "db", osd: DesiredOsd) => {
    const aux = osd[kind];
    if (aux?.kind !== "partition") return null;
    const action = carriers.find(({ path }) => path === aux.carrier)?.action ?? "append";
    return { kind, parent: aux.carrier, number: aux.number, sizeBytes: aux.bytes, action };
  };
  const plan = wanted.map((osd) => ({
    path: osd.spec,
    wal: planned("wal", osd),
    db: planned("db", osd),
  }));
  const result = { dryRun: { devices, plan, ...((wal ?? db) && { hasAuxMatch: true }) } };
  return { report: [], ...result, ...dryRunFields(result, " "), ...warningsField(warnings) };
}
