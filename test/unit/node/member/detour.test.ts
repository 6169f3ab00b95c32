import { pino } from "pino";
import { beforeEach, expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { osdId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { Detour, type DetourDeps } from "#node/member/network/detour.ts";

/** As Ceph 20 prints the least step. */
const least = 0.0000152587890625;
/** Of osd.0 to osd.2, which are this node's, and of osd.3. */
let affinities: number[];
/** The monitors' `config-key` store. */
let configKeys: Record<string, string>;
let strategy: string;
/** What else the monitors' map says. */
let monmap: Record<string, Json>;
let commands: string[];
/** The answer to the command with this number is lost, after Ceph has done it. */
let lostAnswer: number;
let broken: { here: boolean; elsewhere: boolean };
/** Whether the other end is silent although nobody tells that it lives. */
let isSilent: boolean;
let stored: Map<string, Json>;
let clock: number;
let wakes: number[];

async function run(words: readonly string[]): Promise<Json> {
  const command = words.join(" ");
  commands.push(command);
  const [, osd, value] = /^osd primary-affinity osd\.(\d+) (\S+)$/.exec(command) ?? [];
  if (osd !== undefined) affinities[Number(osd)] = Math.floor(Number(value) * 65536) / 65536;
  if (command.startsWith("mon set election_strategy")) strategy = words[3] ?? "";
  const [, verb, key = "", text = ""] = words[0] === "config-key" ? words : [];
  if (verb === "set") configKeys[key] = text;
  if (verb === "rm") delete configKeys[key];
  if (commands.length === lostAnswer) throw new MicrocephError("DEADLINE_EXCEEDED", "no answer");
  const election_strategy = ["classic", "disallow", "connectivity"].indexOf(strategy) + 1;
  if (verb === "dump") return { ...configKeys };
  if (command === "mon dump") return { election_strategy, ...monmap };
  return { osds: affinities.map((primary_affinity, id) => ({ osd: id, primary_affinity })) };
}

/** A run of the daemon; the result looks once. */
function started(): () => Promise<void> {
  const detour = new Detour({
    ceph: () => ({ run }),
    osds: async () => [0, 1, 2].map(osdId),
    isBypassed: () => affinities.slice(0, 3).includes(least),
    unreached: () => (broken.here ? [peerId(`12D3KooW${"b".repeat(44)}`)] : []),
    mayBeCutOff: () => isSilent,
    isBrokenElsewhere: () => broken.elsewhere,
    needsConnectivity: async () => strategy === "classic",
    store: {
      get: (key: string) => stored.get(key),
      put: (key: string, value: Json) => void stored.set(key, value),
      delete: (key: string) => void stored.delete(key),
    } as DetourDeps["store"],
    steadyNow: () => clock,
    later: (ms) => void wakes.push(ms),
    log: pino({ level: "silent" }),
  });
  return () => detour.reconcile(new AbortController().signal);
}

/** The link is whole from now on; `ms` later it is looked at again. */
async function whole(reconcile: () => Promise<void>, ms: number): Promise<void> {
  broken = { here: false, elsewhere: false };
  await reconcile();
  clock += ms;
  await reconcile();
}

beforeEach(() => {
  affinities = [1, 0.5, 0, 1];
  configKeys = {};
  strategy = "classic";
  monmap = {};
  isSilent = false;
  commands = [];
  lostAnswer = 0;
  broken = { here: true, elsewhere: false };
  stored = new Map();
  clock = 0;
  wakes = [];
});

it("asks Ceph nothing while all links work", async () => {
  await whole(started(), 60_000);
  expect([commands, wakes]).toEqual([[], []]);
});

it("changes the elections first, then the affinity of this node's OSDs, including an operator's value", async () => {
  await started()();
  expect(commands[0]).toBe("mon set election_strategy connectivity");
  expect(affinities).toEqual([least, least, 0, 1]);
});

it("raises an operator's affinity while two other hosts cannot reach each other, then restores it", async () => {
  broken = { here: false, elsewhere: true };
  await started()();
  expect(affinities).toEqual([1, 1 - least, 1 - least, 1]);
  const reconcile = started();
  await whole(reconcile, 59_999);
  expect(affinities[1]).toBe(1 - least);
  await whole(reconcile, 1);
  expect([affinities, configKeys, stored.size]).toEqual([[1, 0.5, 0, 1], {}, 0]);
});

it("restores the value that the operator set last, to the exact step", async () => {
  const reconcile = started();
  await reconcile();
  const third = Math.floor(0.3 * 65536) / 65536;
  [affinities[0], affinities[1]] = [third, 1];
  await reconcile();
  expect(affinities).toEqual([least, least, 0, 1]);
  await whole(reconcile, 60_000);
  expect([affinities, configKeys]).toEqual([[third, 1, 0, 1], {}]);
});

it("restores the operator's value on another host, after the disk has moved there", async () => {
  await started()();
  stored = new Map();
  await whole(started(), 20_000);
  expect(affinities).toEqual([1, 0.5, 0, 1]);
});

it("takes one back after the other once the link is whole, however long it was broken", async () => {
  const reconcile = started();
  await reconcile();
  clock += 600_000;
  await whole(reconcile, 19_999);
  expect([strategy, affinities[0], Math.min(...wakes)]).toEqual(["connectivity", least, 1]);
  await whole(reconcile, 1);
  expect([strategy, affinities[0], wakes.at(-1)]).toEqual(["connectivity", 1, 40_000]);
  await whole(reconcile, 40_000);
  expect([strategy, affinities, stored.size]).toEqual(["classic", [1, 0.5, 0, 1], 0]);
});

it("keeps both while the other end is silent and no witness is there, also after a restart", async () => {
  await started()();
  isSilent = true;
  const reconcile = started();
  await whole(reconcile, 600_000);
  expect([strategy, affinities[0]]).toEqual(["connectivity", least]);
  isSilent = false;
  await whole(reconcile, 60_000);
  expect([strategy, affinities[0]]).toEqual(["classic", 1]);
});

it("has an OSD be primary again that came here bypassed", async () => {
  affinities = [least, 1, 1, least];
  await whole(started(), 20_000);
  expect(affinities).toEqual([1, 1, 1, least]);
});

it.each<[string, Record<string, Json>]>([
  ["disallow", {}],
  ["connectivity", { stretch_mode: true }],
  ["connectivity", { disallowed_leaders: "n3" }],
  ["connectivity", { "disallowed_leaders: ": "n3" }],
])("leaves what a person has set meanwhile: %s %j", async (chosen, map) => {
  const reconcile = started();
  await reconcile();
  [strategy, monmap, affinities[0]] = [chosen, map, 0.25];
  await whole(reconcile, 60_000);
  expect([strategy, affinities[0], stored.size]).toEqual([chosen, 0.25, 0]);
});

it("leaves monitors that elected by connectivity before", async () => {
  strategy = "connectivity";
  const reconcile = started();
  await reconcile();
  await whole(reconcile, 60_000);
  expect(strategy).toBe("connectivity");
});

it("is primary again at once when two others miss each other, and leaves their elections alone", async () => {
  const reconcile = started();
  await reconcile();
  broken = { here: false, elsewhere: true };
  await reconcile();
  expect(affinities[0]).toBe(1);
  clock += 60_000;
  await reconcile();
  expect(strategy).toBe("connectivity");
});

const commandNumbers = Array.from({ length: 13 }, (_, index) => index + 1);

it.each(commandNumbers)("leaves nothing behind when the daemon ends at command %i", async (at) => {
  lostAnswer = at;
  const reconcile = started();
  await expect(reconcile().then(() => whole(reconcile, 60_000))).rejects.toThrow("no answer");
  await whole(started(), 60_000);
  expect([strategy, affinities, configKeys, stored.size]).toEqual(["classic", [1, 0.5, 0, 1], {}, 0]);
});
