import { listed } from "../../storage/capacity/words.ts";
import type { ServiceFacts } from "./facts.ts";
import type { Situation } from "./situation.ts";
import { hasCode } from "./symptoms.ts";

export const notAnswering = "SERVICE_NOT_ANSWERING";

/** The members on which an instance of the service is not known to have failed. */
export function servingNodes(
  { down, exits, conditions }: Situation,
  { kind, nodes, isStarting }: ServiceFacts,
): string[] {
  if (isStarting) return [];
  return nodes.filter(
    (node) =>
      !down.some(({ name }) => name === node) &&
      !exits.some((exit) => exit.node === node && exit.kind === kind) &&
      !conditions.some(
        ({ code, subject }) => code === notAnswering && subject?.node === node && subject.service === kind,
      ),
  );
}

/** What users of a service notice while some of its instances are down. */
export function serviceEffect(situation: Situation, service: ServiceFacts): string {
  const serving = servingNodes(situation, service);
  if (serving.length === 0) return service.outage;
  const lost = service.nodes.filter((node) => !serving.includes(node));
  return `The ${service.title} is offline on ${listed(lost)}, but still runs on ${listed(serving)}.`;
}

/** What users of CephFS notice while a metadata server is down. */
export function fileSystemEffect({ symptoms }: Situation): string[] {
  return hasCode(symptoms, "MDS_ALL_DOWN", "FS_DEGRADED", "FS_WITH_FAILED_MDS")
    ? ["File systems wait until a metadata server has taken over."]
    : [];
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

/** The health checks that follow when requests or heartbeats wait for an OSD. */
export const slowRequests = ["SLOW_OPS", "MDS_SLOW_METADATA_IO", "MDS_SLOW_REQUEST", "MDS_TRIM"];
export const slowPings = ["OSD_SLOW_PING_TIME_FRONT", "OSD_SLOW_PING_TIME_BACK"];
