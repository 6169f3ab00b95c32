import { counted } from "../../cli/render/words.ts";
import type { PoolCapacity } from "../capacity/contract.ts";
import { cephChecks, unexplainedChecks } from "../doctor/ceph-checks.ts";
import type { StatusReport } from "../status/contract.ts";

/** A node that was refused on purpose is no fault of the cluster. */
const denied = "DENIED_NODE";

export interface Verdict {
  readonly tone: "ok" | "warning" | "error";
  readonly sentence: string;
  /** What else is wrong, the gravest first. */
  readonly more: readonly string[];
}

/** Only a first word that is plainly English gets a capital: it may be a node's name. */
export function sentence(text: string): string {
  const begun = text.replace(
    /^(?:an?|another|the|this|there|no|some|too|you|it|if|at|writes) /,
    (word) => word.charAt(0).toUpperCase() + word.slice(1),
  );
  return /[.?!]$/.test(text) ? begun : `${begun}.`;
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
      sentence: `${self.name} is in no cluster yet.`,
      more: self.waitingFor === null ? [] : [self.waitingFor],
    };
  }
  const { errors, warnings } = faultsOf(status);
  const [first, ...more] = [...new Set([...errors, ...warnings])].map(sentence);
  if (first !== undefined) return { tone: errors.length > 0 ? "error" : "warning", sentence: first, more };
  const parts = `${counted(members.length, "node")} and ${counted(health?.osds.up ?? 0, "disk")}`;
  return { tone: "ok", sentence: `The cluster is healthy: ${parts} work.`, more: [] };
}

function faultsOf({
  health,
  members,
  lease,
  conditions,
}: StatusReport): Record<"errors" | "warnings", string[]> {
  const ours = (severity: string): string[] =>
    conditions.filter((one) => one.severity === severity && one.code !== denied).map(({ text }) => text);
  const cephs = (severity: string): string[] =>
    unexplainedChecks(health?.checks ?? [], conditions)
      .filter((one) => one.severity === severity)
      .map(({ code, summary }) => cephChecks[code]?.text ?? summary);
  const when = (holds: boolean, text: string): string[] => (holds ? [text] : []);
  const bare = (status: string): string[] =>
    when(
      health?.status === status && !health.checks.some(({ severity }) => severity === status),
      `Ceph says ${status}`,
    );
  return {
    errors: [
      ...cephs("HEALTH_ERR"),
      ...ours("error"),
      ...when(lease.quorum === "lost", "too few nodes are online for the cluster to make changes"),
      ...bare("HEALTH_ERR"),
    ],
    warnings: [
      ...members.filter(({ presence }) => presence !== "alive").map(({ name }) => `${name} does not answer`),
      ...when(health === null, "Ceph has not answered this node yet"),
      ...when(health?.osds.total === 0, "the cluster has no disks yet"),
      ...cephs("HEALTH_WARN"),
      ...when(health !== null && health.osds.up < health.osds.total, "some disks are offline"),
      ...ours("warning"),
      ...bare("HEALTH_WARN"),
    ],
  };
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
  return `${copies}, each on another ${placeWords[failure_domain] ?? failure_domain}.`;
}
