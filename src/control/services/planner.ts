import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { planGateways } from "#ceph/plan/gateways.ts";
import { minSizeFor } from "#ceph/plan/pool-profile.ts";
import { twoHostTarget } from "#ceph/plan/two-hosts.ts";
import { derived } from "#ids/derived.ts";
import type { Handle } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import type { DecisionNumber, Entry } from "#state/journal/types.ts";
import { liveOsds, poolDefault } from "../crush/crush-facts.ts";
import { defaultRuleName, isLayoutChanging } from "../crush/pool-layout.ts";
import { kinds } from "../decisions.ts";
import type { Planner, Proposal } from "../engine/controller.ts";
import type { PlannedMember, PlannerDeps } from "../engine/planner-deps.ts";
import { isFollowing } from "./follow-virtual-ip.ts";
import { assignSettings, desiredFingerprint } from "./own-settings.ts";
import { deployedDaemons, isInDoubt, lastDaemonDecisions } from "./placed-daemons.ts";
import { desiredSpec, type ServiceKind } from "./service-kind.ts";

const callTimeoutMs = 20_000;
const pollIntervalMs = 5_000;
const layoutPollMs = 1_000;
/** How long an online host keeps its daemon while it has no address in the network that the service requires. */
const addressGraceMs = 60_000;

/**
 * Proposes the deployments and removals that bring one service to its desired state. `movesSettings` says whether the
 * cluster's format lets a daemon take its own settings along.
 */
export function servicePlanner(
  kind: ServiceKind,
  deps: PlannerDeps,
  movesSettings = (): boolean => true,
): Planner {
  const { type } = kind;
  const hostsIn = watchNetwork(deps);
  return async (signal) => {
    const ceph = deps.ceph();
    if (ceph === null) return [];
    const spec = desiredSpec(kind, deps.services());
    const entries = deps.entries();
    const members = deps.members();
    const isHost = (handle: Handle, since: DecisionNumber): boolean =>
      members.some((member) => member.handle === handle && member.admitted < since.revision);
    const deployed = deployedDaemons(kind, entries).filter(({ handle, number }) => isHost(handle, number));
    if (spec === null && deployed.length === 0) return [];
    if (spec === null && deps.services()[type] != null) {
      deps.explain(type, [
        "the leader cannot read the service's settings, so it leaves the daemons unchanged",
      ]);
      return [];
    }

    const placed = deployed.map(({ handle, open, config }) => ({
      handle,
      open,
      settings: kind.fingerprint(config),
    }));
    const inDoubt = new Set(deployed.flatMap((daemon) => (isInDoubt(daemon, entries) ? daemon.handle : [])));
    const bodies = new Map(deployed.map(({ handle, body }) => [handle, body]));
    const isUpToDate = ({ peer, handle }: PlannedMember): boolean =>
      spec !== null &&
      placed.some(
        (one) =>
          one.handle === handle && one.settings === desiredFingerprint(kind, spec, peer, bodies.get(handle)),
      );
    const network = spec === null ? undefined : kind.requiredNetwork?.(spec);
    const hosts = network === undefined ? members : hostsIn(network, members, isUpToDate);
    const refusals = (handle: Handle): number => refusalsOf(entries, type, handle);
    const virtualIp = deps.kinds.virtualIp(deps.services());
    const rules =
      (await kind.placement?.({ ...deps, spec, members, deployed, entries, virtualIp, isHost, refusals })) ??
      {};
    const plan = planGateways({
      spec: spec && {
        settings: desiredFingerprint(kind, spec, null),
        targets: spec.targets,
        count: spec.count,
        zone: spec.zone,
        offFirst: rules.removeFirst === true,
      },
      hosts: hosts.map(
        ({
          peer,
          handle,
          zone,
          alive,
          leaving,
          servicesLost,
          memoryShortfall = 0,
          maintained = false,
          isHandingOver = false,
        }) => ({
          peer,
          handle,
          zone,
          alive,
          leaving: leaving !== null || inDoubt.has(handle) || rules.excluded?.has(handle) === true,
          lost: servicesLost || rules.lost?.has(handle) === true,
          refusals: refusals(handle),
          memoryShortfall,
          maintained,
          isHandingOver: isHandingOver && virtualIp?.services.includes(type) === true,
          ...(spec === null ? {} : { settings: desiredFingerprint(kind, spec, peer, bodies.get(handle)) }),
        }),
      ),
      placed,
    });

    const candidates = plan.place.map(({ handle }) => handle);
    const selected = rules.select?.(candidates) ?? candidates;
    const daemons = members.map(({ peer, handle }) => ({ peer, handle, body: bodies.get(handle) }));
    const desired = daemons.filter(({ handle }) => plan.desired.includes(handle));
    const departing = daemons.filter((one) => one.body !== undefined && !desired.includes(one));
    const owners =
      spec !== null && movesSettings()
        ? assignSettings(kind, spec, desired, rules.removeFirst ? null : departing)
        : null;
    const deployments = plan.place.flatMap(({ peer, handle, reason }): Proposal[] => {
      if (spec === null || !selected.includes(handle)) return [];
      const fields = rules.deploymentFields === undefined ? {} : rules.deploymentFields(handle);
      if (fields === null) return [];
      const owner = owners?.get(peer) ?? peer;
      const config = fieldsOf(kind.configFor(spec, peer, owner) as Json);
      const body = { type, handle, ...config, ...(owner !== peer && { settingsOf: owner }), ...fields };
      return [
        {
          kind: kinds.daemon,
          body,
          agent: peer,
          reason: `run the ${kind.title} on ${handle}, because ${reason}`,
          lane: `${type}.${handle}`,
        },
      ];
    });
    // The clients of a gateway that is moving with the virtual IP are waiting, and its pool exists already.
    const isMoving = (): boolean =>
      isFollowing(deps.kinds, type, deps.services()) &&
      lastDaemonDecisions(entries).some(({ body, removes }) => removes && body.type === type);
    const obstacle =
      kind.poolApplication !== undefined && deployments.length > 0
        ? await storageObstacle(ceph, deps, deployed.length === 0 && !isMoving(), {
            deadlineMs: callTimeoutMs,
            signal,
            urgent: isMoving() || (members.some(({ alive }) => !alive) && rules.removeFirst === true),
          })
        : null;
    const reasons = [...plan.reasons, ...(rules.reasons ?? []), ...(obstacle === null ? [] : [obstacle])];
    deps.explain(type, network === undefined ? reasons : withNetwork(reasons, network, members, deps));
    const removals = plan.remove.map(({ handle, reason }): Proposal => {
      const body = { type, handle, ...rules.removalFields?.(handle) };
      return {
        kind: kinds.daemonOut,
        body,
        agent: null,
        reason: `remove the ${kind.title} from ${handle}, because ${reason}`,
        lane: `${type}.${handle}`,
      };
    });
    return obstacle === null ? [...deployments, ...removals] : removals;
  };
}

