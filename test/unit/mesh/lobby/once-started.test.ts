import { beforeEach, expect, it } from "vitest";
import { peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { onceStarted } from "#mesh/lobby/once-started.ts";

const from = { peer: peerId(`12D3KooW${"a".repeat(44)}`), address: "192.0.2.1" };
let start: PromiseWithResolvers<void>;
let handled: Json[];
const ask = (request: Json): Promise<Json> =>
  onceStarted(
    () => start.promise,
    async (_from, asked) => handled.push(asked),
  )(from, request);

beforeEach(() => {
  start = Promise.withResolvers();
  handled = [];
});

it("answers a greeting at once, and a claim when the node has started", async () => {
  const claimed = ask({ kind: "claim" });
  await ask({ kind: "hello" });
  expect(handled).toEqual([{ kind: "hello" }]);
  start.resolve();
  await claimed;
  expect(handled).toEqual([{ kind: "hello" }, { kind: "claim" }]);
});
