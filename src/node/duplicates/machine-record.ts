import { z } from "zod";
import type { PeerId } from "#ids/ids.ts";
import { type InterfaceFact, isHostLocal } from "#mesh/membership/cidr.ts";
import type { DurableStore } from "#mesh/membership/lifecycle.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { hardwareSchema } from "./hardware.ts";

const storeKey = "machine";
const maxAddresses = 8;

const lobbySchema = z.object({ address: z.string(), port: z.int() });
export type LobbyAddress = z.infer<typeof lobbySchema>;

/**
 * The hardware and the addresses of the machine that last used this node key. A cloned machine inherits this record,
 * and so knows the addresses of the machine that it was cloned from.
 */
const recordSchema = z.object({
  peer: z.string(),
  hardware: hardwareSchema,
  lobbies: z.array(lobbySchema),
  /** When the node last started, in milliseconds since the epoch. */
  lastStart: z.number(),
  /**
   * The duplicate that blocks this machine: another machine that was already running with the same member identity when
   * this machine started. Only an operator can clear this field.
   */
  blockedBy: lobbySchema.extend({ name: z.string() }).nullable(),
});
export type MachineRecord = z.infer<typeof recordSchema>;

/** Returns null if there is no record for this key. */
export function readMachineRecord(store: Pick<DurableStore, "get">, self: PeerId): MachineRecord | null {
  const record = recordSchema.safeParse(store.get(storeKey)).data;
  return record?.peer === self ? record : null;
}

export function writeMachineRecord(store: Pick<LocalStore, "put">, record: MachineRecord): void {
  store.put(storeKey, record);
}

/**
 * The addresses at which this machine's lobby listens. IPv6 link-local addresses are included, because a clone may have
 * the same static IP address as the original machine, but has a different link-local address.
 */
export function lobbiesOn(interfaces: readonly InterfaceFact[], port: number): LobbyAddress[] {
  return interfaces
    .filter(({ hostOnly, expiring, outage }) => !hostOnly && !expiring && outage === undefined)
    .filter(({ cidr }) => !isHostLocal(cidr))
    .slice(0, maxAddresses)
    .map(({ name, address }) => ({
      address: /^fe[89ab]/i.test(address) ? `${address}%${name}` : address,
      port,
    }));
}
