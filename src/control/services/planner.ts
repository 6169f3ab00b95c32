import { type GatewayPlan, planGateways } from "../../ceph/plan/gateways.ts";
import { minSizeFor } from "../../ceph/plan/pool-profile.ts";
import { twoHostTarget } from "../../ceph/plan/two-hosts.ts";
import { nfsParticulars } from "../../features/nfs/placement.ts";
import type { Handle } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { DecisionNumber, Entry } from "../../state/journal/types.ts";
import { liveOsds, poolDefault } from "../crush/crush-facts.ts";
import { defaultRuleName, isLayoutChanging } from "../crush/pool-layout.ts";
import { daemonBody, kinds } from "../decisions.ts";
import type { Planner, Proposal } from "../engine/controller.ts";
import type { PlannedMember, PlannerDeps } from "../engine/planner-deps.ts";
import { type PlacedDaemon, placedDaemons, settingsOf } from "./placed-daemons.ts";
import { ingressPorts, type PlacedService, type Spec, specFor, specOn } from "./placed-spec.ts";

const callMs = 20_000;
const lookMs = 5_000;
const layoutPollMs = 1_000;
/** How long a living host keeps its ingress without an address in that network. */
const addressMs = 60_000;

/** Fields of a spec that say where a service goes or whom it serves, and not how its daemon is set. */
const placing = ["targets", "count", "zone", "fronts"];

/** A service where it is wanted: facts from the members and the journal in, proposals out. */
export function servicePlanner(service: PlacedService, deps: PlannerDeps): Planner {
  const ingressHosts = watchIngressHosts(deps);
  return async (signal) => {
    const ceph = deps.ceph();
    if (ceph === null) return [];
    const spec = specFor(service, deps.services());
    const entries = deps.entries();
    const members = deps.members();
    // What a former member of this name had is gone.
    const isHost = (handle: Handle, since: DecisionNumber): boolean =>
      members.some((member) => member.handle === handle && member.admitted < since.revision);
    const placed = placedDaemons(entries).filter(
      ({ type, handle, number }) => type === service && isHost(handle, number),
    );
    if (spec === null && placed.length === 0) return [];
    const hosts = spec !== null && "vip" in spec ? ingressHosts(spec, members, placed) : members;
    const nfs = service === "nfs" ? await nfsParticulars({ ...deps, members, placed, isHost }) : null;
    const plan = planGateways({
      spec: spec && {
        ...{ settings: settingsOf(spec), targets: spec.targets, count: spec.count, zone: spec.zone },
        offFirst: nfs !== null,
      },
      hosts: hosts.map(({ peer, handle, zone, alive, leaving, servicesLost }) => ({
        ...{ peer, handle, zone, alive, leaving: leaving !== null },
        lost: servicesLost || nfs?.lost.has(handle) === true,
        refusals: refusalsOf(entries, service, handle),
        ...(spec === null ? {} : { settings: settingsOf(specOn(spec, peer)) }),
      })),
      placed,
    });
    const reasons = [...plan.reasons, ...(nfs?.reasons ?? [])];
    let { place } = plan;
    // Without an OSD a gateway would wait for its pools until it gives up.
    if ((service === "rgw" || service === "nfs") && place.length > 0) {
      const call = { deadlineMs: callMs, signal };
      // With fewer its pools take nothing, and it would wait for them.
      const size = await poolDefault(ceph, "osd_pool_default_size", call);
      const isTwoHosts =
        size === twoHostTarget.size && (await defaultRuleName(ceph, call)) === twoHostTarget.rule;
      const least = isTwoHosts ? twoHostTarget.minSize : minSizeFor(size);
      if (placed.length === 0 && (await isLayoutChanging(ceph, deps, call))) {
        reasons.push("gateways are not placed until the layout of their pools has been chosen");
        deps.later(layoutPollMs);
        place = [];
      } else if (liveOsds(await ceph.osdTree(call)).length < least) {
        reasons.push(
          `gateways are not placed until there ${least === 1 ? "is an OSD" : `are ${least} OSDs`}`,
        );
        deps.later(lookMs);
        place = [];
      }
    }
    if (spec !== null && "vip" in spec) place = oneRestarting(place, spec, entries);
    deps.explain(service, reasons);
    const lane = (handle: string): string => `${service}.${handle}`;
    return [
      ...place.flatMap(({ peer, handle, reason }): Proposal[] => {
        const own = nfs === null ? {} : nfs.placing(handle);
        if (spec === null || own === null) return [];
        const told = Object.entries(specOn(spec, peer)).filter(([key]) => !placing.includes(key));
        const body = { type: service, handle, ...Object.fromEntries(told), ...own } as Json;
        return [{ kind: kinds.daemon, body, agent: peer, reason, lane: lane(handle) }];
      }),
      ...plan.remove.map(({ handle, reason }): Proposal => {
        const body: Json = { type: service, handle, ...nfs?.removing(handle) };
        return { kind: kinds.daemonOut, body, agent: null, reason, lane: lane(handle) };
      }),
    ];
  };
}

/**
 * Only who is in the network of the common address can take it. A host whose cable is cut records that it has no address,
 * and the others read that once it is back: so one that has the ingress first counts as away.
 */
function watchIngressHosts(deps: PlannerDeps) {
  let outsideSince = new Map<Handle, number>();
  return (
    spec: Spec<"ingress">,
    members: readonly PlannedMember[],
    placed: readonly PlacedDaemon[],
  ): PlannedMember[] => {
    const before = outsideSince;
    outsideSince = new Map();
    return members.flatMap((member) => {
      const { handle, addresses, alive } = member;
      if (deps.addressIn(addresses, `${spec.vip}/${spec.prefix}`) !== null) return member;
      if (!placed.some((one) => one.handle === handle && one.settings === settingsOf(spec))) return [];
      if (!alive) return member;
      const since = before.get(handle) ?? deps.now();
      outsideSince.set(handle, since);
      if (deps.now() - since >= addressMs) return [];
      deps.later(lookMs);
      return { ...member, alive: false };
    });
  };
}

/**
 * A gateway that has a port of the common address restarts when its host gets the ingress: one after the other, where it
 * was refused last.
 */
function oneRestarting(
  place: GatewayPlan["place"],
  spec: Spec<"ingress">,
  entries: readonly Entry[],
): GatewayPlan["place"] {
  const ports = ingressPorts(spec);
  const daemons = placedDaemons(entries);
  const sharing = new Set(
    daemons.flatMap(({ type, handle, port, tlsPort }) =>
      type === "rgw" && [port, tlsPort].some((one) => one !== null && ports.includes(one)) ? handle : [],
    ),
  );
  const isUnderWay = daemons.some(
    ({ type, handle, open }) => type === "ingress" && open && sharing.has(handle),
  );
  const refusals = (handle: Handle): number => refusalsOf(entries, "ingress", handle);
  const [next] = place
    .filter(({ handle }) => sharing.has(handle))
    .sort((a, b) => refusals(a.handle) - refusals(b.handle));
  return place.filter((one) => !sharing.has(one.handle) || (one === next && !isUnderWay));
}

/** How often placing one there was given up since it last worked. */
function refusalsOf(entries: readonly Entry[], service: PlacedService, handle: string): number {
  let refusals = 0;
  for (const { kind, body, state } of entries) {
    if (kind !== kinds.daemon || state === "open") continue;
    const asked = daemonBody.parse(body);
    if (asked.type !== service || asked.handle !== handle) continue;
    refusals = state === "done" ? 0 : refusals + 1;
  }
  return refusals;
}
