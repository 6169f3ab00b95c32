import { pino } from "pino";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import {
  Controller,
  type ControllerDeps,
  type Executor,
  type Planner,
  type Proposal,
} from "#control/engine/controller.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { EntryId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";

const log = pino({ level: "silent" });

/** A journal in memory that records what was asked of it, in order. */
class FakeJournal {
  readonly calls: string[] = [];
  readonly entries: Entry[] = [];
  readonly #waiters: (() => void)[] = [];

  async open(draft: {
    kind: string;
    body: Entry["body"];
    agent: Entry["agent"];
    reason: string;
  }): Promise<Entry> {
    const number = { generation: 1, revision: this.entries.length + 1 };
    const entry: Entry = {
      ...draft,
      id: `${number.revision}-${draft.kind}` as EntryId,
      state: "open",
      number,
      openedNumber: number,
      handed: false,
      result: null,
      openedAt: "2026-01-01T00:00:00Z",
      closedAt: null,
    };
    this.entries.push(entry);
    this.#note(`open ${entry.id}`);
    return entry;
  }

  async close(id: EntryId, state: "done" | "abandoned"): Promise<Entry> {
    const index = this.entries.findIndex((entry) => entry.id === id);
    const entry = this.entries[index];
    if (!entry) throw new Error(`no entry ${id}`);
    const closed: Entry = { ...entry, state };
    this.entries[index] = closed;
    this.#note(`${state} ${id}`);
    return closed;
  }

  async restampOpen(): Promise<Entry[]> {
    this.#note("restamp");
    return this.openEntries();
  }

  openEntries(): Entry[] {
    return this.entries.filter((entry) => entry.state === "open");
  }

  #note(call: string): void {
    this.calls.push(call);
    for (const wake of this.#waiters.splice(0)) wake();
  }

