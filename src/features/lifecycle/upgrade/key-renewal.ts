import { randomBytes } from "node:crypto";
import type { Shape } from "#api/contract/shape.ts";
import { ciphersOf, olderKeyHolders, setCiphers } from "#ceph/command/ciphers.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import {
  isBootstrapKey,
  type KeyFacts,
  type KeyStep,
  nextKeyStep,
  olderClients,
} from "#ceph/plan/key-renewal.ts";
import { placeholderPeerId, renewSetting } from "#control/monitors/rekey.ts";
import { renewEntity } from "#control/renew-key.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import {
  type ConnectedClients,
  connectedClients,
  describeUse,
} from "#features/cluster/config/connected-clients.ts";
import { chosenOlderKeys } from "#features/cluster/config/older-keys.ts";
import { rollingOf } from "#features/cluster/restarts/rolling-restart.ts";
import { replaceOwnKeys } from "#features/lifecycle/members/revocation.ts";
import { mayRun, say } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import { isPeerId } from "#ids/ids.ts";
import type { CephWork } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type {
  CallsMembers,
  KnowsMembers,
  KnowsServices,
  RunsCephCommands,
} from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { placedKeys } from "#node/services/placed-keys.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { pollUntil } from "#process/wait-until.ts";
import type { UpgradeReply, upgradeRequest } from "./contract.ts";

const callMs = 30_000;
const ticketsMs = 60_000;
/** Ceph raises this check while tickets are encrypted with a key of the older type. */
const olderTickets = "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE";
/** The restarts of an upgrade report their progress below this percentage, and the keys above it. */
export const keysFromPercent = 50;

/**
 * Replaces older keys one at a time, and finally turns the older type off. A key that a connected client needs is kept
 * unless the request allows disconnecting it. Each step follows from Ceph's state, so an interrupted run can be repeated.
 * Several steps change the monmap, which starts an election, so unanswered commands are retried.
 */
export async function renewKeys(
  request: Shape<typeof upgradeRequest>,
  tools: CephWork,
  warnings: string[],
): Promise<Pick<UpgradeReply, "renewed" | "older_clients">> {
  const { ceph, cluster, signal } = tools;
  const rolling = rollingOf(tools, request.force, warnings);
  const call: CallOptions = { deadlineMs: callMs, signal };
  const renewed: string[] = [];
  for (;;) {
    const facts = await untilAnswered(() => readKeyFacts(cluster, call), call);
    const remaining = facts.older.length - (request.shut_out ? 0 : olderClients(facts).length);
    const percent =
      keysFromPercent +
      Math.floor(((99 - keysFromPercent) * renewed.length) / (renewed.length + remaining + 1));
    const { step, notes } = await nextSafeStep(facts, request, tools, async (before) => {
      await rolling.calm(percent, before);
    });
    warnings.push(...notes);
    if (step.act !== "stop" && step.act !== "set" && step.act !== "tickets") {
      const entity = step.act === "own" ? "client.admin" : step.entity;
      if (renewed.includes(entity)) {
        throw new MicrocephError(
          "UPGRADE_BLOCKED",
          `The key of ${entity} was replaced, but the new key has the older type (aes) again. Install the newest MicroCeph on every member.`,
        );
      }
      renewed.push(entity);
    }
    switch (step.act) {
      case "set":
        tools.report(percent, `setting ${step.name} to ${step.value}`);
        await setCiphers(ceph, step.name, step.value, call);
        break;
      case "daemon": {
        const holder = facts.daemons.find(({ entity }) => entity === step.entity);
        if (holder === undefined) throw new MicrocephError("INTERNAL", `No member runs ${step.entity}.`);
        await rolling.restart(percent, holder, holder.entity);
        break;
      }
      case "entity":
        tools.report(percent, `replacing the key of ${step.entity}`);
        await renewEntity(ceph, step.entity, call);
        break;
      case "tickets":
        tools.report(percent, "replacing the keys that encrypt Ceph's authentication tickets");
        await replaceTicketKeys(tools);
        break;
      case "own": {
        const desired = cluster.document.view().settings[renewSetting];
        const peer = isPeerId(desired) ? desired : placeholderPeerId(randomBytes);
        await replaceOwnKeys({ setting: renewSetting, peer }, percent, tools);
        break;
      }
      case "stop":
        if (step.away.length > 0) {
          warnings.push(
            `The keys of ${step.away.join(", ")} were not replaced, because their hosts are unreachable. Ceph accepts keys of the older type (aes) until you run this command again with all members online.`,
          );
        }
        if (renewed.length > 0) await rolling.calm(99, "finishing");
        return { renewed, older_clients: step.clients };
    }
  }
}

type CephKeyFacts = Omit<KeyFacts, "shutOut" | "kept" | "keepTickets">;

