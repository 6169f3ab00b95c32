import { tolerate } from "#ceph/command/arguments.ts";
import { storeFsid } from "#ceph/daemons/mon/mon.ts";
import { monitorOn } from "#ceph/plan/named-monitors.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Call } from "#node/call.ts";
import type { Guards } from "#node/feature.ts";
import { namedMembers, osdHosts } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { commandsOf, daemonDepsOf } from "#node/runtime-of.ts";

/** A guard that holds until the take-over. `objection`: why the request is refused; false when it is not. */
function asGuest<Input>(objection: (input: Input, call: Call) => Promise<string | false> | string | false) {
  return async (input: Input, call: Call): Promise<void> => {
    if (!isGuest(call.daemon.cluster?.journal.entries() ?? [])) return;
    const why = await objection(input, call);
    if (why !== false)
      throw new MicrocephError(
        "CEPH_NOT_OURS",
        `MicroCeph Mesh has adopted this Ceph cluster, but does not fully control it until you run \`microceph cluster take-over\`: ${why}`,
      );
  };
}

const later = (what: string) => asGuest<unknown>(() => `${what} is not possible before the take-over`);

const ownOsd = asGuest<{ readonly osdid: number }>(async ({ osdid }, { cluster, signal }) => {
  const osd = (await commandsOf(cluster).osdDump({ signal })).osds.find(({ id }) => id === osdid);
  return (
    osd !== undefined &&
    !osdHosts(cluster).has(osd.uuid) &&
    `osd.${osdid} is still managed by the software that deployed it`
  );
});

/** Only the member can give back a manager or metadata server that has moved in: it has the daemon's directory. */
function movedIn({ journal, document }: KnowsMembers, peer: PeerId, handle: string): string | false {
  const placed = placedDaemons(journal.entries()).filter((one) => one.handle === handle);
  const moved = document
    .view()
    .nodes[peer]?.services.find(
      (type) => (type === "mgr" || type === "mds") && !placed.some((one) => one.type === type),
    );
  return (
    moved !== undefined && `first run \`microceph cluster move-in ${moved}.${handle} --back\` on ${handle}`
  );
}

/** A removal takes all that bears the member's name, whoever made it. */
const emptyMember = asGuest<{ readonly node: string; readonly revoke: boolean }>(
  async ({ node, revoke }, { cluster, signal }) => {
    if (revoke) return "replacing Ceph's keys is not possible before the take-over";
    const { id, handle, alive } = resolveNode(node, namedMembers(cluster));
    const ceph = commandsOf(cluster);
    const [{ monitors }, { osds }] = await Promise.all([ceph.monMap({ signal }), ceph.osdTree({ signal })]);
    const isUsed = monitors.some(({ name }) => name === handle) || osds.some(({ host }) => host === handle);
    if (isUsed) return `remove the monitor and the OSDs of ${handle} first`;
    return alive && movedIn(cluster, id, handle);
  },
);

/** Whether the cluster's daemon would take the name or address of one that it did not place. */
async function isTaken(type: string, node: string, { cluster, signal }: Call): Promise<boolean> {
  const { id, handle } = resolveNode(node, namedMembers(cluster));
  const entries = cluster.journal.entries();
  const ceph = commandsOf(cluster);
  if (type === "mon") {
    const ours: ReadonlySet<string> = decidedMonitors(entries);
    const { monitors } = await ceph.monMap({ signal });
    return (
      !ours.has(handle) && monitorOn({ handle, addresses: cluster.addressesOf(id) }, monitors) !== undefined
    );
  }
  if (placedDaemons(entries).some((one) => one.type === type && one.handle === handle)) return false;
  return (
    (await ceph.run(["auth", "get", `${type}.${handle}`], { signal }).catch(tolerate("ENOENT"))) !== undefined
  );
}

const noRestart = asGuest<{ readonly skip_restart: boolean }>(
  ({ skip_restart }) =>
    !skip_restart &&
    "MicroCeph Mesh cannot restart Ceph's daemons before the take-over; add --skip-restart to change the option without a restart",
);

/** Requests that count on every daemon being the cluster's own. */
export const guestGuards: Guards = {
  upgrade: later("an upgrade"),
  rotateKeys: later("replacing Ceph's keys"),
  setNetworkEncryption: later("a change of the network encryption"),
  changeNetworks: later("a change of networks"),
  rebuildMonitors: later("rebuilding the monitors"),
  setFailureDomain: later("a change of the failure domain"),
  setZone: later("a change of zones"),
  takeBack: later("taking a host back"),
  migrate: later("a migration"),
  maintenance: later("maintenance"),
  setPlacement: asGuest(
    ({ members }) =>
      Object.values(members ?? {}).some(({ control }) => control != null) &&
      "a placement policy cannot assign the role `control` before the take-over",
  ),
  changeConfig: noRestart,
  resetConfig: noRestart,
  removeDisk: ownOsd,
  replaceDisk: ownOsd,
  vacateDisk: ownOsd,
  wipeDisk: later("wiping a disk"),
  restartInTurn: later("restarting a service"),
  planRemoval: emptyMember,
  removeMember: emptyMember,
  enableCounted: asGuest(async ({ daemon: type, targets }, call) => {
    for (const node of targets.length === 0 ? [call.cluster.self] : targets) {
      if (await isTaken(type, node, call))
        return `Ceph already has a ${type} with the same name or address as the chosen member`;
    }
    return false;
  }),
  reset: asGuest(async (_, { cluster }) =>
    (await storeFsid(daemonDepsOf(cluster), cluster.handle)) !== undefined
      ? "a reset would delete the Ceph monitor on this node"
      : movedIn(cluster, cluster.self, cluster.handle),
  ),
};
