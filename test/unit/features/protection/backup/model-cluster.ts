import { vi } from "vitest";
import type { RestoreSelection } from "#features/protection/backup/contract.ts";
import type { Repository } from "#features/protection/backup/restic/repository.ts";
import { tags } from "#features/protection/backup/restic/tags.ts";
import { restoreBackup } from "#features/protection/backup/restoring/restore-backup.ts";
import type { Outcome, Restoring } from "#features/protection/backup/restoring/restoring.ts";
import type {
  BackupProgress,
  BackupWork,
  Inventory,
  Saved,
  Saving,
} from "#features/protection/backup/saving/make-backup.ts";
import { summaryOf } from "#features/protection/backup/saving/summary.ts";
import * as fileSources from "#features/protection/backup/sources/file-sources.ts";
import * as identity from "#features/protection/backup/sources/identity.ts";
import type { Json } from "#ids/json.ts";
import { partialMember } from "#test/support/partial-member.ts";
import type { Clock, ModelDisk } from "./model-disk.ts";

export const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;

export interface Source {
  readonly id: number;
  readonly files: Record<string, string>;
  /** The stages that its upload still needs. Each takes four days. */
  stages: number;
}

/** The bytes of a source, and when they were read. */
export interface Contents {
  readonly name: string;
  readonly text: string;
  readonly at: string;
}

export interface Reading extends Contents {
  readonly source: Source;
  readonly snapshot: string;
}

/** Tiny file systems in place of Ceph. Everything above the reading and writing of their files is the real code. */
export class ModelCluster {
  readonly host: string;
  readonly sources = new Map<string, Source>();
  readonly excluded = new Set<string>();
  readonly failing = new Set<string>();
  readonly readings: Reading[] = [];
  /** What the last restore has noted about its sources. */
  notes: string[] = [];
  readonly services: Record<string, Json> = {};
  /** Whether copies get the tag of their run, as they did before format 5. */
  hasRunTags = false;
  /** What the backup's job has stored last. */
  progress: BackupProgress | null = null;
  readonly #clock: Clock;
  #count = 0;

  constructor(host: string, clock: Clock) {
    this.host = host;
    this.#clock = clock;
  }

