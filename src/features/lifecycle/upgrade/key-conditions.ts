import type { OlderKeyHealth } from "#ceph/command/key-health.ts";
import { olderClientChecks } from "#ceph/plan/key-mutes.ts";
import { type KeyedMember, olderClients } from "#ceph/plan/key-renewal.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say, withCommand } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";

const namedClients = 5;
const weakType = "the older, weaker type (CVE-2025-30156)";

const olderKeys = { code: "OLDER_KEYS", severity: "warning" } as const;
const upgrade = say`To replace them, ${run("upgrade")}`;

const ownKeys = defineCondition<number>({
  ...olderKeys,
  problem: (count) => say`${count} of the cluster's own keys ${count === 1 ? "has" : "have"} ${weakType}`,
  advice: upgrade,
});

const clientKeys = defineCondition<readonly string[]>({
  ...olderKeys,
  problem: (clients) => say`These clients have keys of ${weakType}: ${shortList(clients, namedClients)}`,
  advice: say`If a client's kernel is older than Linux 7.0, or its Ceph lacks the newer key type, keep its key${withCommand("keepOlderKey")}. Otherwise replace its key${withCommand("rekeyClient")}.`,
});

const ticketKeys = defineCondition({
  ...olderKeys,
  problem: say`Ceph still encrypts some authentication tickets with keys of ${weakType}`,
  advice: say`These keys expire by themselves within a few hours.`,
});

const acceptedKeys = defineCondition({
  ...olderKeys,
  problem: say`Ceph still accepts or uses keys of ${weakType}`,
  advice: upgrade,
});

const chosenKeys = defineCondition<readonly string[]>({
  code: "OLDER_KEYS_CHOSEN",
  severity: "info",
  problem: (clients) =>
    say`These clients have keys of ${weakType} on purpose, because Linux before 7.0 and older Ceph versions support only that type: ${shortList(clients, namedClients)}`,
  advice: say`No action is needed.`,
});

export const chosenCipher: Condition = defineCondition({
  code: "OLDER_KEYS_CHOSEN",
  severity: "info",
  problem: say`All keys have ${weakType} on purpose, because the cluster was created with --default-cipher aes`,
  advice: say`Updates keep that type. To change to the newer type, which clients with Linux before 7.0 cannot use, ${run("rotateKeys")}`,
}).raise();

/** Reports the older keys that the operator chose as a notice, and all other older keys as a warning. */
export function keyConditions(
  health: OlderKeyHealth,
  chosen: readonly string[],
  daemons: readonly Pick<KeyedMember, "entity">[],
): Condition[] {
  const clients = olderClients({ older: health.holders, daemons });
  const kept = clients.filter((entity) => chosen.includes(entity));
  return [...unwantedKeys(health, clients, chosen), ...(kept.length === 0 ? [] : [chosenKeys.raise(kept)])];
}

function unwantedKeys(
  { holders, checks, mutes }: OlderKeyHealth,
  clients: readonly string[],
  chosen: readonly string[],
): Condition[] {
  // An operator's mute silences our warning too. Our own mutes can be out of date, so they do not.
  const active = checks
    .map(({ code }) => code)
    .filter((code) => !mutes.some((mute) => mute.code === code && !mute.isOurs));
  if (active.length === 0) return [];
  const own = holders.length - clients.length;
  if (own > 0) return [ownKeys.raise(own)];
  const unchosen = clients.filter((entity) => !chosen.includes(entity));
  if (unchosen.length > 0) return [clientKeys.raise(unchosen)];
  const others = active.filter((code) => !olderClientChecks.includes(code));
  if (others.length === 1 && others[0] === "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE") {
    return [ticketKeys.raise()];
  }
  const isAcceptedForNobody =
    chosen.length === 0 && active.some((code) => !mutes.some((one) => one.code === code));
  return others.length > 0 || isAcceptedForNobody ? [acceptedKeys.raise()] : [];
}
