import { randomBytes } from "node:crypto";
import { type Ciphers, ciphersOf, keyHolders } from "../../ceph/command/ciphers.ts";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { type KeyFacts, nextKeyStep, olderClients, olderKind } from "../../ceph/plan/key-renewal.ts";
import { nobody, renewSetting } from "../../control/rekey.ts";
import { renewEntity } from "../../control/renew-key.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import { isPeerId } from "../../ids/ids.ts";
import type { CephWork } from "../../node/define-job.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import type { NodeContext } from "../../node/node-context.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import { replaceOwnKeys } from "../members/revocation.ts";
import { type PlacedKey, placedKeys } from "../services/placed-keys.ts";
import type { Rolling } from "./rolling-restart.ts";

const callMs = 30_000;
const ticketsMs = 60_000;
/** Ceph's check that tickets are sealed with a key of the older kind. */
const olderTickets = "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE";

interface Renewal {
  /** Who got another key. */
  readonly renewed: readonly string[];
  /** Clients outside the cluster that have an older one still. */
  readonly clients: readonly string[];
}

/**
 * Give everybody a key of the newer kind, one after the other, and in the end let the monitors take no others. Each step
 * follows from what Ceph says then: interrupted anywhere, the next run goes on.
 */
export async function renewKeys(
  tools: CephWork,
  rolling: Rolling,
  shutOut: boolean,
  warnings: string[],
): Promise<Renewal> {
  const { ceph, cluster, daemon } = tools;
  const call: CallOptions = { deadlineMs: callMs, signal: tools.signal };
  const renewed: string[] = [];
  const percent = 99;
  for (;;) {
    const { facts, holders } = await look(cluster, ceph, shutOut, call);
    const step = nextKeyStep(facts);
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
        const holder = holders.find(({ entity }) => entity === step.entity);
        if (holder === undefined) throw new MicrocephError("INTERNAL", `nobody has ${step.entity}`);
        await rolling.calm(percent, step.entity, holder.type === "osd" ? Number(holder.id) : null);
        await rolling.restart(percent, holder, { rekey: true }).catch((error: unknown) => {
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
        await rolling.calm(percent, "tickets are sealed anew", null);
        await ceph.run(["auth", "wipe-rotating-service-keys"], call);
        await ticketsRenewed(daemon, ceph, tools.signal);
        break;
      case "own": {
        await rolling.calm(percent, "client.admin and mon. get other keys", null);
        const desired = cluster.document.view().settings[renewSetting];
        const peer = isPeerId(desired) ? desired : nobody(randomBytes);
        await replaceOwnKeys(daemon, { setting: renewSetting, peer }, percent, tools);
        break;
      }
      case "stop":
        if (step.away.length > 0) {
          warnings.push(
            `${step.away.join(", ")}: no host with it answers, so it keeps its key of the older kind, and Ceph accepts such keys until this is run again`,
          );
        }
        if (renewed.length > 0) await rolling.calm(percent, "the end", null);
        return { renewed, clients: step.clients };
    }
  }
}

/** Ceph's monitors look at their own health every few seconds only. */
async function ticketsRenewed(daemon: NodeContext, ceph: CephCommands, signal: AbortSignal): Promise<void> {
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
  const call = { deadlineMs: callMs, signal };
  const { facts } = await look(cluster, commandsOf(cluster), false, call);
  const clients = olderClients(facts);
  return { ours: facts.older.length - clients.length, clients };
}

async function look(
  cluster: MemberContext,
  ceph: CephCommands,
  shutOut: boolean,
  call: CallOptions,
): Promise<{ readonly facts: KeyFacts; readonly holders: readonly PlacedKey[] }> {
  const ciphers: Ciphers | null = await ciphersOf(ceph, call);
  const [all, health] = await Promise.all([keyHolders(ceph, call), ceph.health(call)]);
  const holders = placedKeys(cluster);
  const older = all.flatMap(({ entity, kind }) => (kind === olderKind ? [entity] : []));
  const tickets = health.checks.some(({ code }) => code === olderTickets);
  return { facts: { ciphers, older, daemons: holders, olderTickets: tickets, shutOut }, holders };
}