  /** Replaces any source with that name. */
  create(name: string, files: Source["files"] = { urgent: `${this.host} ${this.#count}` }): Source {
    const source = { id: ++this.#count, files, stages: 0 };
    this.sources.set(name, source);
    return source;
  }

  rename(from: string, to: string): void {
    const [moved, other] = [this.sources.get(from), this.sources.get(to)];
    if (moved === undefined) return;
    if (other === undefined) this.sources.delete(from);
    else this.sources.set(from, other);
    this.sources.set(to, moved);
  }

  /** Advances the clock, and changes a file in each source. */
  pass(ms: number): void {
    this.#clock.now += ms;
    for (const { files } of this.sources.values()) files.diary = String(this.#clock.now);
  }

  included(): [string, Source][] {
    return [...this.sources].filter(([name]) => !this.excluded.has(name));
  }

  inventory(): Inventory {
    const sources = this.included().map(([name, source]) => ({
      source: name,
      sourceId: this.#idOf(source),
      ...identity.recordedOrigin(this.services, name, this.#idOf(source)),
      definition: { kind: "fs", name: name.slice(name.indexOf(":") + 1) } as const,
      save: (saving: Saving) => this.#save(name, source, saving),
    }));
    return { sources, users: [], s3Users: [], failures: [] };
  }

  work(repository: Repository, keep: string): BackupWork {
    return {
      repository,
      keep,
      host: this.host,
      clusterName: this.host,
      inventory: async () => this.inventory(),
      resumed: null,
      dueSince: null,
      layout: "single",
      stageBytes: 1,
      intervalMs: dayMs,
      remember: (progress) => {
        this.progress = progress;
      },
      onCatalog() {},
      report() {},
      async confirm() {},
      now: () => this.#clock.now,
      signal: new AbortController().signal,
    };
  }

  /** Returns the bytes that have arrived, each with the date that the restore reports. */
  async restore(disk: ModelDisk, selection: RestoreSelection): Promise<Contents[]> {
    const texts: string[] = [];
    const spies = [
      vi.spyOn(identity, "presentId").mockImplementation(async (_, { source }) => {
        const present = this.sources.get(source);
        return present && this.#idOf(present);
      }),
      vi.spyOn(fileSources, "restoreFileSystem").mockImplementation(async (_, restoring) => {
        const text = await restoring.repository.read([
          "dump",
          restoring.entry.snapshot,
          restoring.entry.path,
        ]);
        const outcome = this.#place(JSON.parse(text), restoring);
        texts.push(text);
        return outcome;
      }),
    ];
    const services = this.services;
    const cluster = partialMember({
      document: {
        view: () => ({ services }),
        setService: (key, value) => Object.assign(services, { [key]: value }),
      },
    });
    type Work = Parameters<typeof restoreBackup>[3];
    const { signal } = new AbortController();
    const daemon = { now: () => this.#clock.now } as Work["daemon"];
    const work: Partial<Work> = { cluster, daemon, signal, memory: null, remember() {}, report() {} };
    try {
      const { restored, skipped } = await disk.use((repository) =>
        restoreBackup(repository, selection, this.host, work as Work, { passphrase: "" }),
      );
      this.notes = skipped.map(({ reason }) => reason);
      return restored.map(({ source, at = "" }, index) => ({ name: source, text: texts[index] ?? "", at }));
    } finally {
      for (const spy of spies) spy.mockRestore();
    }
  }

  /** What a restore would bring back if all sources were lost. */
  tryRestore(disk: ModelDisk, selection: RestoreSelection): Promise<Contents[]> {
    const emptied = new ModelCluster(this.host, this.#clock);
    emptied.#count = this.#count;
    return emptied.restore(disk, selection);
  }

  #idOf({ id }: Source): string {
    return `${this.host}/${id}`;
  }

  async #save(name: string, source: Source, { repository, restic, onMessage }: Saving): Promise<Saved> {
    if (this.failing.has(name)) throw new Error("Ceph cannot read this source");
    const at = new Date(this.#clock.now).toISOString();
    // The sizes differ, in an order that is unrelated to the age.
    const text = JSON.stringify(source.stages > 0 ? {} : source.files).padStart(
      2000 + ((source.id * 389) % 1009),
    );
    let summary: unknown;
    const marks = this.hasRunTags && this.progress ? [`--tag=${tags.run(this.progress.run)}`] : [];
    await repository.run(
      { argv: [...restic, ...marks, "--stdin"] },
      {
        input: text,
        onMessage: (message) => {
          if (message.message_type === "summary") summary = message;
          onMessage(message);
        },
      },
    );
    if (source.stages > 0) {
      this.pass(4 * dayMs);
      return { path: "/stdin", samples: [], stageEnd: String(source.stages--) };
    }
    this.readings.push({ name, text, at, source, snapshot: summaryOf(summary).snapshot });
    return { path: "/stdin", samples: [] };
  }

  #place(stored: Source["files"], { entry, path, copyName }: Restoring): Outcome {
    const { files } = this.sources.get(entry.source) ?? this.create(entry.source, {});
    if (path !== undefined && !(path in stored)) throw new Error(`the backup does not contain ${path}`);
    const isInPlace = path === undefined && Object.keys(files).every((one) => one.startsWith("restored-"));
    for (const [name, text] of Object.entries(stored))
      if (name === (path ?? name)) files[isInPlace ? name : `${copyName}/${name}`] = text;
    return { to: isInPlace ? entry.source : `${entry.source}/${copyName}` };
  }
}

export function contentsOf({ name, text, at }: Contents): Contents {
  return { name, text: text.trim(), at };
}
