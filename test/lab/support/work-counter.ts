// Counts the programs that a lab's microcephd starts, and the Ceph commands that it sends.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Lab } from "./lab.ts";

export interface Work {
  /** Command lines. The programs that these programs start are not included. */
  readonly programs: readonly string[];
  readonly cephCommands: readonly string[];
}

/** Starts a lab whose daemons record their work, also after a restart. */
export function countingLab(...options: Parameters<typeof Lab.up>): Promise<Lab> {
  process.env.MICROCEPH_LAB_DAEMON = join(import.meta.dirname, "work-counter/microcephd");
  return Lab.up(...options);
}

/** What the node's daemon does while `action` runs. That includes its periodic work. */
export async function workDuring(lab: Lab, node: string, action: () => Promise<unknown>): Promise<Work> {
  const read = (): Buffer => readFileSync(`/proc/${lab.hosts.node(node).holder}/root/run/microcephd-work`);
  const start = read().length;
  await action();
  const lines = read().subarray(start).toString().split("\n");
  const of = (kind: string): string[] =>
    lines.flatMap((line) => (line.startsWith(kind) ? line.slice(kind.length) : []));
  return { programs: of("program "), cephCommands: of("ceph ") };
}
