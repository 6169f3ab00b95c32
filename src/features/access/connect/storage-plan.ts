import { MicrocephError } from "#errors/microceph-error.ts";
import { sharesDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import { say, type Text, withCommand } from "#health/text.ts";
import { type ClientKind, type ClientStorage, type ConnectRequest, storageName } from "./contract.ts";
import type { ClientRecord } from "./records.ts";

const storageOptions = ["fs", "folder", "mount", "pool", "image"] as const;
type Option = (typeof storageOptions)[number] | "size";

const optionsOf: Readonly<Record<ClientKind, readonly Option[]>> = {
  linux: ["fs", "folder", "mount", "pool", "image", "size"],
  libvirt: ["pool"],
  proxmox: ["fs", "folder", "pool"],
  incus: ["fs", "folder", "pool"],
  kubernetes: ["fs", "folder", "pool"],
};

/** Kinds that get a file system when the request names no storage. Every kind then gets block storage. */
const filesByDefault: readonly ClientKind[] = ["linux", "proxmox", "kubernetes"];

/** The name of a new file system, and of the folder that Linux clients share in a file system with shares. */
const defaultName = "files";

export type PlannedStorage = ClientStorage & Pick<ClientRecord, "confined">;

export interface ExistingStorage {
  readonly fileSystems: readonly string[];
  /** The file systems that hold the files of shares, or are reserved for them. It is needed only if `dependsOnShares`. */
  readonly withShares: readonly string[];
  readonly pools: readonly {
    readonly name: string;
    readonly applications: readonly string[];
    readonly erasure: boolean;
  }[];
}

/** Whether a request replaces the files of a recorded client. */
export function narrows({ narrow }: ConnectRequest, record: ClientRecord | undefined): boolean {
  return narrow === true && record !== undefined && record.fs !== null && !record.confined;
}

export function dependsOnShares(request: ConnectRequest, record: ClientRecord | undefined): boolean {
  if (record !== undefined) return narrows(request, record);
  return wantsFiles(request) && (request.fs === undefined || request.narrow === true);
}

/**
 * Decide which storage a client gets. A recorded client keeps its storage, unless the request narrows its key. Defaults may name storage that does not exist
 * yet; what the operator names must exist. Throws USAGE, NAME_TAKEN, NOT_FOUND.
 */
export function planStorage(
  request: ConnectRequest,
  record: ClientRecord | undefined,
  existing: ExistingStorage,
): PlannedStorage {
  const { kind } = request;
  const foreign = optionsOf.linux.find((one) => request[one] !== undefined && !optionsOf[kind].includes(one));
  if (foreign !== undefined) {
    throw new MicrocephError("USAGE", `--${foreign} does not apply to a client of the kind ${kind}`);
  }
  const isNarrowing = narrows(request, record);
  const kept = isNarrowing ? { ...request, fs: undefined, folder: undefined } : request;
  if (record !== undefined) checkUnchanged(kept, record);
  const named = { fs: request.fs ?? record?.fs, pool: (record ?? request).pool };
  // No button: the page cannot create a pool, and creates its file system by itself.
  const hintFor = (create: string): string | Text =>
    record === undefined || isNarrowing
      ? `Check the name, or run \`microceph ${create}\` first.`
      : say`the client ${record.name} was set up with a file system that has since been removed. To set the client up with new, empty storage, {remove|disconnect} it${withCommand("removeClient", { name: record.name })}, and then try again`;
  if (named.fs != null && !existing.fileSystems.includes(named.fs)) {
    throw new MicrocephError("NOT_FOUND", `the file system ${named.fs} does not exist`, {
      hint: hintFor(`fs create ${named.fs}`),
    });
  }
  if (named.pool != null && !existing.pools.some(({ name }) => name === named.pool)) {
    throw new MicrocephError("NOT_FOUND", `the pool ${named.pool} does not exist`, {
      hint:
        record === undefined
          ? hintFor(`pool create ${named.pool}`)
          : say`if you renamed the pool, restore its name${withCommand("ceph", { calls: [`osd pool rename NEW-NAME ${named.pool}`] })}. If you removed the pool, {remove|disconnect} the client${withCommand("removeClient", { name: record.name })} to start again with empty storage`,
    });
  }
  const storage =
    record === undefined
      ? chooseStorage(request, existing)
      : isNarrowing
        ? narrowed(request, record, existing)
        : record;
  const { fs, folder, mount, pool, image, confined } = storage;
  if (confined && pathOf(storage) === sharesDirectory)
    throw new MicrocephError("USAGE", `the folder ${folder} holds the shares; choose another with --folder`);
  if (kind === "proxmox" && fs !== null && !/^[a-z][\w-]+$/i.test(fs)) {
    throw new MicrocephError(
      "USAGE",
      `Proxmox does not accept ${fs} as the name of a file system; choose another with --fs, or connect only a pool with --pool`,
    );
  }
  const chosen = existing.pools.find(({ name }) => name === pool);
  if (chosen?.erasure || chosen?.applications.some((application) => application !== "rbd")) {
    const reason = chosen.erasure ? "is erasure-coded" : `is used for ${chosen.applications.join(", ")}`;
    throw new MicrocephError("USAGE", `the pool ${pool} ${reason}; name a replicated RBD pool with --pool`);
  }
  return { fs, folder, mount, pool, image, ...(confined && { confined }) };
}

/**
 * Two machines that mount one image destroy its file system. A client therefore shares an image only if the operator
 * named it. Throws NAME_TAKEN.
 * @returns a warning if the image is shared, or else nothing
 */
export function checkImageOwner(
  request: ConnectRequest,
  { pool, image }: ClientStorage,
  records: readonly ClientRecord[],
): string[] {
  const owner = records.find((one) => one.name !== request.name && one.pool === pool && one.image === image);
  if (image === null || owner === undefined) return [];
  const isNew = !records.some(({ name }) => name === request.name);
  if (isNew && request.image === undefined) {
    throw new MicrocephError("NAME_TAKEN", `the image ${pool}/${image} belongs to the client ${owner.name}`, {
      hint: "Choose another name for the client, or another image with `--image`.",
    });
  }
  return [
    `Warning: ${owner.name} also uses the image ${pool}/${image}. Never mount the image on both machines at once.`,
  ];
}

/** Other capabilities would cut the client off from storage that it may be using. */
function checkUnchanged(request: ConnectRequest, record: ClientRecord): void {
  const addsImage = request.size !== undefined && record.image === null;
  const changed =
    storageOptions.find((one) => request[one] !== undefined && request[one] !== record[one]) ??
    (addsImage ? "image" : undefined);
  if (request.kind === record.kind && changed === undefined) return;
  const difference =
    request.kind !== record.kind || changed === undefined
      ? `as a ${record.kind} client`
      : record[changed] === null
        ? `without --${changed}`
        : `with --${changed} ${record[changed]}`;
  throw new MicrocephError("NAME_TAKEN", `${record.name} is already connected ${difference}`, {
    hint: say`choose another name, or first {remove|disconnect} that client${withCommand("removeClient", { name: record.name })}`,
  });
}

const namesFiles = ({ fs, folder, mount }: ConnectRequest): boolean => (fs ?? folder ?? mount) !== undefined;
const namesBlocks = ({ pool, image, size }: ConnectRequest): boolean => (pool ?? image ?? size) !== undefined;

function wantsFiles(request: ConnectRequest): boolean {
  return namesFiles(request) || (!namesBlocks(request) && filesByDefault.includes(request.kind));
}

function chooseStorage(request: ConnectRequest, existing: ExistingStorage): PlannedStorage {
  const { kind, name } = request;
  const wantsBlocks = namesBlocks(request) || !namesFiles(request);
  // Hypervisors name images by their own numbering, so two of them must not share a pool by default.
  const defaultPool = kind === "linux" ? "images" : `${kind}-${name}`;
  return {
    ...(wantsFiles(request) ? chooseFiles(request, existing) : { fs: null, folder: null, mount: null }),
    pool: wantsBlocks ? (request.pool ?? defaultPool) : null,
    image: wantsBlocks && kind === "linux" ? (request.image ?? name) : null,
  };
}

/** A key reaches the shares only if the request names their file system. */
function chooseFiles(
  request: ConnectRequest,
  existing: ExistingStorage,
): Omit<PlannedStorage, "pool" | "image"> {
  const { kind, name, narrow = false } = request;
  const fs = request.fs ?? defaultFileSystem(kind, existing);
  const avoidsShares = existing.withShares.includes(fs) && (narrow || request.fs === undefined);
  if (kind === "incus" && avoidsShares) {
    throw new MicrocephError(
      "USAGE",
      `Incus must be able to read the whole file system, and ${fs} holds shares; choose another file system with --fs`,
    );
  }
  const confined = kind !== "incus" && (narrow || avoidsShares);
  if (kind !== "linux") return { fs, folder: request.folder ?? `${kind}-${name}`, mount: null, confined };
  const commonFolder = confined && request.folder === undefined ? defaultName : null;
  const mount = request.mount ?? `/mnt/${commonFolder ?? fs}`;
  return { fs, folder: request.folder ?? commonFolder, mount, confined };
}

/** A client's present folder is in the same RADOS namespace as the shares, so the client needs another folder. */
function narrowed(request: ConnectRequest, record: ClientRecord, existing: ExistingStorage): PlannedStorage {
  const isIncus = record.kind === "incus";
  const staysIn = isIncus && existing.withShares.includes(record.fs ?? "") ? null : record.fs;
  const nextFolder = record.folder === null || isIncus ? record.folder : `${record.folder.slice(0, 61)}_2`;
  const files = { fs: request.fs ?? staysIn ?? undefined, folder: request.folder ?? nextFolder ?? undefined };
  return { ...record, ...chooseFiles({ ...request, ...files }, existing), mount: record.mount };
}

/** Prefers the file systems without shares. An Incus key cannot be confined, so Incus gets a new one if necessary. */
function defaultFileSystem(kind: ClientKind, { fileSystems, withShares }: ExistingStorage): string {
  const withoutShares = fileSystems.filter((name) => !withShares.includes(name));
  const hasOnlyShares = withoutShares.length === 0 && kind !== "incus";
  const [first = defaultName, ...others] = hasOnlyShares ? fileSystems : withoutShares;
  if (others.length > 0) {
    const advice = withShares.length > 0 ? ", and add --narrow if that file system holds shares" : "";
    throw new MicrocephError(
      "USAGE",
      `the cluster has several file systems (${fileSystems.join(", ")}); choose one with --fs${advice}`,
    );
  }
  if (!storageName.safeParse(first).success) {
    throw new MicrocephError(
      "USAGE",
      `the name of the file system ${first} cannot be used in a setup script`,
    );
  }
  return first;
}

/** The directory of the file system that the client may use. A folder is a subvolume group. */
export function pathOf({ folder }: Pick<ClientStorage, "folder">): string {
  return folder === null ? "/" : `/volumes/${folder}`;
}
