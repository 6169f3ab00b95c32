import { majorityOf } from "#ceph/placement/roles.ts";
import type { ProcessRecord } from "#ceph/runner/processes.ts";
import type { GuardPlan, Successors } from "./disk-guard.ts";

/** The guard asks the hosts one after another, so each list is short. */
const maxSuccessors = 8;

/** Which hosts have which role. Every list includes this host if it has the role. */
export interface RoleHosts {
  readonly self: string;
  /** The addresses of the members by handle, with the online members first. */
  readonly addresses: ReadonlyMap<string, string>;
  readonly hosts: Readonly<Record<"voter" | "mon" | "mgr" | "mds" | "virtualIp", readonly string[]>>;
  readonly supervisors: Readonly<Record<"mon" | "mgr" | "mds" | "virtualIp", readonly ProcessRecord[]>>;
  readonly virtualIp: string | undefined;
}

/** Says for each role of this host which other hosts must be fit before the role is given up. */
export function guardPlan({ self, addresses, hosts, supervisors, virtualIp }: RoleHosts): GuardPlan {
  const oneOf = (handles: readonly string[]): Successors => ({
    addresses: [...addresses]
      .flatMap(([handle, address]) => (handle !== self && handles.includes(handle) ? address : []))
      .slice(0, maxSuccessors),
    needed: 1,
  });
  const quorumOf = (handles: readonly string[]): Successors => ({
    ...oneOf(handles),
    needed: majorityOf(handles.length),
  });
  // Only a quorum of monitors can make a standby active.
  const monitors = quorumOf(hosts.mon);
  return {
    roles: {
      microcephd: { supervisors: [], successors: [quorumOf(hosts.voter)] },
      mon: { supervisors: supervisors.mon, successors: [monitors] },
      mgr: { supervisors: supervisors.mgr, successors: [monitors, oneOf(hosts.mgr)] },
      mds: { supervisors: supervisors.mds, successors: [monitors, oneOf(hosts.mds)] },
      ...(virtualIp !== undefined &&
        hosts.virtualIp.includes(self) && {
          virtualIp: {
            address: virtualIp,
            supervisors: supervisors.virtualIp,
            successors: [oneOf(hosts.virtualIp)],
          },
        }),
    },
  };
}
