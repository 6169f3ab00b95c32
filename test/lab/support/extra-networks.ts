import { switchNamespace } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import type { Lab } from "./lab.ts";

/** Gives a host another network card, cabled to this bridge of the lab's switch. `br0` is the lab's own network. */
export async function addCard(lab: Lab, node: string, card: string, bridge: string): Promise<void> {
  const ip = ["-n", switchNamespace(lab.hosts.record().number)];
  if (!(await run("ip", [...ip, "-brief", "link"])).includes(`${bridge} `)) {
    await run("ip", [...ip, "link", "add", bridge, "up", "type", "bridge", "mcast_snooping", "0"]);
  }
  const peer = ["peer", "name", card, "netns", String(lab.hosts.node(node).holder)];
  await run("ip", [...ip, "link", "add", `${node}-${card}`, "up", "master", bridge, "type", "veth", ...peer]);
  await lab.run(node, ["ip", "link", "set", card, "up"]);
}

/** The texts of a node's health conditions with this code. */
export async function conditionTexts(lab: Lab, node: string, code: string): Promise<string[]> {
  const { conditions } = await lab.cephStatus(node);
  return conditions.flatMap((condition) => (condition.code === code ? condition.text : []));
}
