import type { Logger } from "pino";
import { tolerate } from "#ceph/command/arguments.ts";
import { CephClient } from "#ceph/command/ceph-client.ts";
import type { MountKey } from "#ceph/command/cephfs-mount.ts";
import type { PrestartedCeph } from "#ceph/command/prestarted-ceph.ts";
import { cephPaths, checkSocketPaths } from "#ceph/config/ceph-paths.ts";
import { kernelCapabilities, kernelEntity } from "#ceph/config/kernel-keyring.ts";
import { cephKeyKind } from "#ceph/config/keyring.ts";
import { diskOwners } from "#ceph/daemons/osd/osd-make.ts";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import { type DeviceOwner, ownersElsewhere } from "#ceph/disks/device-owners.ts";
import { systemDeps } from "#ceph/disks/disks.ts";
import type { Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import type { OsdDisks } from "#ceph/placement/snapshot.ts";
import { olderKind } from "#ceph/plan/key-renewal.ts";
import type { ProcessRunner } from "#ceph/runner/process-runner.ts";
import { CephNode } from "#control/ceph-node.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { authEntry, authKey } from "#control/renew-key.ts";
import type { KindRegistry } from "#control/services/registry.ts";
import type { Handle } from "#ids/ids.ts";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import { runProgram } from "#process/run-program.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { CallsMembers, KnowsMembers, RunsCephCommands } from "./member/member-roles.ts";
import { askMember, requestFor } from "./member-job.ts";
import { addressIn, reachableAddresses } from "./network/interface-facts.ts";
import { commandsOf } from "./runtime-of.ts";
import type { DaemonSettings } from "./settings.ts";

const callTimeoutMs = 60_000;

/** The key of `microceph client kernel-key cephfs` on this member. The first call creates it. */
async function kernelMountKey(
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

/** The timeout for reading the OSD map from the monitors, which is checked before a disk is erased. */
const osdMapTimeoutMs = 60_000;

interface CephNodeParts {
  readonly settings: DaemonSettings;
  readonly kinds: KindRegistry;
  readonly runner: ProcessRunner;
  readonly store: LocalStore;
  readonly ahead: PrestartedCeph;
  readonly interfaces: () => readonly InterfaceFact[];
  readonly log: Logger;
  readonly member: () => MemberContext;
  readonly osdDisks: () => OsdDisks;
  readonly zeroings: Zeroings;
}

/** Creates this node's part of Ceph. Throws PATH_TOO_LONG. */
export function makeCephNode(handle: Handle, parts: CephNodeParts): CephNode {
  const { settings, kinds, runner, store, ahead, interfaces, log, member } = parts;
  const paths = cephPaths(settings.stateDir);
  checkSocketPaths(paths, handle);
  const node: CephNode = new CephNode(handle, {
    paths,
    kinds,
    runner,
    log,
    run: runProgram,
    memory: store,
    extraConfig: settings.extraCephConfig,
    kernelMountKey: (signal) => kernelMountKey(member(), signal),
    osdDisks: parts.osdDisks,
    keys: () => node.commands,
    guard: new DeviceGuard({
      ...systemDeps,
      owners: () => diskOwners({ paths }),
      endZeroing: (mark) => parts.zeroings.release(mark),
      registered: async () => {
        const dump = await node.commands?.osdDump({ deadlineMs: osdMapTimeoutMs });
        return dump?.osds.filter(({ destroyed }) => !destroyed) ?? [];
      },
    }),
    commands: () => new CephClient({ paths }, { log, run: runProgram, ahead }),
    addressIn: (networks) => addressIn(reachableAddresses(interfaces()), networks),
    interfaceIn: (network) => {
      const links = interfaces().filter(({ loopback }) => !loopback);
      const best = addressIn(reachableAddresses(links), network);
      return links.find(({ address }) => address === best)?.name ?? null;
    },
    hasAddress: (address) => reachableAddresses(interfaces()).includes(address),
  });
  return node;
}

/** The OSDs that own, or may own, a disk of this node: its own OSDs, and those that other members have published. */
export async function diskOwnersOf(stateDir: string, member: KnowsMembers | null): Promise<DeviceOwner[]> {
  const here = await diskOwners({ paths: cephPaths(stateDir) });
  if (member === null) return here;
  const purged = purgedOsds(member.journal.entries());
  const recorded = Object.values(member.document.view().nodes)
    .flatMap(({ osds }) => osds.map(({ osd, uuid }) => ({ id: osd, uuid })))
    .filter(({ uuid }) => !purged.has(uuid));
  return [...here, ...ownersElsewhere(recorded, here)];
}
