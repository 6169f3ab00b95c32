import { basename, normalize } from "node:path/posix";
import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { isRefusal, tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { adminConnection, CephProgram } from "#ceph/command/rbd.ts";
import { whileLoading } from "#ceph/command/while-refused.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { type FileSystem, fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { findShare, idOfShare } from "#features/storage/share-volumes/stored-shares.ts";
import { sharesDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Handler } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers, ReadsDocument } from "#node/member/member-roles.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { commandsOf, daemonDepsOf, pathsOf } from "#node/runtime-of.ts";
import { waitUntil } from "#process/wait-until.ts";
import {
  type disableFileReplicationRequest,
  type enableFileReplicationRequest,
  type FolderProgress,
  folderProgress,
  type ReplicatedFileSystem,
} from "./contract.ts";
import { omittedByFileMirror, subvolumeAround } from "./directories.ts";
import { prepareDestination } from "./directory-copies.ts";
import { fileSystemPeers } from "./peers.ts";
import { remoteOf } from "./remotes.ts";

const callMs = 60_000;
const pollIntervalMs = 1000;
const askMs = 10_000;
const releaseMs = 20_000;
/** The manager's module, and where it keeps in a file system's metadata pool which folders are mirrored. */
const module = "mirroring";
const stateObject = "cephfs_mirror";
const folderKey = "dir_map_";

const listHint = "Run `microceph replication list cephfs` to see what is mirrored.";

const peersSchema = z.record(z.string(), z.object({ site_name: z.string() }));
type Peers = z.infer<typeof peersSchema>;

/** `fs mirror peer status FS@ID UUID` of the daemon that copies (Ceph doc: CephFS Snapshot Mirroring). */
const statusSchema = z.record(
  z.string(),
  z.object({
    state: z.string(),
    last_synced_snap: z.object({ name: z.string() }).optional(),
    snaps_synced: z.int().default(0),
    snaps_deleted: z.int().default(0),
    snaps_renamed: z.int().default(0),
  }),
);

/** After Ceph 20 the folders of all peers stand in one list. */
const nestedStatusSchema = z.object({ metrics: z.record(z.string(), z.object({ peer: statusSchema })) });

type Member = KnowsMembers & Pick<MemberContext, "deps" | "forward">;

/** What the daemon says of each folder that it copies to this peer; nothing where it says something else. */
export function statusOfFolders(said: unknown, uuid: string): z.infer<typeof statusSchema> {
  const nested = nestedStatusSchema.safeParse(said);
  if (!nested.success) return statusSchema.safeParse(said).data ?? {};
  return Object.fromEntries(
    Object.entries(nested.data.metrics).flatMap(([path, { peer }]) => {
      const status = peer[uuid];
      return status === undefined ? [] : [[path, status]];
    }),
  );
}

const words = (...more: string[]): string[] => ["fs", "snapshot", "mirror", ...more];

/** Peers of a file system by their uuids; null for one that is not mirrored. It works while the module is off. */
async function peersOf(ceph: CephCommands, volume: string, call: CallOptions): Promise<Peers | null> {
  const { filesystems } = fileSystemPeers.parse(await ceph.run(["fs", "dump"], call));
  const peers = filesystems.find(({ mdsmap }) => mdsmap.fs_name === volume)?.mirror_info?.peers;
  if (peers === undefined) return null;
  return Object.fromEntries(
    Object.entries(peers).map(([uuid, { remote }]) => [uuid, { site_name: remote.cluster_name }]),
  );
}

/** Throws NOT_FOUND. */
async function volumeOf(ceph: CephCommands, volume: string, call: CallOptions): Promise<FileSystem> {
  const one = (await fileSystemsOf(ceph, call)).find(({ name }) => name === volume);
  if (one !== undefined) return one;
  throw new MicrocephError("NOT_FOUND", `there is no file system ${volume}`, {
    hint: "Run `microceph fs list` to see the file systems.",
    data: { name: volume },
  });
}

