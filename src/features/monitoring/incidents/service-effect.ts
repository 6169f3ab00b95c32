import type { ServiceFacts } from "#features/cluster/services/redundancy.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { type Condition, hasCode, type MemberRef } from "#health/condition.ts";
import { say, type Text } from "#health/text.ts";
import type { IncidentFacts } from "./facts.ts";

/** The part of a `Situation` that concerns services. */
interface Observed extends IncidentFacts {
  readonly symptoms: readonly Condition[];
  readonly down: readonly MemberRef[];
}

export const notAnswering = "SERVICE_NOT_ANSWERING";

export const unusableVirtualIp = ["VIRTUAL_IP_OUTSIDE_NETWORK", "VIRTUAL_IP_TAKEN", "VIRTUAL_IP_UNREACHABLE"];

/** The members on which an instance of the service is not known to have failed. */
export function servingNodes(
  { down, exits, conditions }: Observed,
  { kind, nodes, isStarting }: ServiceFacts,
): MemberRef[] {
  if (isStarting) return [];
  return nodes.filter(
    ({ id }) =>
      !down.some((member) => member.id === id) &&
      !exits.some((exit) => exit.member.id === id && exit.kind === kind) &&
      !conditions.some(
        ({ code, subject }) => code === notAnswering && subject.member?.id === id && subject.service === kind,
      ),
  );
}

/** What one instance of a service is called in a sentence. */
export function serviceName({ kind, title }: ServiceFacts): Text {
  return holdsVirtualIp({ kind }) ? say`virtual IP service` : say`${title}`;
}

export function holdsVirtualIp({ kind }: Pick<ServiceFacts, "kind">): boolean {
  return kind === "ingress";
}

/** What users of a service notice while some of its instances are down. */
export function serviceEffect(situation: Observed, service: ServiceFacts): Text {
  const serving = servingNodes(situation, service);
  if (serving.length === 0) return say`${service.outage}`;
  const lost = service.nodes.filter((node) => !serving.includes(node));
  const offline = lost.length === 0 ? "" : ` is offline on ${listed(lost.map(({ name }) => name))}, but`;
  return say`The ${serviceName(service)}${offline} still runs on ${listed(serving.map(({ name }) => name))}.`;
}

/** What users of CephFS notice while a metadata server is down. */
export function fileSystemEffect({ symptoms }: Observed): Text[] {
  return hasCode(symptoms, "MDS_ALL_DOWN", "FS_DEGRADED", "FS_WITH_FAILED_MDS")
    ? [say`File systems wait until a metadata server has taken over.`]
    : [];
}

/** Whether some users cannot reach their data, even if the OSDs serve it. */
export function hasServiceOutage(situation: Observed): boolean {
  return (
    hasCode(situation.symptoms, "SMB_UNREACHABLE", "GATEWAY_UNREACHABLE", ...unusableVirtualIp) ||
    fileSystemEffect(situation).length > 0 ||
    situation.services.some((service) => servingNodes(situation, service).length === 0)
  );
}

/** The health checks that follow when a daemon of this kind is missing. Monitors and OSDs have rules of their own. */
export const checksOfDaemon: Readonly<Record<string, readonly string[]>> = {
  mgr: ["MGR_DOWN"],
  mds: [
    "MDS_ALL_DOWN",
    "MDS_INSUFFICIENT_STANDBY",
    "MDS_UP_LESS_THAN_MAX",
    "FS_DEGRADED",
    "FS_WITH_FAILED_MDS",
  ],
};

/** The health checks that follow when an OSD is down. */
export const checksOfOsd = [
  "OSD_DOWN",
  "OSD_HOST_DOWN",
  "OSD_RACK_DOWN",
  "OSD_ROOT_DOWN",
  "PG_DEGRADED",
  "PG_AVAILABILITY",
  "OBJECT_UNFOUND",
];
