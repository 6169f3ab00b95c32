import { z } from "zod";
import { isRefusal, tolerate } from "#ceph/command/arguments.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import {
  createSubvolumeSnapshot,
  removeSubvolumeSnapshot,
  subvolumeSnapshots,
} from "#features/storage/share-volumes/subvolumes.ts";
import { mayRun, say, withCommand } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import { runFileTask } from "./file-task.ts";
import {
  cephOf,
  type FileSource,
  type ImageSource,
  readOnlyCopyError,
  type SnapshotNode,
  type Source,
} from "./sources.ts";
import { targetTitle } from "./target.ts";

export interface StoredSnapshot {
  readonly name: string;
  /** RFC 3339. */
  readonly createdAt: string;
}

/** The snapshots of one target. */
export interface SnapshotStore {
  /** Oldest first. */
  list(signal: AbortSignal): Promise<StoredSnapshot[]>;
  /** Cheaper than `list`, and in no particular order. */
  names(signal: AbortSignal): Promise<string[]>;
  /** Keeps an existing snapshot of this name. Throws SNAPSHOT_LIMIT. */
  create(name: string, signal: AbortSignal): Promise<void>;
  /** Idempotent. Throws SNAPSHOT_IN_USE. */
  remove(name: string, signal: AbortSignal): Promise<void>;
}

/** RBD waits for the image's client to flush, and updates the object map of a large image. */
const imageTimeoutMs = 240_000;

export function snapshotStore(node: SnapshotNode, source: Source): SnapshotStore {
  if (source.kind === "image") return imageStore(node, source);
  return source.target.kind === "share" ? shareStore(node, source) : directoryStore(node, source);
}

const directorySnapshots = z.array(z.object({ name: z.string(), seconds: z.number() }));

/** The manager has no commands for snapshots of a file system's root, so they need a mount. */
function directoryStore(node: SnapshotNode, source: FileSource): SnapshotStore {
  const list = async (signal: AbortSignal): Promise<StoredSnapshot[]> =>
    directorySnapshots
      .parse(await runFileTask(node, source, { action: "snapshots" }, { signal }))
      .toSorted((a, b) => a.seconds - b.seconds)
      .map(({ name, seconds }) => ({ name, createdAt: new Date(seconds * 1000).toISOString() }));
  return {
    list,
    names: async (signal) => (await list(signal)).map(({ name }) => name),
    create: async (name, signal) => {
      await runFileTask(node, source, { action: "create", snapshot: name }, { signal });
    },
    remove: async (name, signal) => {
      await runFileTask(node, source, { action: "remove", snapshot: name }, { signal });
    },
  };
}

function shareStore(node: SnapshotNode, source: FileSource): SnapshotStore {
  const share = { ...source.target, fs: source.fs };
  return {
    // The manager reports times in its host's time zone, without naming the zone.
    list: directoryStore(node, source).list,
    names: (signal) => subvolumeSnapshots(cephOf(node), share, signal),
    create: (name, signal) =>
      createSubvolumeSnapshot(cephOf(node), share, name, signal).catch((error: unknown) => {
        if (!isRefusal(error, "EMLINK")) throw error;
        throw new MicrocephError("SNAPSHOT_LIMIT", `${targetTitle(source.target)} has too many snapshots`);
      }),
    remove: (name, signal) => removeSubvolumeSnapshot(cephOf(node), share, name, signal),
  };
}

const imageSnapshots = z.array(z.object({ name: z.string(), timestamp: z.string() }));

function imageStore(node: SnapshotNode, { pool, name: image, target }: ImageSource): SnapshotStore {
  const rbd = CephProgram.own(node.deps.paths);
  const change = (verb: string, name: string, signal: AbortSignal): Promise<string> =>
    rbd
      .text("rbd", ["snap", verb, "--no-progress", `${pool}/${image}@${name}`], {
        deadlineMs: imageTimeoutMs,
        signal,
      })
      .catch((error: unknown) => {
        throw isRefusal(error, "EROFS") ? readOnlyCopyError({ target }) : error;
      });
  const list = async (signal: AbortSignal): Promise<StoredSnapshot[]> => {
    const answer = await rbd.json("rbd", ["snap", "ls", `${pool}/${image}`], { signal, printsUtc: true });
    // `rbd` prints no time for a snapshot that is older than Ceph 12.
    return parseAnswer("rbd snap ls", imageSnapshots, answer).map(({ name, timestamp }) => ({
      name,
      createdAt: new Date(Date.parse(`${timestamp} UTC`) || 0).toISOString(),
    }));
  };
  return {
    list,
    names: async (signal) => (await list(signal)).map(({ name }) => name),
    create: async (name, signal) => {
      await change("create", name, signal).catch(tolerate("EEXIST"));
    },
    remove: async (name, signal) => {
      await change("rm", name, signal).catch((error: unknown) => {
        if (!isRefusal(error, "EBUSY")) return tolerate("ENOENT")(error);
        throw new MicrocephError(
          "SNAPSHOT_IN_USE",
          `the snapshot ${name} of ${targetTitle(target)} is protected`,
          {
            hint: say`list the snapshot's clones${withCommand("rbd", { call: `children --all ${shellWord(`${pool}/${image}@${name}`)}` })}. Flatten them${withCommand("rbd", { call: "flatten" })}, and then ${mayRun("rbd", { call: "snap unprotect" })}`,
          },
        );
      });
    },
  };
}
