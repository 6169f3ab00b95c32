import { quorumSize } from "#ceph/plan/quorum.ts";
import type { CountedSpec } from "#ceph/plan/service-daemons.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isMdsName } from "#ids/ceph-name.ts";
import type { PeerId } from "#ids/ids.ts";
import type { CountedWait, NamedDaemon } from "#node/services/counted-services.ts";

export const controlDaemons: readonly NamedDaemon[] = ["mon", "mgr", "mds"];

export interface ControlMember {
  readonly id: PeerId;
  readonly handle: string;
  readonly alive: boolean;
  /** Null: the policy says nothing, and what was configured for the member stays. */
  readonly control: boolean | null;
  readonly hasMonitor: boolean;
}

/**
 * The spec of one kind of daemon under a policy, and what can be waited for. The number of monitors follows from the
 * number of members, whatever the policy says. Throws PLACEMENT_REFUSED where no living member would keep the role.
 */
export function planControl(
  service: NamedDaemon,
  members: readonly ControlMember[],
  before: CountedSpec,
): { readonly spec: { targets: PeerId[]; off: PeerId[] }; readonly waits: CountedWait[] } {
  const off = members.filter(({ id, control }) => !(control ?? !before.off.includes(id)));
  const able = members.filter((one) => one.alive && !off.includes(one));
  if (able.length === 0) {
    throw new MicrocephError(
      "PLACEMENT_REFUSED",
      `keep-one invariant: at least one online member must run a ${service}, but this policy leaves none`,
    );
  }
  const monitorCount = quorumSize(members.length);
  const targets = members
    .filter(({ id, control }) => control ?? before.targets.includes(id))
    .filter(({ handle }) => service !== "mds" || isMdsName(handle))
    .sort((a, b) => Number(b.control) - Number(a.control) || Number(b.hasMonitor) - Number(a.hasMonitor))
    .slice(0, service === "mon" ? monitorCount : undefined);
  const spec = { targets: targets.map(({ id }) => id).sort(), off: off.map(({ id }) => id).sort() };
  const waits = [
    { service, peers: spec.targets, isWanted: true },
    { service, peers: spec.off, isWanted: false },
  ];
  if (service !== "mon") return { spec, waits };
  // A single monitor stays where it is; of several, one goes only where another member can have it.
  if (monitorCount === 1) return { spec, waits: [] };
  return { spec, waits: able.length < monitorCount ? waits.slice(0, 1) : waits };
}
