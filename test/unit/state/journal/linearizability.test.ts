import { describe, expect, it } from "vitest";
import { type JournalOperation, journalModel } from "#test/support/journal-model.ts";
import { type Call, type Model, unexplained } from "#test/support/linearizability.ts";
import { Random } from "#test/support/virtual-time.ts";

type Access = readonly ["write" | "read", number];
const register: Model<number, Access> = {
  initial: 0,
  step: (state, [verb, value]) => (verb === "write" || value === state ? value : undefined),
};
const access =
  (verb: Access[0]) =>
  (value: number, start: number, end: number | null): Call<Access> => ({
    operation: [verb, value],
    start,
    end,
  });
const [write, read] = [access("write"), access("read")];

/** The definition itself: try every order. */
function byEveryOrder(calls: readonly Call<Access>[], state = register.initial): boolean {
  if (calls.every(({ end }) => end === null)) return true;
  return calls.some((first) => {
    const rest = calls.filter((call) => call !== first);
    const next = register.step(state, first.operation);
    return (
      next !== undefined &&
      rest.every(({ end }) => end === null || end >= first.start) &&
      byEveryOrder(rest, next)
    );
  });
}

describe("the checker", () => {
  it.each([
    ["old, then new during a write", [write(1, 0, 9), read(0, 1, 2), read(1, 3, 4)]],
    ["writes that overlap, in the other order", [write(1, 0, 3), write(2, 1, 4), read(1, 5, 6)]],
    ["an unanswered write that never happens", [write(1, 0, null), read(0, 1, 2)]],
    ["an unanswered write that happens late", [write(1, 0, null), write(2, 1, 2), read(1, 3, 4)]],
  ])("takes %s", (_name, history) => {
    expect(unexplained(register, history)).toBeNull();
  });

  it.each([
    ["a stale read", [write(1, 0, 1), read(0, 2, 3)]],
    ["new, then old during a write", [write(1, 0, 9), read(1, 1, 2), read(0, 3, 4)]],
    ["a read of the future", [write(1, 2, null), read(1, 0, 1)]],
    ["a write that happens twice", [write(1, 0, null), read(1, 1, 2), write(2, 3, 4), read(1, 5, 6)]],
  ])("names %s", (_name, history) => {
    expect(unexplained(register, history)).toBe(history.at(-1));
  });

  it("agrees with trying every order", () => {
    const verdicts = Array.from({ length: 2000 }, (_, seed) => {
      const random = new Random(seed);
      const history = Array.from({ length: 6 }, () => {
        const start = random.whole(0, 10);
        const end = random.chance(0.15) ? null : start + random.whole(0, 5);
        return random.pick([write, read])(random.whole(0, 2), start, end);
      });
      const linearizable = byEveryOrder(history);
      expect(unexplained(register, history) === null, `seed ${seed}`).toBe(linearizable);
      return linearizable;
    });
    for (const verdict of [true, false])
      expect(verdicts.filter((one) => one === verdict).length).toBeGreaterThan(400);
  });
});

describe("the model of lease and journal", () => {
  const take = (epoch: number): JournalOperation => ({ do: "take", epoch });
  const append = (epoch: number, previous: string, head: string): JournalOperation => ({
    do: "append",
    epoch,
    previous,
    head,
  });
  const see = (epoch: number, head: string): JournalOperation => ({ do: "read", epoch, head });

  it.each<[string, JournalOperation[]]>([
    ["an epoch given twice", [take(2)]],
    ["a record of a deposed holder", [take(5), append(2, "a", "b")]],
    ["a record under a revoked lease", [{ do: "revoke", epoch: 2 }, append(2, "a", "b")]],
    ["a fork", [append(2, "a", "b"), append(2, "a", "c")]],
    ["a lost record", [take(5), see(5, "")]],
    ["a lease that comes back", [see(0, "a"), see(2, "a")]],
  ])("refuses %s", (_name, rest) => {
    const history = [take(2), append(2, "", "a"), ...rest].map((operation, at) => ({
      operation,
      start: at,
      end: at,
    }));
    expect(unexplained(journalModel, history)).toBe(history.at(-1));
  });
});
