import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { readFileIfPresent, writeFileIfChanged } from "#files/atomic-file.ts";
import type { Handle } from "#ids/ids.ts";
import { askAdminSocket } from "../command/admin-socket.ts";
import { keyOf, renderKeyring } from "../config/keyring.ts";
import { prepareManagerModules } from "../orchestrator/manager-modules.ts";
import { daemonReadable } from "./accounts.ts";
import { type DaemonDeps, ensureCephDirectories, startDaemon, unitName } from "./deps.ts";
import { prepareMgrPython } from "./mgr-python.ts";

/**
 * The Ceph user as which a daemon authenticates. Managers and metadata servers have their own entity types. All other
 * daemons get a `client.` user.
 */
export function entityOf(type: string, handle: Handle): string {
  return type === "mgr" || type === "mds" ? `${type}.${handle}` : `client.${type}.${handle}`;
}

/** Writes a daemon's data directory and keyring, and replaces a key that has changed. Idempotent. */
export function prepareKeyedDaemon(
  deps: DaemonDeps,
  type: string,
  { handle, key }: { readonly handle: Handle; readonly key: string },
): Promise<void> {
  return prepareHostedDaemon(deps, type, { handle, key, entity: entityOf(type, handle) });
}

/** Like `prepareKeyedDaemon`, for a daemon whose Ceph user is not named after the host. */
export async function prepareHostedDaemon(
  deps: DaemonDeps,
  type: string,
  daemon: { readonly handle: Handle; readonly key: string; readonly entity: string },
): Promise<void> {
  await ensureCephDirectories(deps.paths, [type]);
  const home = deps.paths.dataDir(type, daemon.handle);
  await mkdir(home, { recursive: true, mode: 0o700 });
  const keyring = renderKeyring([{ entity: daemon.entity, key: daemon.key }]);
  const path = join(home, "keyring");
  await writeFileIfChanged(path, keyring, daemonReadable);
}

/** The key in a daemon's keyring; undefined if the daemon has not been prepared. */
export async function storedKey(
  deps: Pick<DaemonDeps, "paths">,
  type: string,
  handle: Handle,
): Promise<string | undefined> {
  return hostedKey(deps, type, { handle, entity: entityOf(type, handle) });
}

/** Like `storedKey`, for a daemon whose Ceph user is not named after the host. */
export async function hostedKey(
  deps: Pick<DaemonDeps, "paths">,
  type: string,
  { handle, entity }: { readonly handle: Handle; readonly entity: string },
): Promise<string | undefined> {
  const text = await readFileIfPresent(join(deps.paths.dataDir(type, handle), "keyring"));
  return text === undefined ? undefined : keyOf(text, entity);
}

/** Starts a manager or a metadata server, or adopts the running one. Idempotent. */
export async function startKeyedDaemon(deps: DaemonDeps, type: "mgr" | "mds", handle: Handle): Promise<void> {
  if (type !== "mgr") return startDaemon(deps, type, handle);
  const { args, env, common } = await prepareManagerModules(deps.paths, handle);
  await startDaemon(deps, type, handle, {
    args,
    env: { ...(await prepareMgrPython(deps, handle, common)), ...env },
    // The dashboard may listen on a port below 1024.
    needs: {
      capabilities: ["net_bind_service"],
      env: { MICROCEPH_MANAGER_SOCKET: deps.paths.managerSocket },
    },
  });
}

/** Whether the daemon has been prepared on this node, and so has to start at boot. */
export async function hasKeyedDaemon(
  deps: Pick<DaemonDeps, "paths">,
  type: string,
  handle: Handle,
): Promise<boolean> {
  return (await readFileIfPresent(join(deps.paths.dataDir(type, handle), "keyring"))) !== undefined;
}

/** Stops the daemon and deletes its data directory, but not its key in the monitors. Idempotent. */
export async function removeKeyedDaemon(deps: DaemonDeps, type: string, handle: Handle): Promise<void> {
  await deps.runner.stop(unitName(type, handle), { removeAlso: true });
  await rm(deps.paths.dataDir(type, handle), { recursive: true, force: true });
}

/** Whether the daemon answers on its admin socket. */
export async function answersOnSocket(
  deps: Pick<DaemonDeps, "paths">,
  type: string,
  id: string | number,
): Promise<boolean> {
  return askAdminSocket(deps.paths.adminSocket(type, id), { prefix: "version" }, { deadlineMs: 1000 }).then(
    () => true,
    () => false,
  );
}
