import { tolerate } from "../ceph/command/arguments.ts";
import type { MountKey } from "../ceph/command/cephfs-mount.ts";
import { kernelCapabilities, kernelEntity } from "../ceph/config/kernel-keyring.ts";
import { cephKeyKind } from "../ceph/config/keyring.ts";
import { olderKind } from "../ceph/plan/key-renewal.ts";
import { authEntry, authKey } from "../control/renew-key.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { CallsMembers, RunsCephCommands } from "./member/member-roles.ts";
import { askMember, requestFor } from "./member-job.ts";
import { commandsOf } from "./runtime-of.ts";

const callTimeoutMs = 60_000;

/** The key of `microceph client kernel-key cephfs` on this member. The first call creates it. */
export async function kernelMountKey(
  cluster: CallsMembers & RunsCephCommands & Pick<MemberContext, "handle">,
  signal: AbortSignal,
): Promise<MountKey> {
  const ceph = commandsOf(cluster);
  const entity = kernelEntity("cephfs", cluster.handle);
  const call = { deadlineMs: callTimeoutMs, signal };
  const user = entity.slice("client.".length);
  const existing = await authEntry(ceph, entity, call).catch(tolerate("ENOENT"));
  if (existing?.caps.mds === kernelCapabilities.cephfs.mds && cephKeyKind(existing.key) === olderKind) {
    return { user, key: existing.key };
  }
  const request = requestFor("createKernelKey", { use: "cephfs" });
  await askMember(cluster, cluster.self, request, call);
  return { user, key: await authKey(ceph, entity, call) };
}
