import { mkdir, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { cephPaths } from "../ceph/config/ceph-paths.ts";
import { listLocalOsds } from "../ceph/daemons/osd.ts";
import { MicrocephError } from "../errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "../files/atomic-file.ts";
import { exists } from "../files/exists.ts";
import { nodeKeyFile } from "../mesh/identity/node-identity.ts";
import { restoredFolder } from "../state/etcd/snapshot.ts";
import { isDuplicate } from "./duplicates/duplicate-text.ts";
import { meshStatusOf } from "./mesh-status.ts";
import type { NodeContext } from "./node-context.ts";

/** Left by the daemon that decided on the reset, until everything is gone. */
const markerFile = "reset.json";
const marker = z.object({
  at: z.string().regex(/^[0-9TZ:.-]{1,40}$/),
  /** Its cluster is there still. */
  shut: z.boolean().default(false),
});
/** While it is there no cluster may claim this fresh node. */
const shutFile = "window-shut";

/** Throws RESET_REFUSED while this node is of use to a cluster, or has OSDs that nobody said are to be kept. */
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
  const osds = await listLocalOsds({ paths: cephPaths(daemon.settings.stateDir) });
  if (osds.length > 0 && !keepDisks) {
    const names = osds.map(({ osd }) => `osd.${osd}`).join(", ");
    throw new MicrocephError("RESET_REFUSED", `this node has ${names}`, {
      hint: "To reset the node and leave the data on its disks unchanged, run: microceph cluster reset --keep-disks",
    });
  }
}

/** From here on the reset is completed at the next start, whatever happens. */
export async function markReset(
  stateDir: string,
  { now, shut }: { readonly now: number; readonly shut: boolean },
): Promise<void> {
  const text = `${JSON.stringify({ at: new Date(now).toISOString(), shut })}\n`;
  await writeFileAtomic(join(stateDir, markerFile), text);
}

/** Whether `mesh join` is waited for since a reset: the cluster that removed this node would take it back at once. */
export async function isShut(stateDir: string): Promise<boolean> {
  return exists(join(stateDir, shutFile));
}

export async function openWindow(stateDir: string): Promise<void> {
  await rm(join(stateDir, shutFile), { force: true });
}

/**
 * Complete a reset that was decided on, before anything of the node is read: its identity and all that it knew go.
 * Directories of OSDs are set aside, with the files of loop OSDs in them; devices are not touched. Idempotent.
 * @returns whether there was one
 */
export async function finishReset(stateDir: string): Promise<boolean> {
  const path = join(stateDir, markerFile);
  const text = await readFileIfPresent(path);
  if (text === undefined) return false;
  const { at, shut } = marker.parse(JSON.parse(text));
  const paths = cephPaths(stateDir);
  const osds = join(paths.data, "osd");
  const kept = join(stateDir, "kept", at.replaceAll(":", ""));
  if ((await readdir(osds).catch(() => [])).length > 0) {
    await mkdir(kept, { recursive: true, mode: 0o700 });
    await rename(osds, join(kept, "osd"));
    await syncDirectory(kept);
  }
  const etcd = join(stateDir, "etcd");
  const { conf, data, run, gatewayRun, supervisors, rebuild } = paths;
  // The folder itself stays, with what the snap says of its version: it is mounted at /etc/ceph and in other snaps.
  const configs = (await readdir(conf).catch(() => []))
    .filter((name) => name !== "metadata.yaml")
    .map((name) => join(conf, name));
  for (const directory of [
    etcd,
    restoredFolder(etcd),
    ...configs,
    data,
    run,
    gatewayRun,
    supervisors,
    rebuild,
  ]) {
    await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  }
  for (const name of ["state.db", "state.db-wal", "state.db-shm", nodeKeyFile]) {
    await rm(join(stateDir, name), { force: true });
  }
  if (shut) await writeFileAtomic(join(stateDir, shutFile), "");
  await syncDirectory(stateDir);
  await rm(path, { force: true });
  return true;
}
