import { join } from "node:path";
import type { Json } from "#ids/json.ts";
import { rpcProtocol } from "#mesh/host/rpc.ts";
import type { Errand, Visit } from "../fixtures/visitor.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

const visitor = join(import.meta.dirname, "..", "fixtures", "visitor.ts");

export interface Visited {
  readonly outcomes: Json[];
  readonly seconds: number;
}

/** A request as members ask it of each other. */
export function meshRequest(method: string, body: Json): Errand {
  return { port: 7444, protocol: rpcProtocol, ask: { v: 1, method, deadlineMs: 5000, body } };
}

/** One host of the lab sends another what no daemon would; `asHost`: with the key of its own daemon. */
export async function visitHost(
  lab: Lab,
  { from, to, asHost }: { from: string; to: string; asHost: boolean },
  errands: readonly Errand[],
): Promise<Visited> {
  const given: Visit = { address: (await lab.node(to)).ip, own: (await lab.node(from)).ip, asHost, errands };
  const options = { ...minutes(2), input: JSON.stringify(given) };
  return (await lab.json(from, [process.execPath, visitor], options)) as Visited;
}
