import type { Json } from "#ids/json.ts";
import { Random, VirtualProcess, VirtualTime } from "#test/support/virtual-time.ts";
import { idOf, indexOf, SimDocuments } from "./documents.ts";
import { GossipModel, gossipsub } from "./gossip-model.ts";
import { Durations, type Summary } from "./measures.ts";
import { parseCommand } from "./options.ts";
import { SimOverlays } from "./sim-overlays.ts";
import { Timeline } from "./timeline.ts";
import { Wire } from "./wire.ts";

export interface Spread {
  readonly nodes: number;
  readonly edits: number;
  /** Share of packets that TCP sends again. */
  readonly loss: number;
  readonly seed: number;
}

const warmUpMs = 5_000;
/** Between two edits, so that none helps the one before along. */
const pauseMs = 1_000;
const giveUpMs = 120_000;

/**
 * How long edits take until the last member has them, one after the other. All links of the overlay are up and
 * presence is left out, which is most of the work of `mesh-world.ts`.
 */
export async function documentSpread({ nodes, edits, loss, seed }: Spread): Promise<Summary> {
  const options = {
    ...parseCommand(["--curve", `${nodes}`, "--crashes", "0"], () => seed).options,
    nodes,
    loss,
  };
  const time = new VirtualTime({ settles: "when told" });
  const random = new Random(seed);
  const process = new VirtualProcess("all");
  const wire = new Wire(options, new Timeline(options), random);
  const overlay = new SimOverlays(nodes).without([]);
  const linked = Array.from({ length: nodes }, (_, self) => [...overlay.linked(idOf(self))]);
  const peers = linked.map((ids) => ids.map(indexOf));
  const lastArrival = new Float64Array(nodes * nodes);
  const send = (from: number, to: number, _bytes: number, arrived: () => void): boolean => {
    const segment = wire.segment(from, to, time.now());
    if (segment === undefined) return false;
    // TCP keeps the order.
    const at = Math.max(time.now() + segment.ms, lastArrival[from * nodes + to] ?? 0);
    lastArrival[from * nodes + to] = at;
    time.after(at - time.now(), process, arrived);
    return true;
  };
  const gossip = new GossipModel({ peers: (self) => peers[self] ?? [], send }, random, (to, from, heads) =>
    documents.hint(to, from, heads as Json),
  );
  let changedAt = 0;
  const documents: SimDocuments = new SimDocuments(nodes, {
    ...{ time, random, send },
    process: () => process,
    connected: (self) => linked[self] ?? [],
    publish: (from, heads, bytes) => gossip.publish(from, heads, bytes),
    changed: () => {
      changedAt = time.now();
    },
  });
  const heartbeat = (self: number): void => {
    gossip.heartbeat(self);
    time.after(gossipsub.heartbeatMs, process, () => heartbeat(self));
  };
  for (const self of linked.keys()) {
    gossip.join(self);
    documents.start(self);
    time.after(random.between(0, gossipsub.heartbeatMs), process, () => heartbeat(self));
  }
  await time.run(warmUpMs);
  const took = new Durations();
  for (let edit = 0; edit < edits; edit += 1) {
    const at = time.now();
    const heads = documents.write(random.whole(0, nodes - 1), "spread", `${edit}`);
    while (!linked.every((_, self) => documents.hasHeads(self, heads))) {
      if (time.now() - at > giveUpMs)
        throw new Error(`edit ${edit} of seed ${seed} does not arrive everywhere`);
      await time.run(time.now() + pauseMs);
    }
    took.add(changedAt - at);
    await time.run(time.now() + pauseMs);
  }
  await documents.remove();
  return took.summary();
}
