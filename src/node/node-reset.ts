import { mkdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { unitNames } from "#ceph/runner/unit-directory.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { listIfPresent } from "#files/if-present.ts";
import { jsonIn } from "#ids/json.ts";
import { discardIdentity } from "#mesh/identity/node-identity.ts";
import { restoredDirectory } from "#state/etcd/snapshot.ts";
import { storeError } from "#state/store/store-errors.ts";
import { isDuplicate } from "./duplicates/duplicate-text.ts";
import { meshStatusOf } from "./mesh-status.ts";
import type { NodeContext } from "./node-context.ts";

/** This file marks a pending reset of the node. It is written first, and is removed once all state has been deleted. */
const markerFile = "reset.json";
const marker = z.object({
  at: z.string().regex(/^[0-9TZ:.-]{1,40}$/),
  /** True if the node's former cluster still exists, so the join window must stay closed. */
  shut: z.boolean().default(false),
});
/** While this file exists, no cluster may claim this fresh node. */
const shutFile = "window-shut";

/** Throws RESET_REFUSED if a cluster still needs this node, or if the node has OSDs and `keepDisks` is not set. */
export async function checkReset(
  daemon: NodeContext,
  { keepDisks }: { readonly keepDisks: boolean },
): Promise<void> {
  const refuse = (why: string): never => {
    throw new MicrocephError("RESET_REFUSED", why);
  };
  const { self, members, cluster, lease } = meshStatusOf(daemon);
  const state = isDuplicate(daemon.duplicates) ? "duplicate" : self.state;
  if (state === "fresh") refuse("this node is not part of a cluster, so there is nothing to reset");
  if (state === "claimed")
    refuse(
      "this node is in the middle of joining a cluster: run `microceph mesh release` to abandon the join",
    );
  if (state === "member") {
    if (daemon.duplicates.stage === "starting" && daemon.duplicates.hasNetwork) {
      refuse("this node is still starting; try again in a few seconds");
    }
    const others = members.filter(({ id }) => id !== self.id);
    const there = others.find(({ presence }) => presence === "alive" || presence === "suspect");
    if (there !== undefined) {
      refuse(
        `the member ${there.name} of the cluster ${cluster?.name} is still reachable: run \`microceph cluster leave\` to leave the cluster`,
      );
    }
    if (others.length > 0 && lease.quorum === "ok") {
      refuse(`the cluster ${cluster?.name} still has a quorum and counts this node as a member`);
    }
  }
  const osds = await listLocalOsds({ paths: cephPaths(daemon.settings.stateDir) }).catch(
    (cause: unknown): never => {
      throw new MicrocephError("RESET_REFUSED", `this node's OSDs cannot be listed: ${messageOf(cause)}`, {
        cause,
        hint: "Run `dmesg` to check the system disk for errors, and then repeat the command.",
      });
    },
  );
  if (osds.length > 0 && !keepDisks) {
    const names = osds.map(({ osd }) => `osd.${osd}`).join(", ");
    throw new MicrocephError("RESET_REFUSED", `this node has ${names}`, {
      hint: "To reset the node and leave the data on its disks unchanged, run: microceph cluster reset --keep-disks",
    });
  }
}

/** Records the reset. From then on, the next start completes it, even after a crash. */
export async function markReset(
  stateDir: string,
  { now, shut }: { readonly now: number; readonly shut: boolean },
): Promise<void> {
  const text = `${JSON.stringify({ at: new Date(now).toISOString(), shut })}\n`;
  await writeFileAtomic(join(stateDir, markerFile), text);
}

/**
 * Whether the join window is closed after a reset. The window stays closed until an operator runs `mesh join`.
 * Otherwise the cluster that removed this node would admit the node again at once.
 */
export async function isShut(stateDir: string): Promise<boolean> {
  return exists(join(stateDir, shutFile));
}

export async function openWindow(stateDir: string): Promise<void> {
  await rm(join(stateDir, shutFile), { force: true });
}

/**
 * Deletes the spare copies on a node that is not a member, because an earlier version's reset leaves them behind. A node
 * that still has daemons keeps them: it may be a member that has lost its store.
 */
export async function removeLeftoverCopies(stateDir: string): Promise<void> {
  const { supervisors, copies } = cephPaths(stateDir);
  if ((await unitNames(supervisors)).length === 0) await rm(copies, { recursive: true, force: true });
}

/**
 * Completes a recorded reset, before any of the node's state is read. It deletes the node's identity and all
 * cluster state. The OSDs' directories, including the files of loop OSDs, are set aside, and no device is
 * touched. Idempotent. Throws STATE_CORRUPT, DISK_FULL, STATE_READ_ONLY.
 * @returns whether a reset was pending
 */
export async function finishReset(stateDir: string): Promise<boolean> {
  try {
    return await resetIfMarked(stateDir);
  } catch (error) {
    const cause = storeError(error, join(stateDir, markerFile));
    if (isMicrocephError(cause)) throw cause;
    throw new MicrocephError(
      "STATE_CORRUPT",
      `a pending reset of this node cannot be checked or completed: ${messageOf(cause)}`,
      {
        cause,
        hint: "Run `dmesg` to check the system disk for errors. Then restart microcephd, which continues the reset.",
      },
    );
  }
}

async function resetIfMarked(stateDir: string): Promise<boolean> {
  const path = join(stateDir, markerFile);
  const text = await readFileIfPresent(path);
  if (text === undefined) return false;
  // A damaged marker still proves that the reset was accepted.
  const { at, shut } = marker.safeParse(jsonIn(text)).data ?? { at: new Date().toISOString(), shut: true };
  const paths = cephPaths(stateDir);
  const osds = join(paths.data, "osd");
  const kept = join(stateDir, "kept", at.replaceAll(":", ""));
  if ((await listIfPresent(osds)).length > 0) {
    await mkdir(kept, { recursive: true, mode: 0o700 });
    await rename(osds, join(kept, "osd"));
    await syncDirectory(kept);
  }
  const etcd = join(stateDir, "etcd");
  const { conf, data, run, gatewayRun, supervisors, rebuild, copies } = paths;
  // The configuration directory is emptied but not deleted, because it is mounted at /etc/ceph and in other snaps. The
  // file metadata.yaml is kept too, because it holds the snap's version.
  const configs = (await listIfPresent(conf))
    .filter((name) => name !== "metadata.yaml")
    .map((name) => join(conf, name));
  for (const directory of [
    etcd,
    restoredDirectory(etcd),
    ...configs,
    data,
    run,
    gatewayRun,
    supervisors,
    rebuild,
    copies,
  ]) {
    await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  }
  for (const name of ["state.db", "state.db-wal", "state.db-shm"]) {
    await rm(join(stateDir, name), { force: true });
  }
  discardIdentity(stateDir);
  if (shut) await writeFileAtomic(join(stateDir, shutFile), "");
  await syncDirectory(stateDir);
  await rm(path, { force: true });
  return true;
}
