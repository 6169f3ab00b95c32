import type { Lab } from "./lab.ts";

/** The pid, as the lab's own machine sees it, of the program that a unit such as `osd.3` runs on a node. */
export async function pidOf(lab: Lab, node: string, unit: string): Promise<number> {
  const record = await lab.run(node, ["cat", `/var/lib/microceph/supervisors/${unit}/child`]);
  const found = lab.processes(node).find(({ innerPid }) => innerPid === Number.parseInt(record, 10));
  if (found === undefined) throw new Error(`${unit} does not run on ${node}`);
  return found.pid;
}
