import { counted } from "../../cli/render/words.ts";
import type { PoolCapacity } from "../capacity/contract.ts";
import type { Incident } from "../incidents/contract.ts";
import { sentence } from "../incidents/words.ts";
import type { StatusReport } from "../status/contract.ts";

export interface Verdict {
  readonly tone: "ok" | "warning" | "error";
  readonly sentence: string;
  readonly more: readonly string[];
  /** The sentence is the title of the first incident. */
  readonly incidents?: readonly Incident[];
}

/** A refusal for somebody who filled in a form: `body clients.0: …` names a field as the API does. */
export function refusalSentence(message: string): string {
  return sentence(message.replace(/^body (\w+)[.\d]*: /, "the field $1: "));
}

/** The cluster's health in one sentence: "healthy" only when neither Ceph nor the mesh knows of a fault. */
export function verdictOf(status: StatusReport): Verdict {
  const { cluster, health, self, members } = status;
  if (cluster === null || self.state !== "member") {
    return {
      tone: "warning",
      sentence: `${self.name} does not belong to a cluster yet.`,
      more: self.waitingFor === null ? [] : [self.waitingFor],
    };
  }
  const incidents = status.incidents ?? [];
  const [first] = incidents;
  if (first !== undefined) {
    return {
      tone: first.severity === "error" ? "error" : "warning",
      sentence: first.title,
      more: [],
      incidents,
    };
  }
  const doubt = doubtOf(status);
  if (doubt !== null) return { tone: "warning", sentence: sentence(doubt), more: [] };
  const parts = `${counted(members.length, "node")} and ${counted(health?.osds.up ?? 0, "disk")}`;
  return { tone: "ok", sentence: `The cluster is healthy: ${parts} are working.`, more: [] };
}

/** States that are too brief or too early to be an incident, but in which the cluster must not be called healthy. */
function doubtOf({ health, members }: StatusReport): string | null {
  const absent = members.find(({ presence }) => presence !== "alive");
  if (absent !== undefined) return `${absent.name} does not answer`;
  if (health === null) return "Ceph has not answered this node yet";
  if (health.osds.up < health.osds.total) return "some disks are offline";
  return health.status === "HEALTH_OK" ? null : `Ceph reports ${health.status}`;
}

const placeWords: Readonly<Record<string, string>> = { osd: "disk", host: "node" };

/** The rule by which a pool's copies are placed. What that survives comes from the placement model. */
export function spreadOf({
  size,
  erasure,
  failure_domain,
}: Pick<PoolCapacity, "size" | "erasure" | "failure_domain">): string {
  if (size === 1) return "One copy only: if a disk fails, data is lost.";
  const copies = `${size} ${erasure ? "chunks" : "copies"}`;
  return `${copies}, each on a different ${placeWords[failure_domain] ?? failure_domain}.`;
}
