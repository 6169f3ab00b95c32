// Generates random file operations from a seed. The model holds only names, sizes and open handles, which is enough to
// choose operations that mean the same by SMB, by NFS and on a local disk. It predicts no results.
import type { Random } from "#test/support/virtual-time.ts";

/** `replay.py` performs these. A path of the form `FILE:NAME` names an alternate data stream. */
export type Operation = { readonly client: number; readonly path: string } & (
  | { readonly kind: "mkdir" | "rmdir" | "unlink" | "list" | "tree" | "failover" }
  | { readonly kind: "rename"; readonly to: string }
  | { readonly kind: "open" | "close" | "size" | "readSparse" | "sync"; readonly handle: number }
  | { readonly kind: "attributes"; readonly handle: number; readonly withDate: boolean }
  | { readonly kind: "setDate"; readonly handle: number; readonly seconds: number }
  | { readonly kind: "setMode"; readonly handle: number; readonly mode: number }
  | { readonly kind: "truncate"; readonly handle: number; readonly size: number }
  | ({ readonly kind: "read" | "punch" } & Range)
  | ({ readonly kind: "write"; readonly fill: number } & Range)
  | ({ readonly kind: "copy"; readonly source: number; readonly sourceOffset: number } & Range)
);

interface Range {
  readonly handle: number;
  readonly offset: number;
  readonly length: number;
}

interface Handle {
  readonly handle: number;
  readonly client: number;
  path: string;
}

/** The operations that not every client has. With `reclaim`, its files stay open when the gateway is killed. */
export type Ability = "copy" | "punch" | "streams" | "attributes" | "reclaim";

/** Clients 0 and 1 change files. This one only reads whole trees. */
export const observer = 2;

// Samba keeps the resource fork of NAME in the file `._NAME`. These names therefore include no such pair, and leave room
// for the prefix within 255 bytes.
const fileNames = [
  "beach.jpg",
  "._photo.jpg",
  "._x",
  ".__init__.py.Ab12Cd",
  ".DS_Store",
  "Report 100% (final).txt",
  "Maße.txt",
  "Masse.txt",
  "caf\u00e9",
  "cafe\u0301",
  "写真 🙂.png",
  "~$budget.xlsx",
  "-rf",
  "long-".repeat(51).slice(0, 253),
];
const directoryNames = ["album", "Übungen 2", "._folder", ".git", "wide-".repeat(20)];
const streamNames = ["AFP_Resource", "AFP_Resource", "AFP_AfpInfo", "Zone.Identifier", "Grüße"];
const fork = ":AFP_Resource";
/** When Samba deletes a file whose own name begins with `._`, it leaves the file's resource fork behind. */
const mayHaveFork = (path: string): boolean => !/(^|\/)\._[^/]*$/.test(path);

const KiB = 1024;
/** CephFS stores a file in objects of this size. */
const objectBytes = 4096 * KiB;
const maxOpenFiles = 40;
/** The owner can always read, so that the trees can be compared. */
const modes = [0o644, 0o600, 0o755, 0o666, 0o444, 0o400, 0o555];

const join = (directory: string, name: string): string => (directory === "" ? name : `${directory}/${name}`);
/** True for the path itself, its streams, and everything below it. */
const belongsTo = (path: string, owner: string): boolean =>
  path.startsWith(owner) && /^($|[/:])/.test(path.slice(owner.length));

export class OperationGenerator {
  readonly #random: Random;
  readonly #reclaims: boolean;
  readonly #steps: (() => void)[];
  readonly #entries = new Map<string, number | "directory">();
  #handles: Handle[] = [];
  #handleCount = 0;
  #operations: Operation[] = [];
  /** After a failover, Ceph dates each file that was open for writing by the last write to its objects. */
  #hasExactDates = true;

