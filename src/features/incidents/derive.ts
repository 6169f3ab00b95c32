import type { MemberStatus } from "../mesh/contract.ts";
import type { CephHealth, Condition } from "../status/contract.ts";
import type { Incident } from "./contract.ts";

export interface IncidentFacts {
  readonly members: readonly MemberStatus[];
  readonly conditions: readonly Condition[];
  readonly checks: CephHealth["checks"];
}

const hostSymptoms = [
  "MEMBER_FAILED",
  "MONITORS_FEW",
  "MON_DOWN",
  "OSD_DOWN",
  "OSD_HOST_DOWN",
  "PG_DEGRADED",
];
const defaults = { evidence: [], data: null, services: [], automatic: null, local: false, absorbs: [] };

/** Groups symptoms by their root cause. A symptom that no rule explains becomes an incident of its own. */
export function deriveIncidents({ members, conditions, checks }: IncidentFacts): Incident[] {
  const symptoms = [
    ...conditions.filter(({ severity }) => severity !== "info"),
    ...checks.map(
      ({ code, severity, summary }): Condition => ({
        code,
        severity: severity === "HEALTH_ERR" ? "error" : "warning",
        text: summary,
      }),
    ),
  ];
  const hosts = members
    .filter(({ presence }) => presence === "failed")
    .map(
      ({ name, handle, maintenance = false }): Incident => ({
        ...defaults,
        id: `host:${handle}`,
        code: "HOST_DOWN",
        severity: "warning",
        title: `Host ${name} does not answer.`,
        data: { state: "unknown", text: "The state of your data is unknown." },
        action: { text: `Check the power and the network of ${name}.`, command: null },
        nodes: [name],
        planned: maintenance,
        symptoms: symptoms.map(({ code }) => code).filter((code) => hostSymptoms.includes(code)),
      }),
    );
  const rest = symptoms.filter(({ code }) => !hosts.some((host) => host.symptoms.includes(code)));
  const others = [...Map.groupBy(rest, ({ code }) => code)].map(
    ([code, group]): Incident => ({
      ...defaults,
      id: `symptom:${code}`,
      code,
      severity: group.some(({ severity }) => severity === "error") ? "error" : "warning",
      title: group.map(({ text }) => text).join("; "),
      action: { text: "Check the cluster.", command: "microceph doctor" },
      nodes: [],
      planned: false,
      symptoms: [code],
    }),
  );
  return [...hosts, ...others];
}
