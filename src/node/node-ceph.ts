import type { Logger } from "pino";
import { CephClient } from "../ceph/command/ceph-client.ts";
import type { PrestartedCeph } from "../ceph/command/prestarted-ceph.ts";
import { cephPaths, checkSocketPaths } from "../ceph/config/ceph-paths.ts";
import { diskOwners } from "../ceph/daemons/osd/osd-make.ts";
import { DeviceGuard } from "../ceph/disks/device-guard.ts";
import { type DeviceOwner, ownersElsewhere } from "../ceph/disks/device-owners.ts";
import { systemDeps } from "../ceph/disks/disks.ts";
import type { ProcessRunner } from "../ceph/runner/process-runner.ts";
import { CephNode } from "../control/ceph-node.ts";
import { purgedOsds } from "../control/purged-osds.ts";
import type { KindRegistry } from "../control/services/registry.ts";
import type { Handle } from "../ids/ids.ts";
import type { InterfaceFact } from "../mesh/membership/cidr.ts";
import { runProgram } from "../process/run-program.ts";
import type { LocalStore } from "../state/store/local-store.ts";
import { kernelMountKey } from "./kernel-mount-key.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { KnowsMembers } from "./member/member-roles.ts";
import { addressIn, reachableAddresses } from "./network/interface-facts.ts";
import type { DaemonSettings } from "./settings.ts";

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
    keys: () => node.commands,
    guard: new DeviceGuard({
      ...systemDeps,
      owners: () => diskOwners({ paths }),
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
