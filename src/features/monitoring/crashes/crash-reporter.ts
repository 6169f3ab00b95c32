import type { Logger } from "pino";
import { z } from "zod";
import { isUnanswered, tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { wasOnTrial } from "#features/lifecycle/upgrade/last-trial.ts";
import type { Json } from "#ids/json.ts";
import {
  type CrashMetadata,
  type Dump,
  listDumps,
  readMetadata,
  removeDump,
  removeLog,
  wasStopping,
} from "./dump-directory.ts";
import { type Decision, isDuringMonitorChange, isFalseAlarm } from "./expected-dumps.ts";

const dayMs = 86_400_000;
const keptMs = 30 * dayMs;
export const maxStoredDumps = 100;
export const maxStoredLogs = 10;
/** A daemon that crashes in a loop must not fill the monitors' store. */
export const reportsPerDay = 10;
/** The manager refuses commands while it loads its modules, but it refuses a malformed report for ever. */
const maxRefusals = 30;
/** A daemon writes the log of its dump after the metadata. */
const writingMs = 5_000;
const callMs = 20_000;

const storeKey = "crashes/reported";
/** When this node began to report crashes, in milliseconds since the epoch. */
export const sinceKey = "crashes/since";
const reported = z.record(
  z.string(),
  z.object({
    entity: z.string(),
    at: z.number(),
    /** The UUID of the OSD that crashed, until its report is archived. */
    osd: z.string().nullable(),
    /** False if the dump was skipped. */
    isPosted: z.boolean(),
  }),
);
type Reported = z.infer<typeof reported>;

type Ceph = Pick<CephCommands, "mgrStat" | "run" | "runWithInput">;

interface Osd {
  readonly osd: number;
  readonly uuid: string;
  /** Milliseconds since the epoch. A replacement disk reuses the number of its predecessor. */
  readonly createdAt: number;
}

export interface CrashReporterDeps {
  readonly directory: () => string;
  /** Null while Ceph does not answer. */
  readonly ceph: () => Ceph | null;
  readonly osds: () => Promise<readonly Osd[]>;
  readonly decisions: () => readonly Decision[];
  readonly store: { get(key: string): unknown; put(key: string, value: Json): void };
  readonly now: () => number;
  readonly log: Pick<Logger, "warn" | "debug">;
}

/** Does the work of `ceph-crash`. Ceph ignores a report that it already has, so every step can be repeated. */
export class CrashReporter {
  readonly #deps: CrashReporterDeps;
  /** The metadata of the dumps that have been read. Null stands for an invalid or unfinished dump. */
  #metadata = new Map<string, CrashMetadata | null>();
  readonly #refusals = new Map<string, number>();

  constructor(deps: CrashReporterDeps) {
    this.#deps = deps;
  }

  async run(signal: AbortSignal): Promise<void> {
    const dumps = await this.#prune();
    if (this.#deps.store.get(sinceKey) === undefined) this.#deps.store.put(sinceKey, this.#deps.now());
    const records = reported.safeParse(this.#deps.store.get(storeKey)).data ?? {};
    const unreported = dumps.filter(
      ({ id, at }) =>
        !(id in records) && this.#metadata.get(id) && Math.abs(this.#deps.now() - at) > writingMs,
    );
    if (unreported.length === 0 && Object.values(records).every(({ osd }) => osd === null)) return;
    const osds = await this.#deps.osds();
    const replaced = Object.entries(records).filter(
      ([, { osd }]) => osd !== null && !osds.some(({ uuid }) => uuid === osd),
    );
    const ceph = this.#deps.ceph();
    if (ceph === null || unreported.length + replaced.length === 0) return;
    const call = { deadlineMs: callMs, signal };
    try {
      if (!(await ceph.mgrStat(call)).available) return;
      // The crashes of a disk that has been replaced or removed no longer call for a warning.
      for (const [id, record] of replaced) {
        await ceph.run(["crash", "archive", id], call).catch(tolerate("EINVAL"));
        record.osd = null;
        this.#save(records, dumps);
      }
      for (const dump of unreported.toReversed()) {
        const record = await this.#report(dump, records, osds, ceph, call);
        if (record === null) continue;
        records[dump.id] = record;
        this.#save(records, dumps);
      }
    } catch (error) {
      if (!isUnanswered(error)) throw error;
      this.#deps.log.debug(
        { error: messageOf(error) },
        "could not report crash dumps, because Ceph does not answer; will retry",
      );
    }
  }

  /** Runs without Ceph too, because a monitor that keeps crashing could otherwise fill the disk. Returns the rest. */
  async #prune(): Promise<Dump[]> {
    const directory = this.#deps.directory();
    const kept: Dump[] = [];
    const metadata = new Map<string, CrashMetadata | null>();
    for (const dump of await listDumps(directory)) {
      const isSurplus = kept.length >= maxStoredDumps || this.#deps.now() - dump.at > keptMs;
      const meta = isSurplus
        ? null
        : (this.#metadata.get(dump.id) ?? (await readMetadata(directory, dump.id)) ?? null);
      if (isSurplus || (meta !== null && isFalseAlarm(meta))) {
        await removeDump(directory, dump.id);
        continue;
      }
      kept.push(dump);
      metadata.set(dump.id, meta);
    }
    const hasChanged = kept.some(({ id }) => !this.#metadata.has(id));
    // The dump of a manager module has no log.
    const withLogs = kept.filter(({ id }) => metadata.get(id)?.mgr_module === undefined);
    if (hasChanged) for (const { id } of withLogs.slice(maxStoredLogs)) await removeLog(directory, id);
    this.#metadata = metadata;
    return kept;
  }

  /** Returns null if the dump is to be tried again. */
  async #report(
    { id, at }: Dump,
    records: Reported,
    osds: readonly Osd[],
    ceph: Ceph,
    call: CallOptions,
  ): Promise<Reported[string] | null> {
    const { now, log } = this.#deps;
    const meta = this.#metadata.get(id);
    if (!meta) return null;
    const entity = meta.entity_name;
    const osd = osds.find((one) => `osd.${one.osd}` === entity && one.createdAt <= at)?.uuid ?? null;
    const isArchived = !(await this.#deservesWarning({ id, at }, meta, osd));
    // Archived reports have a limit of their own, so that they cannot crowd out a warning.
    const counted = isArchived ? `${entity} archived` : entity;
    const skipped = { entity: counted, at, osd: null, isPosted: false };
    const sameDay = Object.values(records).filter(
      (record) => record.isPosted && record.entity === counted && Math.abs(at - record.at) < dayMs,
    );
    if (sameDay.length >= reportsPerDay) return skipped;
    const { archived: _, ...fields } = meta;
    const report = {
      ...fields,
      timestamp: id.split("_")[0],
      ...(isArchived && { archived: new Date(now()).toISOString().replace("T", " ").replace("Z", "000") }),
    };
    try {
      await ceph.runWithInput(["crash", "post"], JSON.stringify(report), call);
    } catch (error) {
      if (isUnanswered(error) || call.signal?.aborted) throw error;
      const refusals = (this.#refusals.get(id) ?? 0) + 1;
      this.#refusals.set(id, refusals);
      if (refusals < maxRefusals) return null;
      log.warn({ crash: id, error: messageOf(error) }, "Ceph rejected a crash dump");
      return skipped;
    }
    if (!isArchived) log.warn({ crash: id, daemon: entity }, "a daemon has crashed");
    return { entity: counted, at, osd: isArchived ? null : osd, isPosted: true };
  }

  /** Other crashes are posted as archived reports. `osd` is the UUID of the crashed OSD if that OSD still exists. */
  async #deservesWarning({ id, at }: Dump, meta: CrashMetadata, osd: string | null): Promise<boolean> {
    const { store, decisions, directory } = this.#deps;
    // An upgrade does not raise warnings about the dumps that an earlier version left behind.
    if (at < Number(store.get(sinceKey))) return false;
    if (wasOnTrial(store, meta.entity_name, at)) return false;
    // Ceph writes a dump for every exception that leaves a module's method, and has another check for failed modules.
    if (meta.mgr_module !== undefined) return false;
    if (meta.entity_name.startsWith("osd.") && osd === null) return false;
    if (meta.entity_name.startsWith("mon.") && isDuringMonitorChange(at, decisions())) return false;
    // A monitor can abort harmlessly while it shuts down.
    return !(await wasStopping(directory(), id));
  }

  /** A record is kept while its dump exists, while it counts towards the daily limit, or until its OSD is gone. */
  #save(records: Reported, dumps: readonly Dump[]): void {
    const isNeeded = ([id, { at, osd, isPosted }]: [string, Reported[string]]): boolean =>
      dumps.some((dump) => dump.id === id) ||
      (isPosted && this.#deps.now() - at < (osd === null ? dayMs : keptMs));
    this.#deps.store.put(storeKey, Object.fromEntries(Object.entries(records).filter(isNeeded)));
  }
}