/**
 * Why new pools would not accept writes yet; null if they would. A gateway must not be placed before then, because it
 * would time out while it waits for its pools.
 */
async function storageObstacle(
  ceph: CephCommands,
  deps: PlannerDeps,
  isFirstDaemon: boolean,
  call: CallOptions,
): Promise<string | null> {
  const size = await poolDefault(ceph, "osd_pool_default_size", call);
  const isTwoHosts =
    size === twoHostTarget.size && (await defaultRuleName(ceph, call)) === twoHostTarget.rule;
  const minSize = isTwoHosts ? twoHostTarget.minSize : minSizeFor(size);
  if (isFirstDaemon && (await isLayoutChanging(ceph, deps, call))) {
    deps.later(layoutPollMs);
    return "the gateways are waiting for the cluster to choose the number and placement of replicas for the gateway pools";
  }
  if (liveOsds(await ceph.osdTree(call)).length >= minSize) return null;
  deps.later(pollIntervalMs);
  return `gateways are not placed until there ${minSize === 1 ? "is an OSD" : `are ${minSize} OSDs`}`;
}

/** Names the online members outside a required network. The plan counts them as offline, which would mislead. */
function withNetwork(
  reasons: string[],
  network: string,
  members: readonly PlannedMember[],
  deps: Pick<PlannerDeps, "addressIn">,
): string[] {
  const online = members.filter(({ alive }) => alive);
  const outside = online.filter(({ addresses }) => deps.addressIn(addresses, network) === null);
  if (outside.length === online.length)
    return [`no online member has an address in the network of ${network}`];
  return [
    ...reasons,
    ...outside.map(
      ({ handle }) => `${handle} is not eligible, because it has no address in the network of ${network}`,
    ),
  ];
}

type HostFilter = (
  network: string,
  members: readonly PlannedMember[],
  hasDaemon: (member: PlannedMember) => boolean,
) => PlannedMember[];

/**
 * Returns a filter that selects the members that have an IP address in a given network.
 *
 * A member that runs the daemon is not dropped as soon as it lacks such an address. It counts as offline for
 * `addressGraceMs` first. This covers a cable that was unplugged: the host records in its facts that it has no address,
 * but the other members receive those facts only when the cable is back and the facts are already outdated.
 */
function watchNetwork(deps: Pick<PlannerDeps, "addressIn" | "now" | "later">): HostFilter {
  let outsideSince = new Map<Handle, number>();
  return (network, members, hasDaemon) => {
    const before = outsideSince;
    outsideSince = new Map();
    return members.flatMap((member) => {
      if (deps.addressIn(member.addresses, network) !== null) return member;
      if (!hasDaemon(member)) return [];
      if (!member.alive) return member;
      const since = before.get(member.handle) ?? deps.now();
      outsideSince.set(member.handle, since);
      if (deps.now() - since >= addressGraceMs) return [];
      deps.later(pollIntervalMs);
      return { ...member, alive: false };
    });
  };
}

function refusalsOf(entries: readonly Entry[], type: string, handle: Handle): number {
  return derived(entries, refusalsByDaemon).get(`${type}.${handle}`) ?? 0;
}

function refusalsByDaemon(entries: readonly Entry[]): ReadonlyMap<string, number> {
  const refusals = new Map<string, number>();
  for (const { kind, state, body } of entries) {
    if (kind !== kinds.daemon || state === "open") continue;
    const { type, handle } = fieldsOf(body);
    const daemon = `${type}.${handle}`;
    refusals.set(daemon, state === "done" ? 0 : (refusals.get(daemon) ?? 0) + 1);
  }
  return refusals;
}
