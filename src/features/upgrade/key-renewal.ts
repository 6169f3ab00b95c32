import { randomBytes } from "node:crypto";
import type { Shape } from "../../api/contract/shape.ts";
import { ciphersOf, keyHolders } from "../../ceph/command/ciphers.ts";
import type { CallOptions } from "../../ceph/command/commands.ts";
import { nextKeyStep, olderClients, olderKind } from "../../ceph/plan/key-renewal.ts";
import { nobody, renewSetting } from "../../control/rekey.ts";
import { renewEntity } from "../../control/renew-key.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import { isPeerId } from "../../ids/ids.ts";
import type { CephWork } from "../../node/define-job.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import { replaceOwnKeys } from "../members/revocation.ts";
import { placedKeys } from "../services/placed-keys.ts";
import type { UpgradeReply, upgradeRequest } from "./contract.ts";
import { rollingOf } from "./rolling-restart.ts";

const callMs = 30_000;
const ticketsMs = 60_000;
/** Ceph's check that tickets are sealed with a key of the older kind. */
const olderTickets = "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE";

/**
 * Give everybody a key of the newer kind, one after the other, and in the end let the monitors take no others. Each step
 * follows from what Ceph says then: interrupted anywhere, the next run goes on.
 */
export async function renewKeys(
  { force, shut_out: shutOut }: Shape<typeof upgradeRequest>,
  tools: CephWork,
  warnings: string[],
): Promise<Pick<UpgradeReply, "renewed" | "older_clients">> {
  const { ceph, cluster } = tools;
  const rolling = rollingOf(tools, force, warnings);
  const call: CallOptions = { deadlineMs: callMs, signal: tools.signal };
  const renewed: string[] = [];
  const percent = 99;
  for (;;) {
    const facts = await look(cluster, call);
    const step = nextKeyStep({ ...facts, shutOut });
    if (step.act !== "stop" && step.act !== "set" && step.act !== "tickets") {
      const entity = step.act === "own" ? "client.admin" : step.entity;
      if (renewed.includes(entity)) {
        throw new MicrocephError(
          "UPGRADE_BLOCKED",
          `${entity} got another key, and it is of the older kind again: install the newest MicroCeph on every member`,
        );
      }
      renewed.push(entity);
    }
    switch (step.act) {
      case "set":
        tools.report(percent, `${step.name} is ${step.value}`);
        await ceph.run(["mon", "set", step.name, step.value], call);
        break;
      case "daemon": {
        const holder = facts.daemons.find(({ entity }) => entity === step.entity);
        if (holder === undefined) throw new MicrocephError("INTERNAL", `nobody has ${step.entity}`);
        await rolling.restart(percent, holder, holder.entity).catch((error: unknown) => {
          if (!isMicrocephError(error, "NOT_FOUND")) throw error;
          throw new MicrocephError(
            "UPGRADE_BLOCKED",
            `${step.entity} cannot be given another key (an earlier MicroCeph does not know how): ${messageOf(error)}`,
            { cause: error },
          );
        });
        break;
      }
      case "entity":
        tools.report(percent, `${step.entity} gets another key`);
        await renewEntity(ceph, step.entity, call);
        break;
      case "tickets":
        await rolling.calm(percent, "tickets are sealed anew");
        await ceph.run(["auth", "wipe-rotating-service-keys"], call);
        await ticketsRenewed(tools);
        break;
      case "own": {
        await rolling.calm(percent, "client.admin and mon. get other keys");
        const desired = cluster.document.view().settings[renewSetting];
        const peer = isPeerId(desired) ? desired : nobody(randomBytes);
        await replaceOwnKeys({ setting: renewSetting, peer }, percent, tools);
        break;
      }
      case "stop":
        if (step.away.length > 0) {
          warnings.push(
            `${step.away.join(", ")}: no host with it answers, so it keeps its key of the older kind, and Ceph accepts such keys until this is run again`,
          );
        }
        if (renewed.length > 0) await rolling.calm(percent, "the end");
        return { renewed, older_clients: step.clients };
    }
  }
}

/** Ceph's monitors look at their own health every few seconds only. */
async function ticketsRenewed({ daemon, ceph, signal }: CephWork): Promise<void> {
  const end = performance.now() + ticketsMs;
  while (
    (await ceph.health({ deadlineMs: callMs, signal })).checks.some(({ code }) => code === olderTickets)
  ) {
    if (performance.now() > end) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        "Ceph's tickets are sealed with keys of the older kind still",
      );
    }
    await daemon.events.next(signal, 1_000);
  }
}

/** Who has a key of the older kind: how many of ours, and which clients outside the cluster. */
export async function olderKeys(
  cluster: MemberContext,
  signal: AbortSignal,
): Promise<{ readonly ours: number; readonly clients: string[] }> {
  const facts = await look(cluster, { deadlineMs: callMs, signal });
  const clients = olderClients(facts);
  return { ours: facts.older.length - clients.length, clients };
}

async function look(cluster: MemberContext, call: CallOptions) {
  const ceph = commandsOf(cluster);
  const ciphers = await ciphersOf(ceph, call);
  const [all, health] = await Promise.all([keyHolders(ceph, call), ceph.health(call)]);
  const older = all.flatMap(({ entity, kind }) => (kind === olderKind ? [entity] : []));
  const tickets = health.checks.some(({ code }) => code === olderTickets);
  return { ciphers, older, daemons: placedKeys(cluster), olderTickets: tickets };
}
