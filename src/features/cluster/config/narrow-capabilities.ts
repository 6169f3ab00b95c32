import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { authEntry } from "#control/renew-key.ts";
import type { Capabilities, Cephx } from "#control/services/daemon-kind.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";

const callMs = 30_000;
/** The local store lists, for each of this node's Ceph users, the services whose capability has been dealt with. */
const storePrefix = "ceph/narrowed/";
const settledServices = z.array(z.string()).catch([]);

/**
 * Replaces what an earlier version granted in these services with what the daemon needs. A capability with any other
 * text is the operator's, and is kept.
 */
export function narrowedCapabilities(
  present: Capabilities,
  { capabilities, formerCapabilities = {} }: Pick<Cephx, "capabilities" | "formerCapabilities">,
  services: readonly string[],
): Capabilities {
  return Object.fromEntries(
    Object.entries(present).flatMap(([service, granted]) => {
      if (!services.includes(service) || granted !== formerCapabilities[service]) return [[service, granted]];
      const needed = capabilities[service];
      return needed === undefined ? [] : [[service, needed]];
    }),
  );
}

/**
 * Narrows the keys that an earlier version created for this node's daemons. Each capability is examined only once, so
 * an operator can widen it again. A running daemon gets the narrower rights when it next renews its tickets.
 */
export const narrowCapabilities: ReconcilerFactory = (member) => {
  const { cephNode, store, log } = member.deps;

  async function narrow(entity: string, cephx: Cephx, ceph: CephCommands, call: CallOptions): Promise<void> {
    const settled = settledServices.parse(store.get(storePrefix + entity));
    const open = Object.keys(cephx.formerCapabilities ?? {}).filter((service) => !settled.includes(service));
    if (open.length === 0) return;
    const read = async (): Promise<Capabilities | undefined> =>
      (await authEntry(ceph, entity, call).catch(tolerate("ENOENT")))?.caps;
    const first = await read();
    if (first === undefined) return;
    const changesOsd = narrowedCapabilities(first, cephx, open).osd !== first.osd;
    const tagging = changesOsd ? cephx.tagPools?.(cephNode.deps, ceph, call) : undefined;
    const obstacle = (await tagging?.then(() => null, messageOf)) ?? null;
    const services = open.filter((service) => obstacle === null || service !== "osd");
    // Tagging can take seconds, in which the operator may have changed the key.
    const present = changesOsd ? await read() : first;
    if (present === undefined) return;
    const narrowed = narrowedCapabilities(present, cephx, services);
    if (Object.keys(present).some((service) => narrowed[service] !== present[service])) {
      await ceph.run(["auth", "caps", entity, ...Object.entries(narrowed).flat()], call);
      log.info({ entity, capabilities: narrowed }, "removed permissions that a daemon's key does not need");
    }
    store.put(storePrefix + entity, [...settled, ...services]);
    if (obstacle === null) return;
    log.warn(
      { entity, obstacle },
      "cannot restrict a daemon's key to the daemon's own pools yet, because those pools have no application tag",
    );
  }

  const run = async (signal: AbortSignal): Promise<void> => {
    const ceph = cephNode.commands;
    if (ceph === null || !member.cephView.answers || isGuest(member.journal.entries())) return;
    const users = new Map<string, Cephx>();
    for (const { kind, daemon } of cephNode.daemons.all()) {
      const stored = kind.cephx?.formerCapabilities && (await daemon.storedKey());
      if (stored && kind.cephx) users.set(stored.entity, kind.cephx);
    }
    // If a daemon is removed and later deployed again, its key is examined again.
    for (const [key] of store.list(storePrefix))
      if (!users.has(key.slice(storePrefix.length))) store.delete(key);
    for (const [entity, cephx] of users) await narrow(entity, cephx, ceph, { deadlineMs: callMs, signal });
  };
  return [
    {
      triggers: [],
      failureMessage: "could not yet remove unneeded permissions from the keys of this node's daemons",
      run,
    },
  ];
};
