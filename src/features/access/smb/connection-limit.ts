import { mib } from "#ceph/plan/memory-budget.ts";

/** The processes of the gateway that exist without any client. */
const baseBytes = 16 * mib;
/** Each connection is a process with a CephFS client of its own. This is its memory after large transfers. */
const connectionBytes = 12 * mib;

/** The memory that a node's budget reserves for the gateway. */
export function gatewayMemoryBytes(budgetBytes: number): number {
  return Math.min(Math.max(Math.floor(budgetBytes / 16 / mib), 256), 2048) * mib;
}

/** How many connections fit into the gateway's memory. */
export function connectionLimit(budgetBytes: number): number {
  return Math.floor((gatewayMemoryBytes(budgetBytes) - baseBytes) / connectionBytes);
}