/** Chooses the next step, and lists the connected clients first if that step could disconnect one. */
async function nextSafeStep(
  facts: CephKeyFacts,
  { shut_out: shutOut, disconnect_clients: mayDisconnect }: Shape<typeof upgradeRequest>,
  { cluster, signal }: CephWork,
  calm: (before: string) => Promise<void>,
): Promise<{ readonly step: KeyStep; readonly notes: readonly string[] }> {
  const chosen = chosenOlderKeys(cluster);
  const first = nextKeyStep({ ...facts, shutOut, kept: chosen, keepTickets: false });
  const isHarmless =
    first.act === "entity" ? isBootstrapKey(first.entity) : !["own", "tickets"].includes(first.act);
  if (isHarmless) return { step: first, notes: [] };
  // The wait comes first, so that clients have reconnected after the restarts and the list is fresh.
  if (first.act === "own") await calm("replacing the keys of client.admin and of the monitors");
  if (first.act === "tickets") await calm("replacing the keys that encrypt Ceph's authentication tickets");
  const clients = await connectedClients(cluster, signal);
  if (mayDisconnect) {
    const entity = first.act === "entity" ? first.entity : "client.admin";
    const use = first.act === "tickets" ? null : describeUse(clients, entity);
    return {
      step: first,
      notes:
        use === null ? [] : [`${use} The key of ${entity} was replaced, so these clients need the new key.`],
    };
  }
  const candidates = ["client.admin", ...(shutOut ? olderClients(facts) : [])];
  const inUse = candidates.filter(
    (entity) =>
      facts.older.includes(entity) && !chosen.includes(entity) && describeUse(clients, entity) !== null,
  );
  const ticketHolders = clients.users.flatMap(({ entity, client }) =>
    facts.daemons.some((daemon) => daemon.entity === entity) ? [] : [client],
  );
  const keepTickets = ticketHolders.length > 0 || clients.problems.length > 0;
  const step = nextKeyStep({ ...facts, shutOut, kept: [...chosen, ...inUse], keepTickets });
  if (step.act !== "stop") return { step, notes: [] };
  if (first.act !== "tickets")
    return { step, notes: inUse.flatMap((entity) => keptKeyWarning(clients, entity)) };
  const who = ticketHolders.length > 0 ? shortList(ticketHolders, 10) : "a client";
  const note = `The keys that encrypt Ceph's authentication tickets were not replaced, because that could make ${who} hang. These keys expire by themselves. Wait a few hours, then run \`microceph cluster upgrade run\` again.`;
  return { step, notes: [note] };
}

function keptKeyWarning(clients: ConnectedClients, entity: string): string[] {
  const use = describeUse(clients, entity);
  if (use === null) return [];
  const remedy =
    entity === "client.admin"
      ? "Give each client its own key (`microceph connect linux NAME`, or `microceph client kernel-key rbd` on a member) and upgrade again"
      : `Keep the key with \`microceph client keep-older ${entity}\``;
  return [
    `${use} The upgrade therefore does not replace this key, which has the older type (aes). ${remedy}, or add --disconnect-clients.`,
  ];
}

/**
 * Replaces the keys that encrypt tickets, and waits until Ceph's health check confirms it. Each execution invalidates
 * the tickets of all daemons, so an unanswered command is repeated only if that confirmation stays away.
 */
async function replaceTicketKeys({ ceph, signal }: CephWork): Promise<void> {
  const call: CallOptions = { deadlineMs: callMs, signal };
  const check = async (): Promise<true | undefined> => {
    const { checks } = await untilAnswered(() => ceph.health(call), call);
    return checks.some(({ code }) => code === olderTickets) ? undefined : true;
  };
  const readOutcome = async (): Promise<true | undefined> =>
    (await check()) ?? pollUntil(check, { deadlineMs: ticketsMs, intervalMs: 1_000, signal });
  const replace = (): Promise<true | undefined> =>
    ceph.run(["auth", "wipe-rotating-service-keys"], call).then(readOutcome);
  if (!(await untilAnswered(replace, { signal, readOutcome }))) {
    throw new MicrocephError(
      "DEADLINE_EXCEEDED",
      "Ceph still encrypts authentication tickets with keys of the older type (aes)",
      { hint: say`${mayRun("upgrade")} again` },
    );
  }
}

/** For the upgrade plan: the number of the cluster's own older keys, the clients with one, and what holds them back. */
export async function olderKeys(
  cluster: KnowsMembers & CallsMembers & Pick<MemberContext, "addressesOf" | "cephView" | "deps">,
  signal: AbortSignal,
): Promise<{ readonly ours: number; readonly clients: string[]; readonly warnings: string[] }> {
  const facts = await readKeyFacts(cluster, { deadlineMs: callMs, signal });
  const clients = olderClients(facts);
  const warnings = facts.older.includes("client.admin")
    ? keptKeyWarning(await connectedClients(cluster, signal), "client.admin")
    : [];
  return { ours: facts.older.length - clients.length, clients, warnings };
}

async function readKeyFacts(cluster: KnowsMembers & KnowsServices & RunsCephCommands, call: CallOptions) {
  const ceph = commandsOf(cluster);
  const ciphers = await ciphersOf(ceph, call);
  const [older, health] = await Promise.all([olderKeyHolders(ceph, call), ceph.health(call)]);
  const tickets = health.checks.some(({ code }) => code === olderTickets);
  return { ciphers, older, daemons: placedKeys(cluster), olderTickets: tickets };
}
