import { expect } from "vitest";
import { keyOf, readHistory } from "#features/protection/backup/history.ts";
import {
  backupsOf,
  beganAt,
  catalogsOf,
  isAmong,
  numberOf,
} from "#features/protection/backup/restic/tags.ts";
import { deleteExpired, deleteSnapshots } from "#features/protection/backup/saving/delete-expired.ts";
import { copiesToForget } from "#features/protection/backup/saving/forget.ts";
import {
  type BackupProgress,
  type BackupWork,
  makeBackup,
} from "#features/protection/backup/saving/make-backup.ts";
import { contentsOf, dayMs, ModelCluster, type Source } from "./model-cluster.ts";
import type { Clock, ModelDisk } from "./model-disk.ts";
import { type Copy, lastOfEachSource, meaningOfNames, promised, type Rule } from "./model-promises.ts";

/** What the owner knows about a disk, without reading its catalogs. */
interface Ledger {
  readonly disk: ModelDisk;
  copies: Copy[];
  promised: Copy[];
  /** For each catalog that was ever written, the copies that its names mean. */
  readonly catalogs: Copy[][];
}

/** Operates a cluster with two backup disks, and compares the results with the manual's promises. */
export class ModelOwner {
  readonly cluster: ModelCluster;
  keep = "1d";
  holds: Rule["holds"] = [];
  readonly #clock: Clock;
  readonly #forgotten = new Set<Copy>();
  /** For each name, the last source that a restore has created. */
  readonly #restored = new Map<string, { source: Source; from: Source; isWhole: boolean }>();
  #ledger: Ledger;
  #absent: Ledger;

  constructor(clock: Clock, first: ModelDisk, second: ModelDisk) {
    this.#clock = clock;
    this.cluster = new ModelCluster("home", clock);
    this.#ledger = { disk: first, copies: [], promised: [], catalogs: [] };
    this.#absent = { disk: second, copies: [], promised: [], catalogs: [] };
  }

