import type { PoolForecast } from "#ceph/placement/forecast.ts";
import { minDomains, twoHostRule } from "#ceph/plan/failure-domain.ts";
import { ruleShape } from "#ceph/plan/rule-names.ts";
import { awaitingZone } from "#ceph/plan/topology.ts";
import { waitingRequests } from "#health/ceph-checks.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mention, run, say, type Text, withCommand, worded } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { Survival } from "./contract.ts";
import type { SpaceView } from "./space.ts";
import { listed, poolList } from "./words.ts";

interface ZonedMember {
  readonly handle: string;
  readonly name: string;
  readonly zone?: string | null;
}

interface Misplaced {
  /** The host's CRUSH bucket. */
  readonly host: string;
  readonly name: string;
  /** The failure domain above hosts that a pool uses, if any does. */
  readonly domain: string | undefined;
  readonly members: readonly ZonedMember[];
}

const outsideRacks = defineCondition<Misplaced & { pools: readonly PoolForecast[] }>({
  code: "HOST_OUTSIDE_RACKS",
  severity: "error",
  causes: ["PG_AVAILABILITY", "PG_DEGRADED", ...waitingRequests],
  problem: ({ name, domain, pools }) =>
    say`${name} is in no ${`${domain}`}, so {Ceph|the cluster} cannot place all copies of ${poolList(pools)}, and some reads and writes can hang`,
  advice: placeAdvice,
});

const disksAwaitZone = defineCondition<Misplaced>({
  code: "HOST_NEEDS_ZONE",
  severity: "warning",
  problem: ({ name, domain }) =>
    say`the disks of ${name} store no data, because the {host|node} is not in a ${domain ?? "zone"} yet`,
  advice: placeAdvice,
});

const zoneMissing = defineCondition<Pick<Misplaced, "name" | "members">>({
  code: "HOST_NEEDS_ZONE",
  severity: "warning",
  problem: ({ name }) =>
    say`${name} has no zone, so copies are spread over {hosts|nodes} instead of zones, and the failure of one zone can stop the cluster`,
  advice: zoneAdvice,
});

const rackNotSurvived = defineCondition<{
  racks: number;
  reasons: readonly string[];
  exposed: readonly PoolForecast[];
}>({
  code: "RACK_NOT_SURVIVED",
  severity: "warning",
  problem: ({ racks, reasons }) =>
    say`the cluster has disks in ${racks} zones, but the failure of a single zone can stop it${worded(say`: ${reasons.join("; ")}`, say``)}`,
  advice: ({ exposed, racks }) => rackAdvice(exposed, racks),
});

/** The hosts that a rule can draw although they are outside all of its racks, by the name of their CRUSH bucket. */
export function strayHostsOf({ forecast }: SpaceView): string[] {
  return [...new Set(forecast.pools.flatMap(({ strayHosts }) => strayHosts))];
}

/** Reports the hosts that are not in a rack although replicas are spread over racks. */
export function hostPlaceFindings(view: SpaceView, members: readonly ZonedMember[]): Condition[] {
  const { pools, osds } = view.forecast;
  const domain = pools.find(({ failureDomain }) => !["osd", "host"].includes(failureDomain))?.failureDomain;
  const misplaced = (host: string): Misplaced => ({ host, name: view.nameOf(host), domain, members });
  const stray = strayHostsOf(view).map((host) =>
    outsideRacks.raise({
      ...misplaced(host),
      pools: pools.filter(({ strayHosts }) => strayHosts.includes(host)),
    }),
  );
  const waiting = osds.filter(({ id }) => view.tree.above(id, "root") === awaitingZone.root);
  const unused = [...new Set(waiting.flatMap(({ host }) => host ?? []))]
    .map(misplaced)
    .map(disksAwaitZone.raise);
  return [...stray, ...unused];
}

function placeAdvice({ host, name, domain, members }: Misplaced): Text {
  const member = members.find(({ handle }) => handle === host);
  if (member === undefined || (domain !== undefined && domain !== "rack")) {
    const calls = [`osd crush move ${shellWord(host)} ${domain ?? "root"}=NAME`];
    return say`move the {host|node} with Ceph's own command: ${mention("ceph", { calls })}`;
  }
  if (member.zone != null) {
    return say`the {host|node} moves to its zone within a minute unless the data movement needs your consent; to give that consent, ${run("setZone", { name, zone: member.zone })}`;
  }
  return domain === undefined
    ? say`to use the disks without a zone, ${run("unsetZone", { name })}`
    : zoneAdvice({ name, members });
}

function zoneAdvice({ name, members }: Pick<Misplaced, "name" | "members">): Text {
  const zones = [...new Set(members.flatMap(({ zone }) => zone ?? []))].sort();
  const existing = zones.length === 0 ? "" : ` such as ${listed(zones, "or")}`;
  return say`to give the {host|node} its zone, replace ZONE with a name${existing} and ${run("setZone", { name })}`;
}

/** Reports the hosts without a zone that keep copies from being spread over racks, although enough zones have disks. */
export function missingZoneFindings({ forecast }: SpaceView, members: readonly ZonedMember[]): Condition[] {
  const unzoned = new Set<string | null>();
  for (const { rule, size, failureDomain, shares } of forecast.pools) {
    if (ruleShape(rule) === null || failureDomain !== "host") continue;
    const osds = forecast.osds.filter(({ id }) => shares.has(id));
    if (new Set(osds.flatMap(({ rack }) => rack ?? [])).size < Math.max(minDomains, size)) continue;
    for (const { host, rack } of osds) if (rack === null) unzoned.add(host);
  }
  return members
    .filter(({ handle }) => unzoned.has(handle))
    .map(({ name }) => zoneMissing.raise({ name, members }));
}

/** The owner of three zones expects that one may fail, unless the owner has chosen a narrower failure domain. */
export function rackExposureFindings(survives: Survival, view: SpaceView): Condition[] {
  const racks = new Set(view.forecast.osds.flatMap(({ rack }) => rack ?? [])).size;
  if (survives.racks !== 0 || survives.hosts === 0 || racks < 3) return [];
  const exposed = view.clientPools().filter(({ tolerates }) => tolerates.racks < 1);
  return [rackNotSurvived.raise({ racks, reasons: survives.reasons, exposed })];
}

function rackAdvice(exposed: readonly PoolForecast[], racks: number): Text {
  if (exposed.length === 0) {
    return say`add a {member|node} to a zone that has few, or remove the pins that keep these {daemons|services} in one zone; ${mention("explain", { subject: "mon" })} shows why the monitors are on their {hosts|nodes}`;
  }
  if (exposed.some(({ rule }) => rule === twoHostRule)) {
    return say`to keep three copies in different zones instead of four copies on any {hosts|nodes}, ${run("convertPools", { yes: true })}`;
  }
  const canWiden = ({ rule, size, failureDomain }: PoolForecast): boolean =>
    ruleShape(rule) !== null && failureDomain !== "rack" && size <= racks;
  return exposed.some(canWiden)
    ? say`to spread the copies over the zones, ${run("widenFailureDomain", { yes: true })}`
    : say`check ${poolList(exposed)}${withCommand("listPools")}; a pool survives the loss of a zone if each of its copies or shards has a zone of its own`;
}
