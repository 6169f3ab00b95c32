import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { facts, seeded } from "#test/unit/state/document/fixture.ts";
import { type SimMember, SimNetwork } from "./document-network.ts";

/** Set DOCUMENT_SEED to run one seed, the one that a failure names. */
const given = process.env.DOCUMENT_SEED;
const seeds = given === undefined ? [1, 2, 3, 4, 5, 6, 7, 8] : [Number(given)];

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

describe("documents on a bad network", () => {
  test.each(seeds)(
    "lose no acknowledged write and become equal (seed %i)",
    { timeout: 120_000 },
    async (seed) => {
      const random = seeded(seed);
      const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)] as T;
      const network = new SimNetwork(random, { loss: 0.1, delay: 60 });
      const size = 3 + Math.floor(random() * 5);
      for (let n = 0; n < size; n += 1) network.add();
      /** Last acknowledged value of each key; a key has one writer, so that it must be the one at the end. */
      const acknowledged = new Map<string, string>();

      const steps: Record<string, () => void> = {
        write: () => {
          const member = pick(network.members.filter((each) => each.up));
          const key = `w${network.members.indexOf(member)}.k${Math.floor(random() * 6)}`;
          const value = `${Math.floor(random() * 1e9)}`;
          member.node.document.setSetting(key, value);
          acknowledged.set(key, value);
        },
        contend: () => {
          const member = pick(network.members.filter((each) => each.up));
          member.node.document.setAdmission(pick(["auto", "approve", "closed"] as const), null);
          member.node.document.setFacts(
            facts(`n${network.members.indexOf(member)}`, { version: `${random()}` }),
          );
        },
        split: () => {
          const sides = network.members.map(() => random() < 0.5);
          network.partition((a, b) => sides[a] !== sides[b]);
        },
        heal: () => network.heal(),
        compact: () => {
          const { replica } = pick(network.members.filter((each) => each.up)).node.document;
          // Every second seed stays in the first epoch.
          if (seed % 2 === 0) return;
          if (replica.hasVersions) replica.compact();
          else void replica.convert(new AbortController().signal);
        },
        crash: () => {
          const up = network.members.filter((each) => each.up);
          if (up.length > 1) network.crash(pick(up));
        },
        restart: () => {
          const down = network.members.filter((each) => !each.up);
          if (down.length > 0) network.restart(pick(down));
        },
      };
      const odds = [
        "write",
        "write",
        "write",
        "write",
        "contend",
        "split",
        "heal",
        "compact",
        "crash",
        "restart",
        "restart",
      ];
      try {
        for (let step = 0; step < 150; step += 1) {
          steps[pick(odds)]?.();
          await network.pass(random() * 400);
        }
        for (const member of network.members) if (!member.up) network.restart(member);
        network.heal();
        const took = await network.converged(120_000);
        expect(took, `seed ${seed}: not equal after two minutes`).toBeDefined();
        for (const [n, member] of network.members.entries()) {
          const view = member.node.document.view();
          for (const [key, value] of acknowledged)
            expect(view.settings[key], `seed ${seed} node ${n} ${key}`).toBe(value);
          expect(view, `seed ${seed} node ${n}`).toEqual(first(network).node.document.view());
          expect(member.node.document.problems(), `seed ${seed} node ${n}`).toEqual([]);
        }
      } catch (error) {
        process.stderr.write(`replay with DOCUMENT_SEED=${seed}\n`);
        throw error;
      } finally {
        await network.end();
      }
    },
  );
});

describe("a large mesh", () => {
  test("of 30, where each syncs with a few, hears of one edit in about a second", async () => {
    const network = new SimNetwork(seeded(1), { loss: 0, delay: 5 });
    try {
      for (let n = 0; n < 30; n += 1) network.add();
      await network.pass(10_000);
      network.sent.requests = 0;
      first(network).node.document.setSetting("a", "1");
      const took = await network.converged(10_000);
      expect(took).toBeLessThan(1_500);
      await network.pass(3_000);
      // 30 nodes with 6 each: comparing heads, and two or three messages where something is missing.
      expect(network.sent.requests).toBeLessThan(30 * 6 * 3);
    } finally {
      await network.end();
    }
  });

  test("of 24 in two halves that only two links join becomes equal without any hint", async () => {
    const network = new SimNetwork(seeded(2), { loss: 0, delay: 5 });
    try {
      for (let n = 0; n < 24; n += 1) network.add();
      const bridge = new Set(["3-15", "7-20"]);
      network.partition((a, b) => a < 12 !== b < 12 && !bridge.has(`${Math.min(a, b)}-${Math.max(a, b)}`));
      await network.pass(60_000);
      for (const member of network.members) member.sync.onHeads = () => undefined;
      first(network).node.document.setSetting("a", "1");
      network.members[23]?.node.document.setSetting("b", "2");
      const took = await network.converged(20 * 60_000);
      expect(took).toBeDefined();
      for (const member of network.members)
        expect(member.node.document.view().settings).toEqual({ a: "1", b: "2" });
    } finally {
      await network.end();
    }
  });
});

function first(network: SimNetwork): SimMember {
  const member = network.members[0];
  if (member === undefined) throw new Error("an empty network");
  return member;
}