/** Folders of a file system that are mirrored, as the manager keeps them. */
async function foldersOf(
  cluster: Pick<MemberContext, "deps">,
  volume: FileSystem,
  call: CallOptions,
): Promise<string[]> {
  const pools = await commandsOf(cluster).pools(call);
  const pool = pools.find(({ id }) => id === volume.metadata)?.name ?? "";
  const { run, paths } = daemonDepsOf(cluster);
  const { stdout, stderr, exitCode } = await run(
    "rados",
    [...adminConnection(paths), "-p", pool, "listomapkeys", stateObject],
    { deadlineMs: callMs, ...call, okCodes: [0, 1, 2] },
  );
  // It is not there before anything was mirrored.
  if (exitCode !== 0 && stderr.includes(`${stateObject}: (2) `)) return [];
  if (exitCode !== 0) {
    const reason = stderr.trim().split("\n").at(-1);
    throw new MicrocephError(
      "CEPH_REFUSED",
      `could not list the mirrored directories of ${volume.name}: ${reason}`,
    );
  }
  return stdout
    .split("\n")
    .flatMap((key) => (key.startsWith(folderKey) ? [key.slice(folderKey.length)] : []))
    .sort();
}

/** What is mirrored of a file system, as a path. Throws USAGE, what Ceph refuses. */
async function pathOf(
  cluster: ReadsDocument & Pick<MemberContext, "deps">,
  asked: Omit<Shape<typeof enableFileReplicationRequest>, "remote" | "confirmed">,
  call: CallOptions,
): Promise<string | null> {
  const { volume, dir_path: path, subvolume, subvolume_group: group } = asked;
  if (path !== undefined && subvolume !== undefined) {
    throw new MicrocephError("USAGE", "specify either --dir-path or --subvolume, not both");
  }
  if (group !== undefined && subvolume === undefined) {
    throw new MicrocephError("USAGE", "--subvolumegroup requires --subvolume");
  }
  if (subvolume === undefined) return path === undefined ? null : normalize(path).replace(/(.)\/$/, "$1");
  const getPath = (...where: string[]) =>
    commandsOf(cluster).run(["fs", "subvolume", "getpath", volume, ...where], call);
  const answer = await getPath(subvolume, ...(group === undefined ? [] : [group])).catch((error: unknown) => {
    const share = findShare(cluster.document.view().services, subvolume);
    if (!isRefusal(error, "ENOENT") || group !== undefined || share?.fs !== volume) throw error;
    return getPath(idOfShare(share), basename(sharesDirectory));
  });
  // Ceph names the directory of the files, but the snapshots belong to its parent.
  const files = z.string().min(1).parse(answer);
  return subvolumeAround(files) ?? files;
}

/**
 * Mirror a folder's snapshots to the file system of the same name at another site. Cut off at any point, it completes
 * when it is asked for again. Throws NOT_FOUND, USAGE, REPLICATION_CONFLICT, what Ceph refuses.
 */
