import { cephChecks, conditionRemedies } from "../../doctor/ceph-checks.ts";
import { notAnswering, slowPings, slowRequests } from "../service-effect.ts";
import type { Cause, Situation } from "../situation.ts";
import type { Symptom } from "../symptoms.ts";
import { actionOf, problemAndRemedy, sentence } from "../words.ts";

const waiting = [...slowRequests, notAnswering];
const exposure = ["FAILURE_NOT_SURVIVED", "RACK_NOT_SURVIVED"];

/** The symptoms that each symptom causes. They join its incident unless a rule has found another cause for them. */
export const consequences: Readonly<Record<string, readonly string[]>> = {
  OSD_FULL: ["OSD_BACKFILLFULL", "OSD_NEARFULL", "POOL_FULL", "PG_RECOVERY_FULL", ...waiting],
  OSD_BACKFILLFULL: ["OSD_NEARFULL", "POOL_BACKFILLFULL", "PG_BACKFILL_FULL"],
  OSD_NEARFULL: ["POOL_NEARFULL", "PG_BACKFILL_FULL", "FULL_SOON", "NO_SPACE_TO_RECOVER"],
  PG_BACKFILL_FULL: ["PG_DEGRADED"],
  PG_RECOVERY_FULL: ["PG_DEGRADED"],
  POOL_FULL: ["POOL_NEAR_FULL"],
  OSDMAP_FLAGS: [notAnswering],
  FULL_RATIO_RAISED: ["OSD_OUT_OF_ORDER_FULL"],
  HOST_OUTSIDE_RACKS: ["PG_AVAILABILITY", "PG_DEGRADED", ...waiting],
  NO_ANSWER: [notAnswering, "CLUSTER_STARTING"],
  LINK_BROKEN: ["MON_NETSPLIT", "PG_AVAILABILITY", ...slowPings, ...waiting],
  BLUESTORE_SLOW_OP_ALERT: slowRequests,
  BLOCK_DEVICE_STALLED_READ_ALERT: slowRequests,
  OSD_SLOW_PING_TIME_FRONT: ["OSD_SLOW_PING_TIME_BACK"],
  OBJECT_UNFOUND: ["PG_DAMAGED", "PG_DEGRADED", ...waiting],
  PG_DAMAGED: ["OSD_SCRUB_ERRORS"],
  PG_AVAILABILITY: waiting,
  PG_DEGRADED: ["PG_NOT_SCRUBBED", "PG_NOT_DEEP_SCRUBBED", ...exposure],
  PG_NOT_DEEP_SCRUBBED: ["PG_NOT_SCRUBBED"],
  OSD_DOWN: ["OSD_HOST_DOWN", ...exposure],
  MONITORS_FEW: ["MON_DOWN"],
  MDS_DAMAGE: ["MDS_ALL_DOWN", "FS_DEGRADED"],
  MDS_ALL_DOWN: ["FS_DEGRADED", "FS_WITH_FAILED_MDS", "MDS_UP_LESS_THAN_MAX", "MDS_INSUFFICIENT_STANDBY"],
  POOL_NO_REDUNDANCY: exposure,
  POOLS_NEED_BOTH_HOSTS: exposure,
  COPIES_SHARE_HOST: exposure,
};

/** The stages of one problem share an ID, so that the incident worsens instead of being replaced. */
const sharedIds: Readonly<Record<string, string>> = {
  FULL_SOON: "space",
  OSD_NEARFULL: "space",
  OSD_BACKFILLFULL: "space",
  OSD_FULL: "space",
};

/** Conditions that a node reports only about itself. */
const localCodes = new Set([
  "DOCUMENT_DIFFERS",
  "DUPLICATE_BLOCKED",
  "DUPLICATE_RUNNING",
  "EVENT_LOOP_SLOW",
  "INTERFACE_UNUSABLE",
  "NODE_BLOCKED",
  "PAGE_CERTIFICATE_EXPIRES",
  "PAGE_NOT_SERVED",
  "SETTING_IGNORED",
  "VOTER_SILENT",
  "VOTER_STOPPED",
]);

const concernsData =
  /^(?:OSD_(?:FULL|DOWN|SCRUB)|PG_(?:AVAIL|DEGRADED|DAMAGED)|OBJECT_UNFOUND|LINK_BROKEN|MGR_DOWN|MDS_DAMAGE)/;
const mostEvidence = 5;

/** The incident for all symptoms with one code that no rule explains. Our conditions have better texts than Ceph's. */
export function unexplained(situation: Situation, code: string, explains: readonly Symptom[]): Cause {
  const self = situation.mesh.self.name;
  const local = localCodes.has(code);
  const named = (text: string): string => (local ? text.replaceAll("this node", self) : text);
  const { problems, remedy } = describe(situation, code, explains);
  const [title = code, ...evidence] = problems.map((problem) => sentence(named(problem)));
  const omitted = explains.some(({ isCephs }) => isCephs) ? 0 : evidence.length - mostEvidence;
  return {
    id: sharedIds[code] ?? (local ? `symptom:${code}:${self}` : `symptom:${code}`),
    code,
    title,
    evidence: [
      ...evidence.slice(0, mostEvidence),
      ...(omitted > 0 ? [`\`microceph status --format json\` lists ${omitted} more.`] : []),
    ],
    data: concernsData.test(code) ? situation.data() : null,
    action: actionOf(named(remedy)),
    nodes: local ? [self] : [...new Set(explains.flatMap(({ subject }) => subject?.node ?? []))],
    local,
    explains,
  };
}

function describe(
  { findings, details }: Situation,
  code: string,
  symptoms: readonly Symptom[],
): { problems: string[]; remedy: string } {
  const found = findings.filter((finding) => finding.code === code);
  if (found[0]?.remedy) return { problems: found.map(({ text }) => text), remedy: found[0].remedy };
  const ours = symptoms.filter(({ isCephs }) => !isCephs).map(({ text }) => problemAndRemedy(text));
  if (ours.length > 0) {
    const remedy =
      ours[0]?.remedy ??
      conditionRemedies[code] ??
      "to check the cluster for the cause, run: microceph doctor";
    return { problems: ours.map(({ problem }) => problem), remedy };
  }
  const known = cephChecks[code];
  const lines = new Set([...symptoms.map(({ text }) => text), ...(details[code] ?? [])]);
  return {
    problems: [
      ...(known === undefined ? [] : [known.text]),
      ...[...lines].map((line) => `Ceph reports: ${line.trim()}`),
    ],
    remedy:
      known?.remedy ??
      `look up ${code} in the health checks of Ceph's manual; \`ceph health detail\` shows all details`,
  };
}
