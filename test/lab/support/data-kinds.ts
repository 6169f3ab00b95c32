// Every kind of data that the manual leads to. `data-kinds.py` writes the data and reads it without the product.
import { join } from "node:path";
import type { Connection } from "#features/access/connect/contract.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

export interface ImagePlace {
  readonly type: "image";
  /** `POOL` or `POOL/NAMESPACE`. */
  readonly pool: string;
  readonly name: string;
  /** The name of a snapshot to read, or the beginning of its name. */
  readonly snapshot?: string;
}

export interface FilesPlace {
  readonly type: "files";
  readonly fs: string;
  readonly share?: string;
  /** A directory, relative to the share or else to the file system. */
  readonly path: string;
  /** The name of a snapshot of the share or of the file system's root, or the beginning of that name. */
  readonly snapshot?: string;
}

export interface BucketPlace {
  readonly type: "bucket";
  /** `USER` or `TENANT$USER`. */
  readonly owner: string;
  readonly name: string;
}

export type Place = ImagePlace | FilesPlace | BucketPlace;

const image = (pool: string, name: string): ImagePlace => ({ type: "image", pool, name });
const files = (path: string): FilesPlace => ({ type: "files", fs: "home", path });
const bucket = (name: string, owner: string): BucketPlace => ({ type: "bucket", name, owner });

/** Where each kind is created. */
export const places = {
  plain: image("vms", "plain"),
  /** It has its own object size, striping, features, metadata and settings. */
  striped: image("vms", "striped"),
  /** It has the protected snapshot `base`. */
  template: image("templates", "template"),
  /** A clone of `template`, which has never written to two of its three objects. */
  cloned: image("vms", "cloned"),
  sparse: image("vms", "sparse"),
  /** It was shrunk, and then grown to a size that is not a multiple of a block. */
  resized: image("vms", "resized"),
  namespaced: image("vms/team", "namespaced"),
  /** It needs three OSDs. */
  erasureCoded: image("archive", "coded"),
  /** Its data is in the erasure-coded pool of `archive`. It needs three OSDs. */
  borrowing: image("vms", "borrowing"),
  /** Mirroring by snapshots is enabled for the image, but its pool has no peer. */
  mirrored: image("mirrored", "by-snapshots"),
  /** Like `mirrored`, in journal mode. */
  journaled: image("mirrored", "by-journal"),
  /** A mirrored image that is not primary, and so is read-only. It has the snapshot `base`. */
  secondary: image("mirrored", "secondary"),
  /** The lab's client maps it with its kernel, as `mappedDevice`. */
  mapped: image("images", "laptop"),
  quota: files("projects"),
  /** Its data is in the pool `media`. A subdirectory and a file have their own striping. */
  layout: files("media"),
  /** The folder of a client with a confined key. Its data is in a RADOS namespace. */
  folder: files("volumes/tv"),
  /** The subvolume `claim`, with a quota and a RADOS namespace. The files are in its only subdirectory. */
  subvolume: files("volumes/_nogroup/claim"),
  /** An SMB share with a quota. */
  share: { ...files("work"), share: "docs" } as FilesPlace,
  /** It has a quota. */
  bucket: bucket("plain", "paula"),
  /** It has an overwritten and a deleted object. */
  versioned: bucket("versioned", "vera"),
  /** It has an object that is locked until 2037. */
  locked: bucket("locked", "lars"),
  /** It has a policy, lifecycle and CORS rules, and an object with tags and an ACL. */
  policy: bucket("public", "pia"),
  tenant: bucket("plain", "acme$tina"),
} as const;

export type Kind = keyof typeof places;
export const allKinds = Object.keys(places) as Kind[];
export const mappedDevice = "/dev/rbd/images/laptop";

export function kindsOf(type: Place["type"]): Kind[] {
  return allKinds.filter((kind) => places[kind].type === type);
}

