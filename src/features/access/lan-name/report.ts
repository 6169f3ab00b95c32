import { CertificateExpiry } from "#features/access/s3/certificate-expiry.ts";
import { CertificateRenewal } from "#features/access/s3/certificate-renewal.ts";
import { type LanName, lanNameOf } from "#features/cluster/host-names/spec.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import { readFrom } from "#node/member-job.ts";
import { Announcer } from "./announcer.ts";
import { type NameReport, type ResponderState, responderState } from "./contract.ts";

/** A read must answer within two seconds. */
const askTimeoutMs = 1_500;

/** The name counts as announced only if the announcing member confirms that. */
export async function nameReport({
  cluster,
  daemon,
  signal,
}: Pick<Call, "cluster" | "daemon" | "signal">): Promise<NameReport> {
  const name = lanNameOf(cluster);
  const plan = name.enabled ? daemon.resident(Announcer).plan(cluster) : null;
  const responder =
    plan &&
    (await readFrom(cluster, plan.announcer.id, "lanNameResponder", { deadlineMs: askTimeoutMs, signal })
      .then((reply) => responderState.parse(reply))
      .catch(() => null));
  const state = plan !== null && responder === null ? "unknown" : stateOf(name, responder);
  const host = `${(state === "announced" && responder?.claimed) || name.label}.local`;
  const domains = name.domain === null ? [] : [name.domain, `*.${name.domain}`];
  const uncovered = daemon
    .resident(CertificateExpiry)
    .uncovered([...(name.enabled ? [host] : []), ...domains]);

  const warnings = [...conflictConditions(name).map(({ text }) => text), ...(plan?.warnings ?? [])];
  if (responder?.windows_error)
    warnings.push(`the cluster does not appear under Network in Windows: ${responder.windows_error}`);
  if (uncovered.length > 0) {
    warnings.push(
      `the certificate of an S3 gateway does not cover ${uncovered.join(", ")}; ${daemon.resident(CertificateRenewal).adviceFor(uncovered)}`,
    );
  }
  return {
    state,
    name: host,
    requested: `${name.requested}.local`,
    domain: name.domain,
    address: plan?.address ?? null,
    virtual_ip: plan?.isVirtualIp ?? false,
    announcer: plan?.announcer.name ?? null,
    services: (plan?.services ?? []).map(({ type, suffix = null, address, port }) => ({
      type,
      suffix,
      address,
      port,
    })),
    windows: responder?.windows ?? false,
    warnings,
  };
}

function stateOf(name: LanName, responder: ResponderState | null): NameReport["state"] {
  if (!name.enabled) return "off";
  return responder?.requested === name.requested && responder.claimed !== null ? "announced" : "pending";
}

const nameConflict = defineCondition<LanName>({
  code: "NAME_CONFLICT",
  // Two clusters with the default name are normal, so only the loss of a name that the operator chose is a warning.
  severity: ({ name }) => (name === null ? "info" : "warning"),
  problem: ({ requested, label }) =>
    say`another device on the network had the name ${requested}.local, so the cluster is now ${label}.local`,
  advice: say`to choose a name, ${run("setLanName")}`,
});

export function conflictConditions(name: LanName): Condition[] {
  return name.enabled && name.label !== name.requested ? [nameConflict.raise(name)] : [];
}