export const enableFileReplication: Handler<"enableFileReplication"> = async (
  asked,
  { ceph, cluster, signal },
) => {
  const { volume, remote: site } = asked;
  const call = { deadlineMs: callMs, signal };
  const remote = await remoteOf(ceph, site, call);
  const fileSystem = await volumeOf(ceph, volume, call);
  const path = await pathOf(cluster, asked, call);
  if (path === null)
    throw new MicrocephError("USAGE", "specify what to mirror with --dir-path or --subvolume");
  const there = await CephProgram.foreign(pathsOf(cluster), remote, (program) =>
    program.json("ceph", ["--connect-timeout", "10", "fs", "ls"], call),
  );
  const names = z.array(z.object({ name: z.string() })).parse(there);
  if (names.every(({ name }) => name !== volume)) {
    throw new MicrocephError("NOT_FOUND", `the site ${site} has no file system ${volume}`, {
      hint: `Run \`microceph fs create ${volume}\` at ${site}.`,
      data: { name: volume, remote: site },
    });
  }
  const mirrored = await foldersOf(cluster, fileSystem, call);
  const replaced = mirrored.filter((one) => subvolumeAround(one) === path);
  if (replaced.length > 0 && !asked.confirmed) {
    throw new MicrocephError(
      "REPLICATION_CONFLICT",
      `${replaced.join(", ")} of ${volume} is registered for mirroring, but the subvolume's snapshots belong to ${path}`,
      {
        hint: `To mirror ${path} instead, which copies all of its snapshots to ${site}, run the command again with --yes.`,
        data: { volume, paths: replaced },
      },
    );
  }
  const directory = { fs: volume, path, isMirrored: mirrored.includes(path) };
  await prepareDestination({ cluster, signal }, directory, site, remote);
  await ceph.run(["mgr", "module", "enable", module], call);
  await whileLoading(() => ceph.run(words("enable", volume), call), signal);
  const peers = await whileLoading(() => ceph.run(words("peer_list", volume), call), signal);
  const others = Object.values(peersSchema.parse(peers)).map(({ site_name }) => site_name);
  const stranger = others.find((name) => name !== site);
  if (stranger !== undefined) {
    throw new MicrocephError("REPLICATION_CONFLICT", `${volume} is already mirrored to ${stranger}`, {
      hint: "A file system can be mirrored to only one site. Run `microceph replication list cephfs` to see the mirrored directories.",
      data: { volume, remote: stranger },
    });
  }
  if (!others.includes(site)) {
    const { monHost, client, key } = remote;
    await ceph.run(words("peer_add", volume, `client.${client}@${site}`, volume, monHost, key), call);
  }
  for (const one of replaced) await release(cluster, volume, one, call);
  await ceph.run(words("add", volume, path), call).catch(tolerate("EEXIST"));
  return { ...(await fileReplicationOf(cluster, volume, signal)), notes: [omittedByFileMirror] };
};

/**
 * Stop mirroring a folder, or, with none named, the whole file system. What is at the other site stays. Throws NOT_FOUND,
 * REPLICATION_CONFLICT for a file system with folders that are mirrored, without `force`.
 */
export async function disableFileReplication(
  cluster: Member,
  asked: Shape<typeof disableFileReplicationRequest>,
  signal: AbortSignal,
): Promise<{ volume: string }> {
  const { volume } = asked;
  const call = { deadlineMs: callMs, signal };
  const ceph = commandsOf(cluster);
  const path = await pathOf(cluster, asked, call);
  const { folders } = await fileReplicationOf(cluster, volume, signal);
  const paths = folders.map((one) => one.path);
  if (path !== null) {
    // Earlier versions registered the directory of a subvolume's files.
    const named = paths.filter((one) => one === path || subvolumeAround(one) === path);
    if (named.length === 0)
      throw new MicrocephError("NOT_FOUND", `${path} of ${volume} is not mirrored`, { hint: listHint });
    for (const one of named) await release(cluster, volume, one, call);
    return { volume };
  }
  if (paths.length > 0 && !asked.force) {
    throw new MicrocephError(
      "REPLICATION_CONFLICT",
      `${paths.join(", ")} of ${volume} would no longer be mirrored`,
      { hint: "To accept this, run the command again with --force.", data: { volume, paths } },
    );
  }
  for (const one of paths) await release(cluster, volume, one, call);
  for (const uuid of Object.keys((await peersOf(ceph, volume, call)) ?? {})) {
    await ceph.run(words("peer_remove", volume, uuid), call);
  }
  await ceph.run(words("disable", volume), call);
  return { volume };
}

