// Ceph's IDs for an image or a file system, which a rename does not change.
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import { adminConnection, CephProgram } from "#ceph/command/rbd.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { runProgram } from "#process/run-program.ts";
import type { StorageIdentity } from "./scheduling/stored-policies.ts";
import { cephOf, type SnapshotNode } from "./sources.ts";
import { poolOf, snapshotTarget, type Target, targetText } from "./target.ts";

const poolList = z.array(z.object({ poolnum: z.int(), poolname: z.string() }));
const imageInfo = z.object({ id: z.string().optional() });
/** Ceph encodes a string as its length in four bytes, followed by its characters. */
const lengthBytes = 4;

/** The member's own view of the pools can be older than the rename. */
async function currentPools(node: SnapshotNode, signal: AbortSignal): Promise<z.output<typeof poolList>> {
  return parseAnswer("osd lspools", poolList, await cephOf(node).run(["osd", "lspools"], { signal }));
}

/** Ceph's IDs for a target. Undefined if the target is missing, is a share, or is an image in RBD's old format 1. */
export async function identify(
  node: SnapshotNode,
  target: Target,
  signal: AbortSignal,
): Promise<StorageIdentity | undefined> {
  if (target.kind === "share") return undefined;
  if (target.kind === "fs") {
    const found = (await fileSystemsOf(cephOf(node), { signal })).find(({ name }) => name === target.name);
    return found && { pool: found.metadata };
  }
  const pool = (await currentPools(node, signal)).find(({ poolname }) => poolname === poolOf(target));
  if (pool === undefined) return undefined;
  const answer = await CephProgram.own(node.deps.paths)
    .json("rbd", ["info", `${target.pool}/${target.name}`], { signal })
    .catch(tolerate("ENOENT"));
  const { id } = parseAnswer("rbd info", imageInfo, answer ?? {});
  return id === undefined ? undefined : { pool: pool.poolnum, image: id };
}

/** The present name of the storage that was called `former`. Null if it is missing, or a policy cannot name it. */
export async function locate(
  node: SnapshotNode,
  former: Target,
  identity: StorageIdentity,
  signal: AbortSignal,
): Promise<Target | null> {
  const found = await (former.kind === "image"
    ? findImage(node, former.pool.split("/")[1], identity, signal)
    : findFileSystem(node, identity, signal));
  if (found === null || !snapshotTarget.safeParse(targetText(found)).success) return null;
  return isDeepStrictEqual(await identify(node, found, signal), identity) ? found : null;
}

async function findFileSystem(
  node: SnapshotNode,
  { pool }: StorageIdentity,
  signal: AbortSignal,
): Promise<Target | null> {
  const found = (await fileSystemsOf(cephOf(node), { signal })).find(({ metadata }) => metadata === pool);
  return found ? { kind: "fs", name: found.name } : null;
}

/** Reads one key of RBD's directory, because `rbd` would open every image of the pool to show the IDs. */
async function findImage(
  node: SnapshotNode,
  namespace: string | undefined,
  identity: StorageIdentity,
  signal: AbortSignal,
): Promise<Target | null> {
  const pool = (await currentPools(node, signal)).find(({ poolnum }) => poolnum === identity.pool)?.poolname;
  if (pool === undefined) return null;
  const where = [`--pool=${pool}`, ...(namespace === undefined ? [] : [`--namespace=${namespace}`])];
  const read = ["getomapval", "rbd_directory", `id_${identity.image}`, "-"];
  const args = [...adminConnection(node.deps.paths), ...where, ...read];
  const options = { deadlineMs: 30_000, signal, okCodes: [0, 1] };
  const { exitCode, stdout, stderr } = await runProgram("rados", args, options);
  const container = namespace === undefined ? pool : `${pool}/${namespace}`;
  if (exitCode === 0) return { kind: "image", pool: container, name: stdout.slice(lengthBytes) };
  // `rados` has the same exit code for every failure.
  if (/No such (key|file)/.test(stdout + stderr)) return null;
  throw new MicrocephError("PROGRAM_FAILED", `could not list the images of ${container}: ${stderr.trim()}`);
}
