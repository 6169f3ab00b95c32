import type { Condition } from "../../../api/contract/health.ts";
import type { OlderKeyHealth } from "../../../ceph/command/key-health.ts";
import { olderClientChecks } from "../../../ceph/plan/key-mutes.ts";
import { type KeyedMember, olderClients } from "../../../ceph/plan/key-renewal.ts";
import { shortList } from "../../../ceph/plan/key-users.ts";
import { info, warning } from "../../monitoring/status/condition.ts";

const namedClients = 5;
const weakType = "the older, weaker type (CVE-2025-30156)";

/** Reports the older keys that the operator chose as a notice, and all other older keys as a warning. */
export function keyConditions(
  health: OlderKeyHealth,
  chosen: readonly string[],
  daemons: readonly Pick<KeyedMember, "entity">[],
): Condition[] {
  const clients = olderClients({ older: health.holders, daemons });
  const kept = clients.filter((entity) => chosen.includes(entity));
  const problem = describeProblem(health, clients, chosen);
  const notice = `These clients have keys of ${weakType} on purpose, because Linux before 7.0 and older Ceph versions support only that type: ${shortList(kept, namedClients)}. No action is needed.`;
  return [
    ...(problem === null ? [] : [warning("OLDER_KEYS", problem)]),
    ...(kept.length === 0 ? [] : [info("OLDER_KEYS_CHOSEN", notice)]),
  ];
}

function describeProblem(
  { holders, checks, mutes }: OlderKeyHealth,
  clients: readonly string[],
  chosen: readonly string[],
): string | null {
  // An operator's mute silences our warning too. Our own mutes can be out of date, so they do not.
  const active = checks
    .map(({ code }) => code)
    .filter((code) => !mutes.some((mute) => mute.code === code && !mute.isOurs));
  if (active.length === 0) return null;
  const own = holders.length - clients.length;
  if (own > 0) {
    return `${own} of the cluster's own keys ${own === 1 ? "has" : "have"} ${weakType}. Run: microceph cluster upgrade run`;
  }
  const unchosen = clients.filter((entity) => !chosen.includes(entity));
  if (unchosen.length > 0) {
    return `These clients have keys of ${weakType}: ${shortList(unchosen, namedClients)}. If a client's kernel is older than Linux 7.0, or its Ceph lacks the newer key type, keep its key with \`microceph client keep-older NAME\`. Otherwise replace its key with \`microceph client rekey NAME\`.`;
  }
  const others = active.filter((code) => !olderClientChecks.includes(code));
  if (others.length === 1 && others[0] === "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE") {
    return `Ceph still encrypts some authentication tickets with keys of ${weakType}. These keys expire by themselves within a few hours.`;
  }
  const isAcceptedForNobody =
    chosen.length === 0 && active.some((code) => !mutes.some((one) => one.code === code));
  return others.length > 0 || isAcceptedForNobody
    ? `Ceph still accepts or uses keys of ${weakType}. Run: microceph cluster upgrade run`
    : null;
}
