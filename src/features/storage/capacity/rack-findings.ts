import type { PoolForecast } from "../../../ceph/placement/forecast.ts";
import { minDomains, twoHostRule } from "../../../ceph/plan/failure-domain.ts";
import { ruleShape } from "../../../ceph/plan/rule-names.ts";
import { awaitingZone } from "../../../ceph/plan/topology.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import type { Finding } from "../../monitoring/doctor/contract.ts";
import type { Survival } from "./contract.ts";
import type { SpaceView } from "./space.ts";
import { listed, poolList } from "./words.ts";

interface ZonedMember {
  readonly handle: string;
  readonly name: string;
  readonly zone?: string | null;
}

/** The hosts that a rule can draw although they are outside all of its racks, by the name of their CRUSH bucket. */
export function strayHostsOf({ forecast }: SpaceView): string[] {
  return [...new Set(forecast.pools.flatMap(({ strayHosts }) => strayHosts))];
}

/** Reports the hosts that are not in a rack although replicas are spread over racks. */
export function hostPlaceFindings(view: SpaceView, members: readonly ZonedMember[]): Finding[] {
  const { pools, osds } = view.forecast;
  const domain = pools.find(({ failureDomain }) => !["osd", "host"].includes(failureDomain))?.failureDomain;
  const remedyFor = (host: string): string => {
    const member = members.find(({ handle }) => handle === host);
    if (member === undefined || (domain !== undefined && domain !== "rack")) {
      return `move the host with Ceph's own command: \`ceph osd crush move ${host} ${domain ?? "root"}=NAME\``;
    }
    const name = shellWord(member.name);
    if (member.zone != null) {
      return `the host moves to its zone within a minute unless the data movement needs your consent; to give that consent, run: microceph cluster zone set ${name} ${member.zone} --yes`;
    }
    return domain === undefined
      ? `to use the disks without a zone, run: microceph cluster zone reset ${name} --yes`
      : zoneRemedy(member, members);
  };
  const stray = strayHostsOf(view).map((host): Finding => {
    const affected = poolList(pools.filter(({ strayHosts }) => strayHosts.includes(host)));
    const text = `${view.nameOf(host)} is in no ${domain}, so Ceph cannot place all copies of ${affected}, and some reads and writes can hang`;
    return { code: "HOST_OUTSIDE_RACKS", severity: "error", text, remedy: remedyFor(host) };
  });
  const waiting = osds.filter(({ id }) => view.tree.above(id, "root") === awaitingZone.root);
  const unused = [...new Set(waiting.flatMap(({ host }) => host ?? []))].map((host): Finding => {
    const text = `the disks of ${view.nameOf(host)} store no data, because the host is not in a ${domain ?? "zone"} yet`;
    return { code: "HOST_NEEDS_ZONE", severity: "warning", text, remedy: remedyFor(host) };
  });
  return [...stray, ...unused];
}

function zoneRemedy({ name }: ZonedMember, members: readonly ZonedMember[]): string {
  const zones = [...new Set(members.flatMap(({ zone }) => zone ?? []))].sort();
  const existing = zones.length === 0 ? "" : ` such as ${listed(zones, "or")}`;
  return `to give the host its zone, replace ZONE with a name${existing} and run: microceph cluster zone set ${shellWord(name)} ZONE --yes`;
}

/** Reports the hosts without a zone that keep copies from being spread over racks, although enough zones have disks. */
export function missingZoneFindings({ forecast }: SpaceView, members: readonly ZonedMember[]): Finding[] {
  const unzoned = new Set<string | null>();
  for (const { rule, size, failureDomain, shares } of forecast.pools) {
    if (ruleShape(rule) === null || failureDomain !== "host") continue;
    const osds = forecast.osds.filter(({ id }) => shares.has(id));
    if (new Set(osds.flatMap(({ rack }) => rack ?? [])).size < Math.max(minDomains, size)) continue;
    for (const { host, rack } of osds) if (rack === null) unzoned.add(host);
  }
  return members
    .filter(({ handle }) => unzoned.has(handle))
    .map((member) => ({
      code: "HOST_NEEDS_ZONE",
      severity: "warning",
      text: `${member.name} has no zone, so copies are spread over hosts instead of zones, and the failure of one zone can stop the cluster`,
      remedy: zoneRemedy(member, members),
    }));
}

/** The owner of three zones expects that one may fail, unless the owner has chosen a narrower failure domain. */
export function rackExposureFindings(survives: Survival, view: SpaceView): Finding[] {
  const racks = new Set(view.forecast.osds.flatMap(({ rack }) => rack ?? [])).size;
  if (survives.racks !== 0 || survives.hosts === 0 || racks < 3) return [];
  const exposed = view.clientPools().filter(({ tolerates }) => tolerates.racks < 1);
  return [
    {
      code: "RACK_NOT_SURVIVED",
      severity: "warning",
      text: `the cluster has disks in ${racks} zones, but the failure of a single zone can stop it: ${survives.reasons.join("; ")}`,
      remedy: rackRemedy(exposed, racks),
    },
  ];
}

function rackRemedy(exposed: readonly PoolForecast[], racks: number): string {
  if (exposed.length === 0) {
    return "add a member to a zone that has few, or remove the pins that keep these daemons in one zone; `microceph explain mon` shows why the monitors are on their hosts";
  }
  if (exposed.some(({ rule }) => rule === twoHostRule)) {
    return "to keep three copies in different zones instead of four copies on any hosts, run: microceph pool convert --yes";
  }
  const canWiden = ({ rule, size, failureDomain }: PoolForecast): boolean =>
    ruleShape(rule) !== null && failureDomain !== "rack" && size <= racks;
  return exposed.some(canWiden)
    ? "to spread the copies over the zones, run: microceph cluster failure-domain set auto --yes"
    : `check ${poolList(exposed)} with \`microceph pool list\`; a pool survives the loss of a zone if each of its copies or shards has a zone of its own`;
}