/** Stop mirroring a folder: the daemon that copies it lets it go first; where none runs, the manager waits for one. */
async function release(
  cluster: Pick<MemberContext, "deps">,
  name: string,
  path: string,
  call: CallOptions,
): Promise<void> {
  const ceph = commandsOf(cluster);
  const volume = await volumeOf(ceph, name, call);
  await ceph.run(words("remove", name, path), call).catch((error: unknown) => {
    if (!isRefusal(error, "EINVAL") || !error.message.includes("under removal")) throw error;
  });
  const look = async (): Promise<true | undefined> =>
    (await foldersOf(cluster, volume, call)).includes(path) ? undefined : true;
  const wait = { ...call, deadlineMs: releaseMs, intervalMs: pollIntervalMs };
  await waitUntil(`mirroring of ${path} to stop`, look, wait).catch((error: unknown) => {
    if (!isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
  });
}

/** File systems of which folders are mirrored to other sites; where they are copied from, this site does not tell. */
export async function listFileReplication(
  cluster: Member,
  signal: AbortSignal,
): Promise<ReplicatedFileSystem[]> {
  const call = { deadlineMs: callMs, signal };
  const ceph = commandsOf(cluster);
  const found: ReplicatedFileSystem[] = [];
  for (const one of await fileSystemsOf(ceph, call)) {
    const peers = await peersOf(ceph, one.name, call);
    if (peers === null) continue;
    const paths = await foldersOf(cluster, one, call);
    const progress = paths.length === 0 ? [] : await progressOf(cluster, one.name, signal);
    found.push({
      volume: one.name,
      remotes: Object.values(peers)
        .map(({ site_name }) => site_name)
        .sort(),
      peers: Object.entries(peers).map(([uuid, { site_name: name }]) => ({ name, uuid })),
      folders: paths.map((path) => progress.find((each) => each.path === path) ?? unknownOf(path)),
    });
  }
  return found;
}

/** One of them. Throws NOT_FOUND. */
export async function fileReplicationOf(
  cluster: Member,
  volume: string,
  signal: AbortSignal,
): Promise<ReplicatedFileSystem> {
  const one = (await listFileReplication(cluster, signal)).find((each) => each.volume === volume);
  if (one !== undefined) return one;
  throw new MicrocephError("NOT_FOUND", `the file system ${volume} is not mirrored`, {
    hint: listHint,
    data: { volume },
  });
}

const unknownOf = (path: string): FolderProgress => ({
  ...{ path, state: "unknown", last_snapshot: null },
  ...{ synced: 0, deleted: 0, renamed: 0 },
});

/** What the daemons that copy say of a file system's folders, each of its own; who does not answer says nothing. */
async function progressOf(
  cluster: KnowsMembers & CallsMembers,
  volume: string,
  signal: AbortSignal,
): Promise<FolderProgress[]> {
  const placed = placedDaemons(cluster.journal.entries()).filter(({ type }) => type === "cephfs-mirror");
  const hosts = namedMembers(cluster).filter(({ handle }) => placed.some((one) => one.handle === handle));
  const request = requestFor("fileProgress", { volume });
  const ask = (peer: PeerId): Promise<FolderProgress[]> =>
    askMember(cluster, peer, request, { deadlineMs: askMs, signal })
      .then((said) => z.array(folderProgress).parse(said))
      .catch(() => []);
  return (await Promise.all(hosts.map(({ id }) => ask(id)))).flat();
}

/** What this node's daemon says of a file system's folders; nothing where there is none. */
export const fileProgressHere: Handler<"fileProgress"> = async ({ volume }, { ceph, cluster, signal }) => {
  const call = { deadlineMs: callMs, signal };
  const { id } = await volumeOf(ceph, volume, call);
  const { handle, deps } = cluster.deps.cephNode;
  const socket = deps.paths.adminSocket("cephfs-mirror", handle);
  const found: FolderProgress[] = [];
  for (const uuid of Object.keys((await peersOf(ceph, volume, call)) ?? {})) {
    const prefix = `fs mirror peer status ${volume}@${id} ${uuid}`;
    const said = await askAdminSocket(socket, { prefix }, { deadlineMs: 5000 }).catch(() => ({}));
    for (const [path, one] of Object.entries(statusOfFolders(said, uuid))) {
      found.push({
        ...{ path, state: one.state, last_snapshot: one.last_synced_snap?.name ?? null },
        ...{ synced: one.snaps_synced, deleted: one.snaps_deleted, renamed: one.snaps_renamed },
      });
    }
  }
  return found;
};
