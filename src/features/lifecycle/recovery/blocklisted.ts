import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer, query } from "#ceph/command/schemas.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import type { CephNode } from "#control/ceph-node.ts";
import { type OwnKey, ownServiceKeys } from "#control/own-keys.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";

const callTimeoutMs = 10_000;
/** Managers, metadata servers and mirror daemons usually recover from the blocklist by themselves within this time. */
const selfRecoveryMs = 45_000;
/** When a gateway's host compares a new entry with the sessions. A client that was cut off may reconnect late. */
const gatewayChecksMs: readonly number[] = [0, 15_000, selfRecoveryMs];

/** The keys look like `192.0.2.1:0/3398239`. The nonce tells the clients of one host apart. */
const blocklistSchema = z.object({ blocklist: z.record(z.string().max(100), z.string()).default({}) });
const sessionsSchema = z.array(
  z.object({
    entity_name: z.string().max(300).default(""),
    addrs: z.object({ addrvec: z.array(z.object({ addr: z.string().max(100), nonce: z.number() })) }),
  }),
);

type Service = OwnKey["type"];

/** An entry of the blocklist with an address of this host. */
interface Watched {
  readonly since: number;
  /** How often it was compared with the sessions. Each time starts one `ceph` process for each monitor. */
  checks: number;
}

export interface BlocklistDeps {
  readonly services: () => Promise<readonly Pick<OwnKey, "type" | "entity">[]>;
  /** Whether a daemon of this type never recovers from the blocklist by itself. */
  readonly needsRestart: (service: Service) => boolean;
  readonly hasAddress: (address: string) => boolean;
  readonly restart: (service: Service, signal: AbortSignal) => Promise<void>;
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number;
}

/**
 * Restarts the daemons of this node that Ceph has blocklisted. OSDs refuse a blocklisted client until it connects under
 * a new nonce, and gateways never do that. Monitors keep its session, which shows whose address is on the list.
 */
export class BlocklistWatch {
  readonly #deps: BlocklistDeps;
  #watched = new Map<string, Watched>();

  constructor(deps: BlocklistDeps) {
    this.#deps = deps;
  }

  /** @param monitors those in quorum. @returns whether no check is needed until Ceph's maps change */
  async check(ceph: CephCommands, monitors: readonly string[], signal: AbortSignal): Promise<boolean> {
    const { services, needsRestart, hasAddress, restart, now } = this.#deps;
    const call = { deadlineMs: callTimeoutMs, signal };
    const own = await services();
    if (own.length === 0) return true;
    const listed = await readBlocklist(ceph, call);
    // An entry with the nonce 0 bans the whole host. That is an operator's decision, and no restart ends it.
    const here = listed.filter(
      (entry) => !entry.endsWith("/0") && hasAddress(hostOf(entry.split("/")[0] ?? "")),
    );
    const firstSeen = (address: string): Watched => this.#watched.get(address) ?? { since: now(), checks: 0 };
    this.#watched = new Map(here.map((address) => [address, firstSeen(address)]));
    const schedule = own.some(({ type }) => needsRestart(type)) ? gatewayChecksMs : [selfRecoveryMs];
    const due = new Map(
      [...this.#watched].filter(([, { since, checks }]) => now() - since >= (schedule[checks] ?? Infinity)),
    );
    if (due.size > 0) {
      const sessions = await readSessions(ceph, monitors, call);
      const restarts: Promise<void>[] = [];
      for (const { type, entity } of own) {
        const blocked = (sessions.get(entity) ?? [])
          .flatMap((address) => due.get(address) ?? [])
          .filter(({ since }) => needsRestart(type) || now() - since >= selfRecoveryMs);
        for (const entry of blocked) entry.checks = Infinity;
        if (blocked.length > 0) restarts.push(restart(type, signal));
      }
      for (const entry of due.values()) entry.checks += 1;
      // A restart waits until its daemon serves, which must not delay the other daemons.
      await Promise.allSettled(restarts);
      await Promise.all(restarts);
    }
    return [...this.#watched.values()].every(({ checks }) => checks >= schedule.length);
  }
}

/** The output of `osd blocklist ls` is two JSON documents, so the list is read from the map. */
async function readBlocklist(ceph: CephCommands, call: CallOptions): Promise<string[]> {
  const { blocklist } = await query(ceph, ["osd", "dump"], blocklistSchema, call);
  return Object.keys(blocklist);
}

/** The addresses, with nonces, from which each entity has a session with one of these monitors. */
async function readSessions(
  ceph: CephCommands,
  monitors: readonly string[],
  call: CallOptions,
): Promise<Map<string, string[]>> {
  const addresses = new Map<string, string[]>();
  for (const monitor of monitors) {
    const answer = await ceph.run(["tell", `mon.${monitor}`, "sessions"], call);
    for (const { entity_name: entity, addrs } of parseAnswer("sessions", sessionsSchema, answer)) {
      const found = addrs.addrvec.map(({ addr, nonce }) => `${addr}/${nonce}`);
      addresses.getOrInsert(entity, []).push(...found);
    }
  }
  return addresses;
}

async function restartService(node: CephNode, service: Service, signal: AbortSignal): Promise<void> {
  node.deps.log.warn(
    { service },
    "Ceph has blocklisted a daemon of this node, so the daemon is being restarted",
  );
  await node.daemons.of(node.kinds.daemon(service)).restart({ report: () => undefined, signal });
}

export const restartBlocklisted: ReconcilerFactory = (member) => {
  const { cephNode, steadyNow } = member.deps;
  const watch = new BlocklistWatch({
    services: () => ownServiceKeys(cephNode),
    needsRestart: (service) =>
      cephNode.kinds.services.some(
        ({ type, cephx }) => type === service && cephx?.survivesBlocklist === false,
      ),
    hasAddress: cephNode.deps.hasAddress,
    restart: (service, signal) => restartService(cephNode, service, signal),
    now: steadyNow,
  });
  let checkedChanges: number | null = null;
  return [
    {
      triggers: [],
      failureMessage: "could not check whether Ceph has blocklisted a daemon of this node",
      level: "debug",
      run: async (signal) => {
        const { cephChanges, cephView } = member;
        if (cephNode.commands === null || !cephView.answers || cephChanges === checkedChanges) return;
        checkedChanges = (await watch.check(cephNode.commands, cephView.quorum, signal)) ? cephChanges : null;
      },
    },
  ];
};
