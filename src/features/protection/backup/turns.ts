import { Exclusive } from "#ceph/disks/exclusive.ts";
import type { Resident } from "#node/node-context.ts";

/** Lets this member's operations on one target run one after the other. */
export class BackupTurns extends Exclusive implements Resident {
  async follow(): Promise<void> {}
  async stop(): Promise<void> {}
}

/** All disks of a target share one turn. Its key sorts before "restore", which its holder may therefore acquire. */
export function turnOf(name: string): string {
  return `disks of ${name}`;
}