  swapDisks(): void {
    [this.#ledger, this.#absent] = [this.#absent, this.#ledger];
  }

  async nights(count: number): Promise<void> {
    for (let night = 0; night < count; night++) {
      this.cluster.pass(dayMs + 60_000);
      await this.backUp();
    }
  }

  async backUp(change: Partial<BackupWork> = {}): Promise<void> {
    const { cluster, keep, holds } = this;
    const ledger = this.#ledger;
    cluster.readings.length = 0;
    const rule = await ledger.disk.use(async (repository) => {
      const work = { ...cluster.work(repository, keep), onCatalog: () => this.#commit(), ...change };
      const { history, catalog } = await makeBackup(work);
      expect(catalog.failures.filter(({ source }) => !cluster.failing.has(source))).toEqual([]);
      const retention = { keep, holds, now: this.#clock.now };
      await deleteExpired(repository, history, { ...retention, isFull: false, signal: work.signal });
      return retention;
    });
    const stored = new Set((await ledger.disk.snapshots()).map(({ id }) => id));
    const reasons = promised(ledger.copies, this.#present(), rule);
    const lost = [...reasons].filter(([{ snapshot }]) => !stored.has(snapshot));
    expect(
      lost.map(([{ name, at }, reason]) => `${name} of ${at}: ${reason}`),
      "deleted copies",
    ).toEqual([]);
    ledger.promised = [...reasons.keys()];
    ledger.copies = ledger.copies.filter(({ snapshot }) => stored.has(snapshot));
  }

  async retry(): Promise<void> {
    const [newest] = catalogsOf(await this.#ledger.disk.snapshots(), this.cluster.host);
    await this.backUp({ dueSince: newest === undefined ? null : beganAt(newest) });
  }

  /** Stops a backup after some writes, and returns what its job has stored. */
  async crash(writes: number): Promise<BackupProgress | null> {
    const { disk } = this.#ledger;
    const power = new AbortController();
    this.cluster.progress = null;
    let left = writes;
    disk.beforeWrite = () => {
      if (left-- === 0) power.abort();
      power.signal.throwIfAborted();
    };
    await this.backUp({ signal: power.signal }).catch((error: unknown) => {
      if (error !== power.signal.reason) throw error;
    });
    disk.beforeWrite = undefined;
    return this.cluster.progress;
  }

  /** The newest catalog cannot be read for one night. */
  async damageCatalog(): Promise<void> {
    const { disk } = this.#ledger;
    disk.damaged = catalogsOf(await disk.snapshots(), this.cluster.host)[0]?.id;
    await this.nights(1);
    disk.damaged = undefined;
  }

  /** Restores a missing source or one of its files, or completes a partial restore. Does nothing in other cases. */
  async restore(name: string, path?: string): Promise<void> {
    const { disk, catalogs, copies } = this.#ledger;
    const meant = catalogs.at(-1)?.find((copy) => copy.name === name);
    const whole = meant?.partOf === undefined ? meant : meant.rest;
    if (whole === undefined || !copies.includes(whole) || this.#forgotten.has(meant ?? whole)) return;
    if (path !== undefined && !(path in JSON.parse(whole.text))) return;
    const existing = this.cluster.sources.get(name);
    if (existing !== undefined && (path !== undefined || this.#partOf(name, existing) === undefined)) return;
    const restored = await this.cluster.restore(disk, { sources: [name], ...(path && { path }) });
    expect(restored.map(contentsOf).at(-1), `the restore of ${name}`).toEqual(contentsOf(whole));
    const source = this.cluster.sources.get(name) ?? expect.unreachable();
    this.#restored.set(name, { source, from: whole.owner, isWhole: path === undefined });
  }

  /** Must follow a backup. */
  async forget(name: string): Promise<void> {
    const ledger = this.#ledger;
    const owners = lastOfEachSource(ledger.copies)
      .filter((copy) => copy.name === name && !this.#present().includes(copy.owner))
      .map(({ owner }) => owner);
    const forgetting = ledger.disk.use(async (repository) => {
      const history = await readHistory(repository, await repository.snapshots(), this.cluster.host);
      const keys = new Set(copiesToForget(history, this.cluster.inventory(), [name]).map(keyOf));
      const doomed = history.snapshots.filter((one) => isAmong(keys, one));
      await deleteSnapshots(repository, doomed, { isFull: true, signal: new AbortController().signal });
    });
    await (owners.length > 0 ? forgetting : expect(forgetting).rejects.toMatchObject({ code: "NOT_FOUND" }));
    const stored = new Set((await ledger.disk.snapshots()).map(({ id }) => id));
    for (const copy of ledger.copies) {
      if (owners.includes(copy.owner)) this.#forgotten.add(copy);
      expect(stored.has(copy.snapshot), `forget, ${copy.name} of ${copy.at}`).toBe(
        !this.#forgotten.has(copy),
      );
    }
    ledger.copies = ledger.copies.filter((copy) => !this.#forgotten.has(copy));
  }

  /** Restores every listed backup, and every other promised copy by its ID. Returns all those copies. */
  async restoreAll(): Promise<Copy[]> {
    const { disk, catalogs } = this.#ledger;
    const restored: Copy[] = [];
    const compare = async (id: string, copies: readonly Copy[]): Promise<void> => {
      const wanted = copies.filter((copy) => !this.#forgotten.has(copy));
      if (wanted.length === 0) return;
      const all = await this.cluster.tryRestore(disk, { id, sources: wanted.map(({ name }) => name) });
      for (const copy of wanted) {
        const expected =
          copy.rest === undefined || this.#forgotten.has(copy.rest) ? [copy] : [copy, copy.rest];
        // If this disk lacks the rest of a partial restore, the manual does not say what completes the source.
        const actual = all.filter(({ name }) => name === copy.name).slice(0, copy.partOf && expected.length);
        expect(actual.map(contentsOf), `--backup ${id}`).toEqual(expected.map(contentsOf));
      }
      restored.push(...this.#ledger.copies.filter((copy) => all.some(({ at }) => at === copy.at)));
    };
    for (const backup of backupsOf(catalogsOf(await disk.snapshots(), this.cluster.host)))
      await compare(backup.id, catalogs[numberOf(backup) - 1] ?? expect.unreachable());
    for (const copy of this.#ledger.promised)
      if (!restored.includes(copy)) await compare(copy.snapshot, [copy]);
    return restored;
  }

  /** Under the shortest rule, only one backup and the promised copies may be left. */
  async expectNoLeftovers(): Promise<void> {
    this.keep = "1d";
    this.holds = [];
    await this.nights(1);
    const needed = (await this.restoreAll()).map(({ snapshot }) => snapshot);
    const own = (await this.#ledger.disk.snapshots()).filter(({ host }) => host === this.cluster.host);
    expect(own.filter(({ id }) => !needed.includes(id)).map(({ tags }) => tags[0])).toEqual(["catalog"]);
  }

  #present(): Source[] {
    return this.cluster.included().map(([, source]) => source);
  }

  #partOf(name: string, source: Source): Source | undefined {
    const restored = this.#restored.get(name);
    return restored?.source === source && !restored.isWhole ? restored.from : undefined;
  }

  /** A copy is finished once a catalog has been written after it. */
  #commit(): void {
    const { copies, catalogs, disk } = this.#ledger;
    const present = this.#present();
    for (const [name, source] of this.cluster.included()) {
      const restored = this.#restored.get(name);
      if (restored?.source !== source || !restored.isWhole || present.includes(restored.from)) continue;
      const history = copies.filter(({ owner }) => owner === restored.from);
      if (history.at(-1)?.name === name) for (const copy of history) copy.owner = source;
    }
    for (const reading of this.cluster.readings.splice(0)) {
      const partOf = this.#partOf(reading.name, reading.source);
      const rest = copies.findLast((one) => one.owner === partOf && one.name === reading.name && !one.partOf);
      copies.push({ ...reading, owner: reading.source, partOf, rest });
    }
    catalogs.push(disk.damaged === undefined ? meaningOfNames(copies, present) : []);
  }
}
