import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkFormatSetting, foundingFormat } from "#node/member/formats/format-plan.ts";
import {
  allowedFormat,
  formatExecutor,
  formatPlanner,
  reportFormatInUse,
} from "#node/member/formats/format-switch.ts";
import { enforceFormat } from "#node/member/formats/member-format.ts";
import { requiredFormat } from "#node/member/formats/required-format.ts";
import { formatInForce, formatKind } from "#state/journal/format.ts";
import type { Draft, Entry } from "#state/journal/types.ts";
import { adoptedMember, n1, n2, n3 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { newestFormat } from "#version/formats.ts";
import { quietLog } from "../../mesh/support/quiet-log.ts";

const signal = new AbortController().signal;
const foundedAt = "2026-01-01T00:00:00.000Z";
const switchTo = (format: number, state: Entry["state"], more: object = {}): Entry =>
  ({ kind: formatKind, state, body: { format, ...more } }) as unknown as Entry;

/** The leader n1 of three members in format 6, which have all published support for format 7. */
function cluster(stateDir = "/nonexistent") {
  const known = adoptedMember({});
  known.entries[0] = { ...known.entries[0], body: { format: 6 } };
  const world = {
    entries: known.entries,
    nodes: { [n2]: { format: 7 }, [n3]: { format: 7 } } as Record<string, { format?: number }>,
    settings: {} as Record<string, string>,
    offline: [] as string[],
    answerOfN3: async (): Promise<{ format: number }> => ({ format: 7 }),
    now: Date.parse(foundedAt),
    stored: 6,
    meshFormat: 6,
    reasons: [] as readonly string[],
  };
  const member = partialMember({
    self: n1,
    options: { settings: { stateDir } },
    journal: { ...known.journal, tombstones: () => new Map() },
    document: { view: () => ({ nodes: world.nodes, labels: {}, services: {}, settings: world.settings }) },
    presence: { stateOf: (peer) => (world.offline.includes(peer) ? "failed" : "alive") },
    quorum: { report: () => ({ holder: n1 }) },
    voter: { decide: async (draft: Draft) => void world.entries.push({ ...draft, state: "open" }) },
    mesh: {
      request: async (peer) => (peer === n3 ? world.answerOfN3() : { format: 7 }),
      requireFormat: (format) => {
        world.meshFormat = format;
      },
    },
    deps: {
      now: () => world.now,
      steadyNow: () => 0,
      log: quietLog,
      store: {
        requiredFormat: () => world.stored,
        requireFormat: (format) => {
          world.stored = format;
        },
      },
    },
  });
  const explain = (reasons: readonly string[]): void => {
    world.reasons = reasons;
  };
  return { world, member, plan: () => formatPlanner(member, explain)(signal, 1) };
}
type World = ReturnType<typeof cluster>["world"];

const withAcceptor = (world: World): void => {
  const acceptors = [`12D3KooW${"d".repeat(44)}`];
  const body = { founder: n1, name: "c", publicNetwork: "10.0.0.0/24", acceptors, format: 6 };
  world.entries[0] = { ...world.entries[0], body, openedAt: foundedAt };
};

describe("the format in force", () => {
  const founded = (body: object): Entry => ({ kind: "cluster.found", state: "open", body }) as Entry;
  it.each<[string, Entry[], number]>([
    ["an empty journal", [], 3],
    ["a cluster of an earlier version", [founded({})], 3],
    ["a new cluster", [founded({ format: 4 })], 4],
    ["an open switch", [founded({}), switchTo(4, "open")], 3],
    ["an abandoned switch", [founded({}), switchTo(4, "abandoned")], 3],
    ["completed switches", [founded({}), switchTo(5, "done"), switchTo(4, "done")], 5],
  ])("for %s", (_, entries, format) => expect(formatInForce(entries)).toBe(format));
});

describe("a switch", () => {
  it("is proposed and completed when every member supports the format", async () => {
    const { world, member, plan } = cluster();
    world.settings.format = "auto";
    expect(await plan()).toMatchObject([{ kind: formatKind, body: { format: 7 }, agent: null }]);
    expect(await formatExecutor(member)(switchTo(7, "open"), signal)).toMatchObject({ state: "done" });
    world.entries.push(switchTo(newestFormat, "done"));
    expect(await plan()).toEqual([]);
  });

  const unsupported = new MicrocephError("UNSUPPORTED_BY_PEER", "not supported");
  it.each<[string, (world: World) => unknown, string]>([
    ["an older member", (world) => Object.assign(world.nodes, { [n3]: {} }), "upgraded on n3"],
    ["a member without facts", (world) => delete world.nodes[n2], "upgraded on n2"],
    ["an offline member", (world) => world.offline.push(n2), "no answer from n2"],
    ["the hold", (world) => Object.assign(world.settings, { format: "6" }), "setting reset format"],
    ["a mistyped hold", (world) => Object.assign(world.settings, { format: "v6" }), "setting reset format"],
    ["an admission", (world) => world.entries.push({ kind: "member.admit", state: "open" }), "joining"],
    ["a founding node that is not admitted yet", withAcceptor, "joining"],
    [
      "a member that was downgraded after it had published support",
      (world) => Object.assign(world, { answerOfN3: () => Promise.reject(unsupported) }),
      "n3 has not confirmed",
    ],
    [
      "a hold that has not reached the leader",
      (world) => Object.assign(world, { answerOfN3: async () => ({ format: 6 }) }),
      "on n3 does not allow",
    ],
    [
      "a hold that is set while the members are asked",
      (world) => {
        world.answerOfN3 = async () => {
          world.settings.format = "6";
          return { format: 7 };
        };
      },
      "setting reset format",
    ],
  ])("is neither proposed nor completed with %s", async (_, arrange, reason) => {
    const { world, member, plan } = cluster();
    arrange(world);
    expect(await plan()).toEqual([]);
    expect(world.reasons.at(-1)).toContain(reason);
    expect(await formatExecutor(member)(switchTo(7, "open"), signal)).toMatchObject({
      state: "abandoned",
      reason: expect.stringContaining(reason),
    });
  });

  it("waits only ten minutes for a founding node that never joins", async () => {
    const { world, plan } = cluster();
    withAcceptor(world);
    world.now += 600_000;
    expect(await plan()).toHaveLength(1);
  });

  it("keeps older nodes from being admitted as soon as it is open", () => {
    const { world, member } = cluster();
    world.entries.push(switchTo(7, "open"));
    expect(requiredFormat(member)).toBe(7);
  });

  it("is recorded again, despite any obstacle, if the journal has lost it", async () => {
    const { world, member } = cluster();
    const report = async (): Promise<unknown> => reportFormatInUse(member)[0]?.run(signal);
    await report();
    expect(world.entries).toHaveLength(1);
    Object.assign(world, { stored: 7, offline: [n2], settings: { format: "6" } });
    await report();
    await report();
    expect(world.entries).toHaveLength(2);
    expect(await formatExecutor(member)(world.entries[1] as Entry, signal)).toMatchObject({ state: "done" });
  });
});

it.each([3, 4, 5])("marks a state of format %i, and records format 6 despite a hold", async (format) => {
  const { world, member, plan } = cluster();
  world.entries[0] = { ...world.entries[0], body: { format } };
  Object.assign(world, { stored: format, meshFormat: 3, settings: { format: String(format) } });
  enforceFormat(member);
  expect(world).toMatchObject({ stored: 6, meshFormat: 6 });
  await reportFormatInUse(member)[0]?.run(signal);
  expect(world.entries.slice(1)).toMatchObject([{ kind: formatKind, body: { format: 6, inUse: true } }]);
  expect(await plan()).toEqual([]);
  expect(world.reasons.at(-1)).toContain("setting reset format");
});

describe("a member", () => {
  it("allows what its version and its copy of the setting allow", () => {
    const { world, member } = cluster();
    expect(allowedFormat(member)).toEqual({ format: newestFormat });
    world.settings.format = "6";
    expect(allowedFormat(member)).toEqual({ format: 6 });
  });

  it.each(["host-task/trial", "previous/1.deb"])(
    "allows no switch while an update keeps %s, also if it is the leader",
    async (file) => {
      const stateDir = mkdtempSync(join(tmpdir(), "format-"));
      onTestFinished(() => rmSync(stateDir, { recursive: true }));
      mkdirSync(join(stateDir, file, ".."));
      writeFileSync(join(stateDir, file), "");
      const { member, plan } = cluster(stateDir);
      expect(allowedFormat(member)).toEqual({ format: 6 });
      expect(await plan()).toEqual([]);
      rmSync(join(stateDir, file));
      expect(await plan()).toHaveLength(1);
    },
  );

  it("requires the format of its connections and its store, also if the journal loses the switch", () => {
    const { world, member } = cluster();
    world.entries.push(switchTo(7, "done"));
    enforceFormat(member);
    world.entries.pop();
    enforceFormat(member);
    expect(world).toMatchObject({ stored: 7, meshFormat: 7 });
  });

  it("disconnects, but can still open its store, if it lacks the cluster's format", () => {
    const { world, member } = cluster();
    world.entries.push(switchTo(99, "done"));
    enforceFormat(member);
    expect(world).toMatchObject({ stored: newestFormat, meshFormat: 99 });
  });

  it("refuses older members even while its disk is full", () => {
    const { world, member } = cluster();
    world.entries.push(switchTo(7, "done"));
    vi.spyOn(member.deps.store, "requireFormat").mockImplementation(() => {
      throw new MicrocephError("DISK_FULL", "full");
    });
    enforceFormat(member);
    expect(world).toMatchObject({ stored: 6, meshFormat: 7 });
  });
});

it("accepts only a hold that the cluster can keep", () => {
  for (const value of ["auto", "7", "8"]) checkFormatSetting(value, 7);
  expect(() => checkFormatSetting("6", 7)).toThrow("cannot return to format 6");
  for (const value of ["", "hold", "4.0", "-1"])
    expect(() => checkFormatSetting(value, 4)).toThrow("must be");
});

it.each<[(number | undefined)[], number | undefined, number]>([
  [[7, 7, 8], undefined, 7],
  [[7, 6], undefined, 6],
  [[7, undefined], undefined, 6],
  [[7, 7], 6, 6],
  [[7], 9, 7],
])(
  "creates a cluster of nodes that support %j, with the hold %s, in format %i",
  (supported, hold, format) => {
    expect(foundingFormat(supported, hold)).toBe(format);
  },
);
