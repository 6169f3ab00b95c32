import { MicrocephError } from "../../errors/microceph-error.ts";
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

export interface ExistingStorage {
  readonly fileSystems: readonly string[];
  readonly pools: readonly {
    readonly name: string;
    readonly applications: readonly string[];
    readonly erasure: boolean;
  }[];
}

/**
 * Decide which storage a client gets. A recorded client keeps its storage. Defaults may name storage that does not exist
 * yet; what the operator names must exist. Throws USAGE, NAME_TAKEN, NOT_FOUND.
 */
export function planStorage(
  request: ConnectRequest,
  record: ClientRecord | undefined,
  existing: ExistingStorage,
): ClientStorage {
  const { kind } = request;
  const foreign = optionsOf.linux.find((one) => request[one] !== undefined && !optionsOf[kind].includes(one));
  if (foreign !== undefined) {
    throw new MicrocephError("USAGE", `--${foreign} does not apply to a client of the kind ${kind}`);
  }
  if (record !== undefined) checkUnchanged(request, record);
  const named = record ?? request;
  const hintFor = (create: string): string =>
    record === undefined
      ? `Check the name, or run \`microceph ${create}\` first.`
      : `The client ${record.name} was set up with a file system that has since been removed. To set the client up with new, empty storage, run \`microceph connect remove ${record.name}\`, then run this command again.`;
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
          : `If you renamed the pool, restore its name with \`ceph osd pool rename NEW-NAME ${named.pool}\`. If you removed the pool, run \`microceph connect remove ${record.name}\` to start again with empty storage.`,
    });
  }
  const { fs, folder, mount, pool, image } = record ?? chooseStorage(request, existing);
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
  return { fs, folder, mount, pool, image };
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
  const changed = storageOptions.find((one) => request[one] !== undefined && request[one] !== record[one]);
  if (request.kind === record.kind && changed === undefined) return;
  const difference =
    request.kind !== record.kind || changed === undefined
      ? `as a ${record.kind} client`
      : record[changed] === null
        ? `without --${changed}`
        : `with --${changed} ${record[changed]}`;
  throw new MicrocephError("NAME_TAKEN", `${record.name} is already connected ${difference}`, {
    hint: `Choose another name, or run \`microceph connect remove ${record.name}\` first.`,
  });
}

function chooseStorage(request: ConnectRequest, existing: ExistingStorage): ClientStorage {
  const { kind, name } = request;
  const namesFiles = (request.fs ?? request.folder ?? request.mount) !== undefined;
  const namesBlocks = (request.pool ?? request.image ?? request.size) !== undefined;
  const wantsFiles = namesFiles || (!namesBlocks && filesByDefault.includes(kind));
  const wantsBlocks = namesBlocks || !namesFiles;
  const fs = wantsFiles ? (request.fs ?? defaultFileSystem(existing.fileSystems)) : null;
  // Hypervisors name images by their own numbering, so two of them must not share a pool by default.
  const defaultPool = kind === "linux" ? "images" : `${kind}-${name}`;
  return {
    fs,
    folder: fs === null ? null : (request.folder ?? (kind === "linux" ? null : `${kind}-${name}`)),
    mount: fs !== null && kind === "linux" ? (request.mount ?? `/mnt/${fs}`) : null,
    pool: wantsBlocks ? (request.pool ?? defaultPool) : null,
    image: wantsBlocks && kind === "linux" ? (request.image ?? name) : null,
  };
}

function defaultFileSystem(names: readonly string[]): string {
  const [first = "files", ...others] = names;
  if (others.length > 0) {
    throw new MicrocephError(
      "USAGE",
      `the cluster has several file systems (${names.join(", ")}); choose one with --fs`,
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