/** What a fingerprint holds besides `data`, which has the checksums. */
export type Property =
  | ("size" | "isSparse" | "features" | "striping" | "dataPool" | "metadata" | "parent" | "mirroring")
  | ("owners" | "times" | "hardLinks" | "xattrs" | "quotas" | "layouts" | "fileLayouts" | "shareQuota")
  | ("headers" | "owner" | "quota" | "versioning" | "versions" | "lock" | "publicAccessBlock" | "bucketTags")
  | ("policy" | "lifecycle" | "enabledRules" | "cors" | "tags" | "acls");

/** It has only `error` if the place could not be read. */
export type Fingerprint = Readonly<Partial<Record<"data" | "error" | Property, unknown>>>;

/** Creates, changes and reads the kinds of data through one member of a cluster that has OSDs. */
export class DataKinds {
  readonly #lab: Lab;
  readonly #node: string;
  readonly #client: DebianMachine | undefined;
  readonly #s3Access = new Map<string, object>();

  /** @param client the result of `lab.client()`, which only the kind `mapped` needs */
  constructor(lab: Lab, node: string, client?: DebianMachine) {
    this.#lab = lab;
    this.#node = node;
    this.#client = client;
  }

  /** Creates the pools and the file system `home` that these kinds need, without data. Idempotent. */
  async createStorage(kinds: readonly Kind[]): Promise<void> {
    const pools = new Set(withTemplate(kinds).flatMap(poolsOf));
    const existing = (await this.#sh("ceph osd pool ls")).split("\n");
    const options: Record<string, string> = { archive: "--erasure 2+1", media: "--application cephfs" };
    const lines = [...pools]
      .filter((pool) => !existing.includes(pool))
      .map((pool) => `microceph pool create ${pool} --pg-num 4 ${options[pool] ?? ""}`);
    if (kinds.some((kind) => places[kind].type === "files") && !existing.includes("cephfs.home.meta"))
      lines.push("microceph fs create home");
    if (pools.has("media")) lines.push("ceph fs add_data_pool home media");
    await this.#sh(lines.join("\n"));
  }

  /** Creates the kinds with their storage, and returns their fingerprints. `cloned` also creates `template`. */
  async create<K extends Kind>(kinds: readonly K[]): Promise<Record<K, Fingerprint>> {
    await this.createStorage(kinds);
    const owners = kinds
      .map((kind): Place => places[kind])
      .flatMap((one) => ("owner" in one ? one.owner : []));
    await this.#sh(
      [
        ...(owners.length > 0 ? ["microceph enable rgw"] : []),
        ...owners.map((owner) => `microceph s3 user key '${owner}' || microceph s3 user add '${owner}'`),
        ...kinds.flatMap((kind) => preparations[kind] ?? []),
      ].join("\n"),
    );
    for (const owner of owners) this.#s3Access.delete(owner);
    const all = withTemplate(kinds);
    if (all.includes("mapped")) await this.#map();
    await this.#write("create", all);
    if (all.includes("bucket")) await this.#sh("microceph s3 bucket set plain --quota 1G");
    return this.#existing(kinds);
  }

  /** Overwrites a part of each kind, and returns the new fingerprints. `secondary` cannot be changed. */
  async change<K extends Kind>(kinds: readonly K[]): Promise<Record<K, Fingerprint>> {
    await this.#write("change", kinds);
    return this.#existing(kinds);
  }

  /** Deletes the directories of kinds of the type `files`, as `rm -r` would. */
  erase(kinds: readonly Kind[]): Promise<void> {
    return this.#write("erase", kinds);
  }

  /** Reads the kinds at their usual places. A kind that does not exist is null. */
  fingerprints<K extends Kind>(kinds: readonly K[]): Promise<Record<K, Fingerprint | null>> {
    return this.read(placesOf(kinds));
  }

  /** Reads any places, such as copies and snapshots. A place that does not exist, or an empty directory, is null. */
  read<Name extends string>(
    wanted: Readonly<Record<Name, Place>>,
  ): Promise<Record<Name, Fingerprint | null>> {
    return this.#python("read", wanted);
  }

