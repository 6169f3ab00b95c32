// The cluster of docs/advanced/classes.md: four hosts with a hard disk each, of which three also have an SSD.
import { expect } from "vitest";
import type { LabCluster } from "./cluster.ts";
import { trio } from "./healthy-trio.ts";
import { shownLines, typeLines } from "./manual.ts";

export const fourHosts = [...trio, "n4"];

export async function addHardDisks(cluster: LabCluster, size = "2G"): Promise<void> {
  await cluster.formedWithDisks(fourHosts, async () => [`loop,${size},1`, "--class", "hdd"]);
}

/** Adds the three SSDs at the same time. Returns the warnings. */
export async function addSsds(cluster: LabCluster, size = "2G"): Promise<string> {
  const results = await Promise.all(
    trio.map((node) => cluster.cli(node, "disk", "add", `loop,${size},1`, "--class", "ssd")),
  );
  expect(results).toMatchObject(trio.map(() => ({ exitCode: 0 })));
  return results.map(({ stderr }) => stderr).join("");
}

/** Types one section of the manual's page on n1, and returns everything that the commands printed. */
export async function typeSection({ lab }: LabCluster, heading: string): Promise<string> {
  let output = "";
  const exec: typeof lab.exec = async (...args) => {
    const result = await lab.exec(...args);
    output += result.stdout;
    return result;
  };
  expect(await typeLines({ exec }, shownLines("advanced/classes.md", heading), {})).toEqual([]);
  return output;
}
