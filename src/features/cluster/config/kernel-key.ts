import { rm } from "node:fs/promises";
import { ciphersOf } from "#ceph/command/ciphers.ts";
import {
  kernelCapabilities,
  kernelEntity,
  kernelKeyring,
  kernelNeedsOlderKey,
} from "#ceph/config/kernel-keyring.ts";
import { cephKeyKind, renderKeyring } from "#ceph/config/keyring.ts";
import { writeIfChanged } from "#ceph/config/write-conf.ts";
import { olderKind } from "#ceph/plan/key-renewal.ts";
import type { Handler } from "#node/feature.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { checkUnused, connectedClients } from "./connected-clients.ts";
import { createClientKey, removeClientKey } from "./older-keys.ts";

const callMs = 30_000;

/** Gives this member's kernel a key of a type that it accepts, and stores it where Ceph's tools find it. Idempotent. */
export const createKernelKey: Handler<"createKernelKey"> = async ({ use }, { cluster, signal }) => {
  const paths = pathsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  // A Ceph with only one key type gives `client.admin` a key that every kernel accepts.
  if ((await ciphersOf(commandsOf(cluster), call)) === null) {
    return { entity: "client.admin", keyring: paths.adminKeyring, older: true, changed: false };
  }
  const entity = kernelEntity(use, cluster.handle);
  const older = kernelNeedsOlderKey();
  const key = await createClientKey(cluster, { entity, caps: kernelCapabilities[use], older }, call);
  const keyring = kernelKeyring(paths, use, cluster.handle);
  const changed = await writeIfChanged(keyring, renderKeyring([{ entity, key }]), 0o600);
  return { entity, keyring, older: cephKeyKind(key) === olderKind, changed };
};

/** Throws CLIENT_CONNECTED while the kernel uses the key. Idempotent. */
export const removeKernelKey: Handler<"removeKernelKey"> = async (request, { cluster, signal }) => {
  const entity = kernelEntity(request.use, cluster.handle);
  if (!request.disconnect_clients) checkUnused(await connectedClients(cluster, signal), entity, "removes");
  await rm(kernelKeyring(pathsOf(cluster), request.use, cluster.handle), { force: true });
  await removeClientKey(cluster, entity, { deadlineMs: callMs, signal });
  return { entity };
};