  async #existing<K extends Kind>(kinds: readonly K[]): Promise<Record<K, Fingerprint>> {
    const found = await this.fingerprints(kinds);
    const unread = kinds.filter((kind) => found[kind]?.data === undefined).map((kind) => [kind, found[kind]]);
    if (unread.length > 0) throw new Error(`could not read ${JSON.stringify(unread)}`);
    return found as Record<K, Fingerprint>;
  }

  async #write(action: "create" | "change" | "erase", kinds: readonly Kind[]): Promise<void> {
    if (kinds.includes("mapped"))
      await this.#kernel().ok(`dd if=/dev/urandom of=${mappedDevice} bs=128K count=1 conv=fsync`);
    const results = await this.#python(action, placesOf(kinds.filter((kind) => kind !== "mapped")));
    const failures = Object.entries(results).filter(([, result]) => result !== null);
    if (failures.length > 0) throw new Error(`could not ${action} ${JSON.stringify(failures)}`);
  }

  async #map(): Promise<void> {
    const reply = await this.#sh("microceph connect linux laptop --image laptop --size 12MiB --format json");
    await this.#kernel().ok((JSON.parse(reply) as Connection).script.join("\n"), minutes(10).deadlineMs);
    await this.#kernel().ok(`udevadm settle; test -b ${mappedDevice}`);
  }

  #kernel(): DebianMachine {
    if (this.#client === undefined) throw new Error("the kind `mapped` needs the lab's client");
    return this.#client;
  }

  async #python<Name extends string>(
    action: string,
    wanted: Readonly<Record<Name, Place>>,
  ): Promise<Record<Name, Fingerprint | null>> {
    const request: Record<string, object> = {};
    for (const [name, place] of Object.entries<Place>(wanted))
      request[name] = place.type === "bucket" ? { ...place, access: await this.#accessOf(place) } : place;
    const command = ["python3", join(import.meta.dirname, "data-kinds.py")];
    const input = JSON.stringify({ action, places: request });
    return JSON.parse(await this.#lab.run(this.#node, command, { ...minutes(4), input }));
  }

  /** Undefined if the bucket's owner does not exist. */
  async #accessOf({ owner }: BucketPlace): Promise<object | undefined> {
    if (!this.#s3Access.has(owner)) {
      const command = ["microceph", "s3", "user", "key", owner, "--format", "json"];
      const { exitCode, stdout } = await this.#lab.exec(this.#node, command, minutes(2));
      if (exitCode !== 0) return undefined;
      const { keys, endpoints, http_endpoints = endpoints } = JSON.parse(stdout) as S3User;
      this.#s3Access.set(owner, { ...keys[0], endpoint: http_endpoints[0] });
    }
    return this.#s3Access.get(owner);
  }

  #sh(script: string): Promise<string> {
    return this.#lab.run(this.#node, ["sh", "-ec", script], minutes(8));
  }
}

/** The commands that create the directory of a kind. */
const preparations: Partial<Record<Kind, string>> = {
  folder: "microceph connect linux tv --fs home --folder tv --narrow",
  subvolume: "ceph fs subvolume create home claim --size 67108864 --namespace-isolated",
  share: "microceph share create docs --fs home --quota 64M --no-vip",
};

function placesOf<K extends Kind>(kinds: readonly K[]): Record<K, Place> {
  return Object.fromEntries(kinds.map((kind): [K, Place] => [kind, places[kind]])) as Record<K, Place>;
}

/** The kinds in the order of their creation. */
function withTemplate(kinds: readonly Kind[]): Kind[] {
  return allKinds.filter((kind) => kinds.includes(kind) || (kind === "template" && kinds.includes("cloned")));
}

function poolsOf(kind: Kind): string[] {
  const place = places[kind];
  if (place.type !== "image") return kind === "layout" ? ["media"] : [];
  return [place.pool.replace(/\/.*/, ""), ...(kind === "borrowing" ? ["archive"] : [])];
}