  /** Resolves once the call was made. */
  async until(call: string, count = 1): Promise<void> {
    while (this.calls.filter((made) => made === call).length < count) {
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
  }
}

const wanted = (kind: string, lane = "seats"): Proposal => ({
  kind,
  body: null,
  agent: null,
  reason: "r",
  lane,
});
const done: Executor = async () => ({ state: "done", result: null, reason: "fine" });

let running: Controller[] = [];
afterEach(async () => {
  await Promise.all(running.map((controller) => controller.stop()));
  running = [];
});

function controller(
  journal: FakeJournal,
  parts: {
    planner: Planner;
    executors: Record<string, Executor>;
    epoch?: () => number | null;
    laneOf?: (entry: Entry) => string;
    repeatMs?: { first: number; longest: number };
    idleMs?: number;
    now?: () => number;
    circumstances?: () => string;
  },
): Controller {
  const deps: ControllerDeps = {
    epoch: parts.epoch ?? (() => 7),
    writer: journal,
    openEntries: () => journal.openEntries(),
    laneOf: parts.laneOf ?? (() => "seats"),
    planners: { only: parts.planner },
    executors: parts.executors,
    later: (ms) => void setTimeout(() => made.wake(), ms).unref(),
    now: parts.now ?? (() => performance.now()),
    circumstances: parts.circumstances ?? (() => ""),
    log,
  };
  const { idleMs = 20, repeatMs = { first: 3_600_000, longest: 3_600_000 } } = parts;
  const made: Controller = new Controller({ idleMs, retryMs: { first: 5, longest: 20 }, repeatMs }, deps);
  running.push(made);
  made.start();
  return made;
}

describe("Controller", () => {
  it("re-stamps what is open before it decides anything", async () => {
    const journal = new FakeJournal();
    let asked = false;
    const planner: Planner = async () => {
      if (asked) return [];
      asked = true;
      return [wanted("a")];
    };
    controller(journal, { planner, executors: { a: done } });
    await journal.until("done 1-a");
    expect(journal.calls).toEqual(["restamp", "open 1-a", "done 1-a"]);
  });

  it("does nothing without the lease", async () => {
    const journal = new FakeJournal();
    let passes = 0;
    const planner: Planner = async () => [wanted("a")];
    const held: (number | null)[] = [null, null, 3];
    controller(journal, {
      planner,
      executors: { a: done },
      epoch: () => {
        passes += 1;
        return held[Math.min(passes - 1, 2)] ?? null;
      },
    });
    await journal.until("restamp");
    expect(journal.calls[0]).toBe("restamp");
    expect(passes).toBeGreaterThan(2);
  });

  it("holds a wide lane and those within it apart, and lets those within go side by side", async () => {
    const journal = new FakeJournal();
    const untilStopped: Executor = (_entry, signal) =>
      new Promise((_resolve, reject) => signal.addEventListener("abort", () => reject(new Error("stopped"))));
    let asked = 0;
    const planner: Planner = async () => {
      asked += 1;
      if (asked > 1) return [];
      return [wanted("a", "seats/votes"), wanted("b", "seats/monitors"), wanted("c"), wanted("d", "seats2")];
    };
    const lanes: Record<string, string> = { a: "seats/votes", b: "seats/monitors", c: "seats", d: "seats2" };
    controller(journal, {
      planner,
      executors: { a: untilStopped, b: untilStopped, c: untilStopped, d: untilStopped },
      laneOf: ({ kind }) => lanes[kind] ?? "",
    });
    await journal.until("open 3-d");
    expect(journal.openEntries().map(({ kind }) => kind)).toEqual(["a", "b", "d"]);
  });

  it("keeps one decision at a time in a lane", async () => {
    const journal = new FakeJournal();
    let release = (): void => undefined;
    const gate = new Promise<void>((resolve) => {
      release = resolve;
    });
    const slow: Executor = async () => {
      await gate;
      return { state: "done", result: null, reason: "fine" };
    };
    let asked = 0;
    let seenTwice = (): void => undefined;
    const twice = new Promise<void>((resolve) => {
      seenTwice = resolve;
    });
    const planner: Planner = async () => {
      asked += 1;
      if (asked === 3) seenTwice();
      return asked > 3 ? [] : [wanted("a"), wanted("a")];
    };
    const made = controller(journal, { planner, executors: { a: slow } });
    await journal.until("open 1-a");
    made.wake();
    await twice;
    expect(journal.openEntries()).toHaveLength(1);
    release();
    await journal.until("done 1-a");
  });

  it("takes up an open entry again after its executor failed", async () => {
    const journal = new FakeJournal();
    let tries = 0;
    let asked = false;
    controller(journal, {
      planner: async () => {
        if (asked) return [];
        asked = true;
        return [wanted("a")];
      },
      executors: {
        a: async () => {
          tries += 1;
          if (tries < 3) throw new MicrocephError("PEER_UNREACHABLE", "not now");
          return { state: "done", result: null, reason: "third time" };
        },
      },
    });
    await journal.until("done 1-a");
    expect(tries).toBe(3);
  });

  it("tells what is under way to stop when the lease is lost, and re-stamps under the next", async () => {
    const journal = new FakeJournal();
    let epoch: number | null = 1;
    let aborted = 0;
    let begun = (): void => undefined;
    const started = new Promise<void>((resolve) => {
      begun = resolve;
    });
    const executor: Executor = async (_entry, signal) => {
      if (epoch === 2) return { state: "done", result: null, reason: "by the next" };
      begun();
      await new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
      aborted += 1;
      return { state: "done", result: null, reason: "too late" };
    };
    let asked = false;
    const made = controller(journal, {
      planner: async () => {
        if (asked) return [];
        asked = true;
        return [wanted("a")];
      },
      executors: { a: executor },
      epoch: () => epoch,
    });
    await started;
    epoch = null;
    made.leaseLost();
    epoch = 2;
    made.wake();
    await journal.until("done 1-a");
    expect(aborted).toBe(1);
    expect(journal.calls).toEqual(["restamp", "open 1-a", "restamp", "done 1-a"]);
  });

  it("does not make the same decision over and over", async () => {
    const journal = new FakeJournal();
    let asked = 0;
    let enough = (): void => undefined;
    const often = new Promise<void>((resolve) => {
      enough = resolve;
    });
    controller(journal, {
      planner: async () => {
        asked += 1;
        if (asked === 5) enough();
        return [wanted("a")];
      },
      executors: { a: done },
    });
    await journal.until("done 1-a");
    await often;
    expect(journal.entries).toHaveLength(1);
  });

  it("repeats a refused decision at intervals that grow to six hours, and reports it while it is proposed", async () => {
    const journal = new FakeJournal();
    const hourMs = 3_600_000;
    let hours = 0;
    let isNeeded = true;
    const made: Controller = controller(journal, {
      // Each run of the planner takes an hour.
      planner: async () => {
        if (journal.entries.length < 40 && hours < 1_000) {
          hours += 1;
          made.wake();
        }
        return isNeeded ? [wanted("a")] : [];
      },
      executors: {
        a: async () => ({ state: "abandoned", reason: "no", cancelAcknowledged: false, isRefused: true }),
      },
      repeatMs: { first: 10_000, longest: 600_000 },
      now: () => hours * hourMs,
    });
    await expect.poll(() => journal.calls.at(-1)).toBe("abandoned 40-a");
    // The pause reaches six hours after the thirteenth attempt.
    expect(hours).toBeGreaterThan(27 * 6);
    expect(hours).toBeLessThan(40 * 6);
    expect(made.troubles()).toMatchObject([{ entry: { kind: "a" }, error: "no", since: hourMs }]);

    isNeeded = false;
    await expect.poll(() => made.troubles()).toEqual([]);
    // The facts have changed, so the long pause no longer applies.
    hours += 1;
    isNeeded = true;
    await journal.until("open 41-a");
  });

  it("waits no longer each time for what was undone in between", async () => {
    const journal = new FakeJournal();
    const kinds = ["a", "b"];
    // Each takes back what the other did, as an operator may who tries things out.
    const began = performance.now();
    controller(journal, {
      planner: async () => [wanted(kinds[journal.entries.length % 2] ?? "")],
      executors: { a: done, b: done },
      repeatMs: { first: 30, longest: 3_600_000 },
      // So that it is the end of the pause that wakes it.
      idleMs: 3_600_000,
    });
    await journal.until("done 12-b");
    expect(performance.now() - began).toBeGreaterThanOrEqual(5 * 30);
  });

  it("carries out nothing when the lease went while the decision was written", async () => {
    const journal = new FakeJournal();
    const { promise: written, resolve: write } = Promise.withResolvers<void>();
    const { promise: writing, resolve: begin } = Promise.withResolvers<void>();
    const open = journal.open.bind(journal);
    journal.open = async (draft) => {
      begin();
      await written;
      return open(draft);
    };
    let epoch: number | null = 1;
    let carriedOut = 0;
    const made = controller(journal, {
      planner: async () => [wanted("a")],
      executors: {
        a: async () => {
          carriedOut += 1;
          return { state: "done", result: null, reason: "too late" };
        },
      },
      epoch: () => epoch,
    });
    await writing;
    epoch = null;
    made.leaseLost();
    write();
    await journal.until("open 1-a");
    await made.stop();
    expect(carriedOut).toBe(0);
  });

  it("waits at its stop for what is under way", async () => {
    const journal = new FakeJournal();
    const { promise: begun, resolve: begin } = Promise.withResolvers<void>();
    let ended = false;
    const made = controller(journal, {
      planner: async () => [wanted("a")],
      executors: {
        a: async (_entry, signal) => {
          begin();
          await new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
          await new Promise((resolve) => setImmediate(resolve));
          ended = true;
          throw new MicrocephError("CANCELLED", "stopped");
        },
      },
    });
    await begun;
    await made.stop();
    expect(ended).toBe(true);
    expect(journal.openEntries()).toHaveLength(1);
  });
});

describe("a decision that is proposed for ever", () => {
  const [minuteMs, hourMs] = [60_000, 3_600_000];
  const fails: Executor = async () => ({
    state: "abandoned",
    reason: "port in use",
    cancelAcknowledged: false,
  });
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** Proposes the kinds in turn. `times` receives the time of each attempt, in seconds. */
  function repeating(
    executor: Executor,
    kinds: readonly string[] = ["a"],
    fields: Partial<Proposal> = { isUrgent: true },
  ) {
    const journal = new FakeJournal();
    const times: number[] = [];
    const world = { circumstances: "", isNeeded: true };
    const timed: Executor = (entry, signal) => {
      times.push(Math.round(performance.now() / 1000));
      return executor(entry, signal);
    };
    const made = controller(journal, {
      planner: async () =>
        world.isNeeded ? [{ ...wanted(kinds[journal.entries.length % kinds.length] ?? ""), ...fields }] : [],
      executors: { a: timed, b: timed },
      repeatMs: { first: 10_000, longest: 10 * minuteMs },
      idleMs: 24 * hourMs,
      circumstances: () => world.circumstances,
    });
    const attemptsIn = async (ms: number): Promise<number> => {
      const before = times.length;
      await vi.advanceTimersByTimeAsync(ms);
      return times.length - before;
    };
    return { made, times, world, attemptsIn };
  }

  it.each([
    ["fails", fails],
    ["has no effect", done],
  ])("is retried soon at first, and then every half hour, if it %s", async (_, executor) => {
    const { times, attemptsIn } = repeating(executor);
    await attemptsIn(2 * hourMs);
    expect(times.slice(1).map((time, index) => time - (times[index] ?? 0))).toEqual([
      ...[10, 20, 40, 80, 160, 320, 600],
      ...[600, 1200, 1800, 1800],
    ]);
  });

  it.each([
    ["fails", fails, ["a"]],
    ["has no effect", done, ["a"]],
    ["is undone by another", done, ["a", "b"]],
  ])("is soon recorded only once a day if it %s, and no client waits", async (_, executor, kinds) => {
    const { made, world, attemptsIn } = repeating(executor, kinds, {});
    expect(await attemptsIn(5 * 24 * hourMs)).toBeLessThan(42 * kinds.length);
    expect(await attemptsIn(4 * 24 * hourMs)).toBe(4 * kinds.length);
    world.circumstances = "a host has returned";
    made.wake();
    expect(await attemptsIn(1_000)).toBeGreaterThan(0);
  });

  it("is not recorded while its dry run fails, unless an operator waits for the error", async () => {
    const stillFails = vi.fn(async () => true);
    const { made, attemptsIn } = repeating(fails, ["a"], { isUrgent: true, stillFails });
    expect(await attemptsIn(24 * hourMs)).toBe(0);
    expect(stillFails.mock.calls.length).toBeGreaterThan(48);
    made.retrySoon();
    expect(await attemptsIn(1_000)).toBe(1);
    await attemptsIn(minuteMs);
    expect(await attemptsIn(24 * hourMs)).toBe(0);
    stillFails.mockResolvedValue(false);
    expect(await attemptsIn(30 * minuteMs)).toBe(1);
  });

  it("backs off although it alternates with another decision in its lane", async () => {
    const { attemptsIn } = repeating(fails, ["a", "b"]);
    expect(await attemptsIn(hourMs)).toBeLessThan(25);
    await attemptsIn(23 * hourMs);
    expect(await attemptsIn(24 * hourMs)).toBe(2 * 48);
  });

  it("is retried when the circumstances change, but frequent changes do not fill the journal", async () => {
    const { made, world, attemptsIn } = repeating(fails);
    await attemptsIn(24 * hourMs + 5 * minuteMs);
    const attempts: number[] = [];
    for (let minute = 0; minute < 12; minute += 1) {
      world.circumstances = `minute ${minute}`;
      made.wake();
      attempts.push(await attemptsIn(minuteMs - 1_000));
    }
    expect(attempts).toEqual([1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0]);
  });

  it("is listed with the time of its next attempt for as long as it is needed", async () => {
    const { made, times, world, attemptsIn } = repeating(fails);
    await attemptsIn(1_000);
    expect(made.postponed()).toEqual([]);
    await attemptsIn(24 * hourMs);
    for (const _ of [1, 2]) {
      const dueAt = made.postponed().map((one) => Math.round(one.dueAt / 1000));
      expect(dueAt).toEqual([(times.at(-1) ?? 0) + 1800]);
      await attemptsIn(15 * minuteMs);
    }
    world.isNeeded = false;
    made.wake();
    await attemptsIn(1_000);
    expect(made.postponed()).toEqual([]);
  });

  it("is listed with the time of its next attempt after a refusal", async () => {
    const { made, attemptsIn } = repeating(async () => ({
      state: "abandoned",
      reason: "no",
      cancelAcknowledged: false,
      isRefused: true,
    }));
    const start = performance.now();
    await attemptsIn(1_000);
    expect(made.postponed().map(({ dueAt }) => Math.round((dueAt - start) / 1000))).toEqual([10]);
  });

  it("is retried at an operator's request, but not within the first pause", async () => {
    const { made, attemptsIn } = repeating(fails);
    await attemptsIn(24 * hourMs);
    made.retrySoon();
    expect(await attemptsIn(1_000)).toBe(1);
    made.retrySoon();
    expect(await attemptsIn(8_000)).toBe(0);
    expect(await attemptsIn(2_000)).toBe(1);
  });
});
