import { refusedError } from "#ceph/command/arguments.ts";
import { share } from "#features/storage/share-volumes/share-schema.ts";
import type { checkForMassChange } from "#features/storage/snapshots/mass-changes/change-check.ts";
import type { checkUnchangedShares } from "#features/storage/snapshots/mass-changes/unchanged-shares.ts";
import { setPolicy } from "#features/storage/snapshots/scheduling/policies.ts";
import { Scheduler } from "#features/storage/snapshots/scheduling/scheduler.ts";
import type { Json } from "#ids/json.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { shareKey } from "./entry-keys.ts";
import { partialMember } from "./partial-member.ts";

export const signal = new AbortController().signal;
export const target = { kind: "share", name: "photos" } as const;
export const leader = "12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN";
export const photos = share.parse({
  name: "photos",
  fs: "shares",
  smb: true,
  nfs: false,
  writer: "smb",
  allUsers: true,
  users: [],
  readOnlyUsers: [],
  clients: [],
  quotaBytes: null,
  timeMachine: false,
  path: "/volumes/microceph-shares/photos/1234",
  createdAt: "2026-03-04T10:00:00.000Z",
});

export type Schedule = {
  schedule: string;
  start: string;
  active: boolean;
  retention: Record<string, number>;
};

/** A leader with one share, and a model of the manager's modules. */
export function cluster(
  checkShare: typeof checkForMassChange = async () => undefined,
  checkUnchanged: typeof checkUnchangedShares = async () => new Set(),
) {
  const state = {
    now: Date.parse("2026-03-04T10:30:00Z"),
    holder: leader,
    /** The newest format of each member. The release 9f8c854 publishes none. */
    services: { [shareKey("photos")]: photos } as Record<string, Json>,
    snapshots: [] as string[],
    schedules: [] as Schedule[],
    /** Every retention that Ceph had at some moment. */
    retentions: [] as object[],
    isModuleBroken: false,
    /** How often the module for schedules was enabled. */
    enablings: 0,
    commands: [] as string[],
    isListingBroken: false,
    hasFileSystem: true,
    fileSystemName: "shares",
    managers: ["20.2.0"],
    isFull: false,
    groupState: "active+clean",
    /** The pool whose placement group has `groupState`. The share's data is in pool 2. */
    affectedPool: 2,
    fill: 0.3,
    /** The fraction of the data pool that only snapshots hold. */
    clones: 1,
    secrets: new Map<string, string>(),
  };
  const changeSchedule = ([verb, ...args]: readonly string[]): Json => {
    const [first] = state.schedules;
    if (verb === "add")
      state.schedules.push({ schedule: args[1] ?? "", start: args[2] ?? "", active: true, retention: {} });
    if (verb === "remove") state.schedules = [];
    if (verb?.endsWith("activate") && first) first.active = verb === "activate";
    if (verb === "retention" && first) {
      for (const [, count, letter = ""] of (args[2] ?? "").matchAll(/(\d+)(\D)/g)) {
        if (args[0] === "add") first.retention[letter] = Number(count);
        else delete first.retention[letter];
      }
      state.retentions.push({ ...first.retention });
    }
    return structuredClone(state.schedules);
  };
  const run = async (words: readonly string[]): Promise<Json> => {
    const [, group, , verb, , , name = ""] = words;
    if (words[0] === "versions")
      return { mgr: Object.fromEntries(state.managers.map((one) => [`ceph version ${one} (0a1b)`, 1])) };
    state.commands.push(words.slice(0, 4).join(" "));
    if (["get", "subvolume"].includes(group ?? "") && !state.hasFileSystem)
      throw refusedError(words, { errno: "ENOENT", message: "not found" });
    if (group === "module" && state.isModuleBroken)
      throw refusedError(words, { errno: "ENOENT", message: "cannot load" });
    if (group === "module" && words[2] === "enable") state.enablings += 1;
    if (group === "snap-schedule" && (state.isModuleBroken || state.enablings === 0))
      throw refusedError(words, { errno: "ENOTSUP", message: "Module 'snap_schedule' is not enabled" });
    if (group === "module") return { enabled_modules: state.enablings > 0 ? ["snap_schedule"] : [] };
    if (group === "snap-schedule" && state.isFull) throw new Error("the module waits for free space");
    if (words[0] === "pg") {
      const sum = { num_objects: 9, num_object_clones: state.clones, num_whiteouts: 0 };
      return { pool_stats: [{ poolid: 2, stat_sum: sum }] };
    }
    if (group === "dump") {
      const mdsmap = { fs_name: state.fileSystemName, metadata_pool: 1, data_pools: [2], info: {} };
      return { standbys: [], filesystems: [{ id: 1, mdsmap }] };
    }
    if (group === "snap-schedule") return changeSchedule(words.slice(2));
    if (verb === "ls" && state.isListingBroken) throw new Error("the snapshots cannot be listed");
    if (verb === "create") state.snapshots.push(name);
    if (verb === "rm") state.snapshots = state.snapshots.filter((one) => one !== name);
    return state.snapshots.map((one) => ({ name: one }));
  };
  const member = partialMember({
    self: leader,
    isMember: () => true,
    quorum: { report: () => ({ ok: true, holder: state.holder }) },
    cephView: {
      answers: true,
      get stamp() {
        return String(state.hasFileSystem);
      },
      get maps() {
        return { pools: [1, 2].map((id) => ({ id, name: `pool${id}`, isFull: state.isFull || undefined })) };
      },
      get groupStates() {
        return [state.groupState];
      },
    },
    document: {
      view: () => ({ services: state.services, nodes: {} }),
      setService: (key, value) => {
        if (value === null) delete state.services[key];
        else state.services[key] = value;
      },
    },
    journal: { entries: () => [] },
    deps: {
      now: () => state.now,
      steadyNow: () => state.now,
      log: { warn: () => undefined },
      cephNode: {
        deps: { paths: {} },
        commands: {
          run,
          secret: async (key) => state.secrets.get(key),
          secrets: async () => new Map(state.secrets),
          setSecret: async (key, value) => void state.secrets.set(key, value),
          removeSecret: async (key) => void state.secrets.delete(key),
          placementGroups: async () => [{ pool: state.affectedPool, state: state.groupState }],
          mgrStat: async () => ({ available: true }),
          osdDf: async () => [{ id: 1, sizeKiB: 100, availableKiB: 100 - 100 * state.fill }],
          osdDump: async () => ({ fullRatio: 0.95 }),
          osdTree: async () => ({ osds: [{ id: 1, up: true }] }),
        },
      },
    },
  });
  const scheduler = new Scheduler(
    member,
    (name) => checkShare(member, name, signal),
    (names) => checkUnchanged(member, names, signal),
  );
  const advance = async (minutes: number): Promise<void> => {
    state.now += minutes * 60_000;
    await scheduler.watchOutages(commandsOf(member), signal);
    return scheduler.run(signal);
  };
  const keep = async (text: string): Promise<void> => {
    await setPolicy(member, target, { keep: text, confirmed: false }, signal);
    await advance(0);
  };
  return { state, member, ceph: { run }, advance, keep };
}