  constructor(random: Random, abilities: readonly Ability[]) {
    this.#random = random;
    this.#reclaims = abilities.includes("reclaim");
    const weights: [number, () => void, Ability?][] = [
      [5, () => this.#openFile()],
      [2, () => this.#withHandle((handle) => this.#close(handle))],
      [5, () => this.#withHandle((handle) => this.#write(handle, this.#offset(handle), this.#length()))],
      [4, () => this.#withHandle((handle) => this.#inspect(handle))],
      [2, () => this.#withHandle((handle) => this.#truncate(handle, this.#offset(handle)))],
      [1, () => this.#withHandle((handle) => this.#punch(handle)), "punch"],
      [2, () => this.#withHandle((handle) => this.#copyRange(handle)), "copy"],
      [2, () => this.#withHandle((handle) => this.#copyFile(handle)), "copy"],
      [4, () => this.#writeStream(), "streams"],
      [3, () => this.#renameFile()],
      [2, () => this.#unlink()],
      [3, () => this.#changeDirectory()],
      [1, () => this.#emit({ kind: "list", client: this.#client(), path: this.#directory() })],
      [12, () => this.#withHandle((handle) => this.#changeAttributes(handle)), "attributes"],
    ];
    this.#steps = weights
      .filter(([, , needed]) => needed === undefined || abilities.includes(needed))
      .flatMap(([weight, step]) => Array.from({ length: weight }, () => step));
  }

  /**
   * At least `count` further operations. The whole tree is read twice: with files open, and after closing them.
   * A failover needs the ability `attributes`, and comes after two thirds of the operations.
   */
  next(count: number, withFailover = false): Operation[] {
    this.#operations = [];
    if (withFailover) {
      while (this.#operations.length < (count * 2) / 3) this.#random.pick(this.#steps)();
      this.#failOver();
    }
    while (this.#operations.length < count) this.#random.pick(this.#steps)();
    this.#emit({ kind: "tree", client: observer, path: "" });
    for (const handle of this.#handles) this.#close(handle);
    this.#emit({ kind: "tree", client: observer, path: "" });
    return this.#operations;
  }

  #emit(operation: Operation): void {
    this.#operations.push(operation);
  }

  #client(): number {
    return this.#random.whole(0, 1);
  }

  #paths(type: "number" | "string"): string[] {
    return [...this.#entries].filter(([, entry]) => typeof entry === type).map(([path]) => path);
  }

  #files(): string[] {
    return this.#paths("number").filter((path) => !path.includes(":"));
  }

  #directory(): string {
    return this.#random.pick(["", ...this.#paths("string")]);
  }

  /** The path of a file that may or may not exist. */
  #filePath(): string {
    const files = this.#files();
    if (files.length > 0 && this.#random.chance(0.4)) return this.#random.pick(files);
    return join(this.#directory(), this.#random.pick(fileNames));
  }

  #size({ path }: Handle): number {
    return Number(this.#entries.get(path));
  }

  /** An offset inside the file, at its end, after a hole, or just before the boundary between two objects. */
  #offset(handle: Handle): number {
    const [random, size] = [this.#random, this.#size(handle)];
    if (random.chance(0.1)) return random.whole(1, 2) * objectBytes - random.whole(0, 2 * KiB);
    return random.pick([0, random.whole(0, size), size, size + random.whole(1, 100 * KiB)]);
  }

  #length(): number {
    return this.#random.whole(1, this.#random.pick([10, 4 * KiB, 4 * KiB, 70 * KiB, 70 * KiB, 1500 * KiB]));
  }

  #withHandle(step: (handle: Handle) => void): void {
    if (this.#handles.length > 0) step(this.#random.pick(this.#handles));
  }

  /** A client opens a file only once, because libnfs closes all its handles of a file together. */
  #open(client: number, path: string): Handle {
    const existing = this.#handles.find((one) => one.client === client && one.path === path);
    if (existing !== undefined) return existing;
    const handle = { handle: ++this.#handleCount, client, path };
    this.#handles.push(handle);
    if (!this.#entries.has(path)) this.#entries.set(path, 0);
    this.#emit({ kind: "open", ...handle });
    return handle;
  }

  #openFile(): void {
    if (this.#handles.length >= maxOpenFiles) this.#withHandle((handle) => this.#close(handle));
    const handle = this.#open(this.#client(), this.#filePath());
    if (this.#size(handle) === 0 && this.#random.chance(0.8)) this.#write(handle, 0, this.#length());
  }

  #close(handle: Handle): void {
    this.#handles = this.#handles.filter((one) => one !== handle);
    this.#emit({ kind: "close", ...handle });
  }

  /** SMB cannot delete or replace an open file, or move a directory that contains one. */
  #closeAll(path: string): void {
    for (const handle of this.#handles) if (belongsTo(handle.path, path)) this.#close(handle);
  }

  #write(handle: Handle, offset: number, length: number): void {
    this.#entries.set(handle.path, Math.max(this.#size(handle), offset + length));
    this.#emit({ kind: "write", ...handle, offset, length, fill: this.#random.whole(0, 1e9) });
  }

  #inspect(handle: Handle): void {
    const kind = this.#random.pick(["read", "read", "size", "readSparse"] as const);
    if (kind === "read")
      this.#emit({ kind, ...handle, offset: this.#offset(handle), length: this.#length() });
    else this.#emit({ kind, ...handle });
  }

  #truncate(handle: Handle, size: number): void {
    this.#entries.set(handle.path, size);
    this.#emit({ kind: "truncate", ...handle, size });
  }

  #readAttributes(handle: Handle): void {
    this.#emit({ kind: "attributes", ...handle, withDate: this.#hasExactDates });
  }

  /** Changes the size, the date, the mode or the contents, in any order. */
  #changeAttributes(handle: Handle): void {
    const random = this.#random;
    const changes = [
      () => this.#truncate(handle, this.#offset(handle)),
      () => this.#emit({ kind: "setDate", ...handle, seconds: random.whole(4e8, 16e8) }),
      () => this.#emit({ kind: "setMode", ...handle, mode: random.pick(modes) }),
      () => this.#write(handle, this.#offset(handle), this.#length()),
    ];
    for (let left = random.whole(1, 3); left > 0; left--) random.pick(changes)();
    this.#readAttributes(handle);
  }

  /** The last changes come just before the failover, because Ceph stores even an unconfirmed change within seconds. */
  #failOver(): void {
    for (const handle of this.#handles) {
      this.#readAttributes(handle);
      this.#emit({ kind: "sync", ...handle });
    }
    for (const handle of this.#handles.slice(-5)) this.#truncate(handle, this.#size(handle) + objectBytes);
    this.#emit({ kind: "failover", client: observer, path: "" });
    this.#hasExactDates = false;
    const lost = this.#reclaims ? [] : this.#handles;
    for (const handle of lost) this.#close(handle);
    for (const { client, path } of lost) this.#open(client, path);
    for (const handle of this.#handles) this.#readAttributes(handle);
  }

  #punch(handle: Handle): void {
    const range = { offset: this.#random.whole(0, this.#size(handle)), length: this.#length() };
    this.#emit({ kind: "punch", ...handle, ...range });
    this.#emit({ kind: "read", ...handle, ...range });
  }

  #copy(source: Handle, sourceOffset: number, target: Handle, offset: number, length: number): void {
    this.#entries.set(target.path, Math.max(this.#size(target), offset + length));
    this.#emit({ kind: "copy", ...target, offset, length, source: source.handle, sourceOffset });
    this.#emit({ kind: "read", ...target, offset, length });
  }

  #copyRange(source: Handle): void {
    const [path, size] = [this.#filePath(), this.#size(source)];
    if (path === source.path || size === 0) return;
    const target = this.#open(source.client, path);
    const start = this.#random.whole(0, size - 1);
    this.#copy(source, start, target, this.#offset(target), this.#random.whole(1, size - start));
  }

  #copyFile(source: Handle): void {
    const [path, size] = [this.#filePath(), this.#size(source)];
    if (path === source.path || size === 0) return;
    const target = this.#open(source.client, path);
    this.#truncate(target, this.#random.pick([0, size]));
    this.#copy(source, 0, target, 0, size);
    this.#close(target);
  }

  /** The stream is not left empty, because an empty stream does not exist for a Mac. */
  #writeStream(): void {
    const [random, name] = [this.#random, this.#random.pick(streamNames)];
    const isFork = `:${name}` === fork;
    const owners = isFork ? this.#files().filter(mayHaveFork) : [...this.#files(), ...this.#paths("string")];
    if (owners.length === 0) return;
    const handle = this.#open(this.#client(), `${random.pick(owners)}:${name}`);
    // The Finder's information has a fixed size. Only a resource fork may exceed the limit on extended attributes.
    const limit = isFork ? 100 * KiB : 4 * KiB;
    if (name === "AFP_AfpInfo") this.#write(handle, 0, 60);
    else {
      this.#write(handle, random.pick([0, random.whole(0, limit)]), random.whole(1, limit));
      if (random.chance(0.3)) this.#truncate(handle, random.whole(1, limit));
    }
    this.#emit({ kind: "read", ...handle, offset: 0, length: this.#size(handle) });
    this.#close(handle);
  }

  #forget(owner: string): void {
    for (const path of this.#entries.keys()) if (belongsTo(path, owner)) this.#entries.delete(path);
  }

  #rename(from: string, to: string): void {
    this.#closeAll(to);
    this.#forget(to);
    const moved = (path: string): string => (belongsTo(path, from) ? to + path.slice(from.length) : path);
    for (const [path, entry] of [...this.#entries]) this.#entries.set(moved(path), entry);
    this.#forget(from);
    for (const handle of this.#handles) handle.path = moved(handle.path);
    this.#emit({ kind: "rename", client: this.#client(), path: from, to });
  }

  /** The file stays open, if it is. */
  #renameFile(): void {
    const [files, to] = [this.#files(), this.#filePath()];
    // Samba leaves the resource fork of a replaced file to a successor that has none.
    const fits = (from: string): boolean =>
      this.#entries.has(from + fork) ? mayHaveFork(to) : !this.#entries.has(to + fork);
    const sources = files.filter((from) => from !== to && fits(from));
    if (sources.length > 0) this.#rename(this.#random.pick(sources), to);
  }

  /** Deletes a file or a stream, or tries to delete a file that does not exist. */
  #unlink(): void {
    const path = this.#random.pick([this.#filePath(), ...this.#paths("number")]);
    // Like Apple's server, Samba ignores a request to delete a resource fork.
    if (path.endsWith(fork)) return;
    this.#closeAll(path);
    this.#forget(path);
    this.#emit({ kind: "unlink", client: this.#client(), path });
  }

  #changeDirectory(): void {
    const [client, path] = [this.#client(), this.#directory()];
    const fresh = join(this.#directory(), this.#random.pick(directoryNames));
    const isFree = !this.#entries.has(fresh) && fresh.split("/").length <= 3;
    const kind = path === "" ? "mkdir" : this.#random.pick(["mkdir", "rmdir", "rename"] as const);
    if (kind === "mkdir" && isFree) {
      this.#entries.set(fresh, "directory");
      this.#emit({ kind, client, path: fresh });
    } else if (kind === "rmdir") {
      // Removing a directory that is not empty must fail.
      if (![...this.#entries.keys()].some((one) => one.startsWith(`${path}/`))) this.#forget(path);
      this.#emit({ kind, client, path });
    } else if (kind === "rename" && isFree && !belongsTo(fresh, path)) {
      this.#closeAll(path);
      this.#rename(path, fresh);
    }
  }
}
