// One value of each kind of entry, and the edits that an owner can make to it.

import { servedShares } from "#features/access/smb/served.ts";
import { defaultPlan } from "#features/protection/backup/targets/stored-targets.ts";
import { clientListsOf, withClientLists } from "#features/storage/share-volumes/client-lists.ts";
import { canWrite, withDeniedUsers, withWriter, writerOf } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { exportKey, policyKey, shareKey } from "#test/support/entry-keys.ts";
import { alice, sampleShare } from "../../features/access/shares/samples.ts";
import { peer } from "./fixture.ts";

// biome-ignore lint/suspicious/noExplicitAny: one table holds the JSON values of all kinds, and the document checks each against its schema
type Value = any;

interface Aspect {
  readonly choices: readonly unknown[];
  get(value: Value): unknown;
  set(value: Value, choice: Value): Value;
  /** What the value permits. A merge must permit nothing that an editor of this aspect has refused. */
  allows?(value: Value): string[];
  /** The aspects whose concurrent edit may overrule this one. */
  readonly yieldsTo?: readonly string[];
}

export interface Sample {
  readonly key: string;
  readonly value: Value;
  readonly aspects: Readonly<Record<string, Aspect>>;
}

const property = (name: string, choices: readonly unknown[], allows?: Aspect["allows"]): Aspect => ({
  choices,
  get: (value) => value[name],
  set: (value, choice) => ({ ...value, [name]: choice }),
  ...(allows && { allows }),
});
const whole = (key: string, ...choices: Value[]): Sample => ({
  key,
  value: choices[0],
  aspects: { value: { choices, get: (value) => value, set: (_, choice) => choice } },
});

const clientChoices = [[], ["10.0.0.0/24"], ["10.0.0.1"], ["10.0.0.2", "10.0.1.1"]];
const admitted = (list: readonly string[]): string[] =>
  ["10.0.0.1", "10.0.0.2", "10.0.1.1", "192.0.2.1"].filter(
    (client) =>
      list.length === 0 ||
      list.includes(client) ||
      (list.includes("10.0.0.0/24") && client.startsWith("10.0.0.")),
  );
const shareClients = (protocol: "smb" | "nfs"): Aspect => ({
  choices: clientChoices,
  get: (share) => clientListsOf(share)[protocol],
  set: (share, list) => withClientLists(share, { ...clientListsOf(share), [protocol]: list }),
  allows: (share) => admitted(clientListsOf(share)[protocol]),
  yieldsTo: [protocol],
});

const users = ["alice", "bob", "carol"];
function rightsOf(share: Share, names: readonly string[]): string[] {
  const [{ readers = [], writers = [] } = {}] = servedShares(
    [withWriter(share, "smb", "root")],
    names.map((name) => ({ name })),
  );
  return [
    ...[...readers, ...writers].map((name) => `${name} reads`),
    ...writers.map((name) => `${name} writes`),
  ];
}
const shareUser = (name: string): Aspect => ({
  choices: ["users", "readOnlyUsers", "deniedUsers", "neither"],
  get: (share) => ["users", "readOnlyUsers", "deniedUsers"].filter((list) => share[list]?.includes(name)),
  set: (share, choice) => {
    const listed = (list: string) => [
      ...(share[list] ?? []).filter((one: string) => one !== name),
      ...(list === choice ? [name] : []),
    ];
    const granting = { ...share, users: listed("users"), readOnlyUsers: listed("readOnlyUsers") };
    return withDeniedUsers(granting, listed("deniedUsers"));
  },
  allows: (share) => rightsOf(share, [name]),
  yieldsTo: ["allUsers"],
});
const share = (name: string, allUsers: boolean): Sample => ({
  key: shareKey(name),
  value: sampleShare({ name, allUsers, nfs: true, users: ["alice"], readOnlyUsers: ["bob"] }),
  aspects: {
    ...Object.fromEntries(users.map((user) => [user, shareUser(user)])),
    allUsers: {
      ...property("allUsers", [true, false], (value) => rightsOf(value, ["dave"])),
      yieldsTo: users,
    },
    smbClients: shareClients("smb"),
    nfsClients: shareClients("nfs"),
    smb: property("smb", [true, false], ({ smb }) => (smb ? ["on"] : [])),
    writer: {
      choices: ["smb", "nfs", "both"],
      get: writerOf,
      set: (value, writer) => withWriter(value, writer, "root"),
      allows: (value) => (canWrite(value, "nfs") ? ["NFS writes"] : []),
      yieldsTo: ["nfsClients"],
    },
    quotaBytes: property("quotaBytes", [null, 1, 2]),
    timeMachine: property("timeMachine", [true, false]),
  },
});

export const sampleExport = {
  id: 7,
  pseudo: "/a",
  fs: "shares",
  path: "/",
  readOnly: false,
  squash: "root",
  clients: [],
};

const planPart = (name: string, choices: readonly unknown[], allows?: Aspect["allows"]): Aspect => ({
  choices,
  get: ({ plan }) => plan[name],
  set: (target, choice) => ({ ...target, plan: { ...target.plan, [name]: choice } }),
  ...(allows && { allows }),
});
/** The ages in days of the daily copies that a rule such as `7d,4w` deletes. */
const deleted = (keep: string | null): string[] =>
  [3, 10, 20].filter((age) => keep !== null && age > Number.parseInt(keep, 10)).map(String);

const pinned = (n: number): Aspect => ({
  choices: ["targets", "off", "neither"],
  get: (spec) => ["targets", "off"].filter((list) => spec[list].includes(peer(n))),
  set: (spec, choice) => {
    const listed = (list: string) => [
      ...spec[list].filter((one: string) => one !== peer(n)),
      ...(list === choice ? [peer(n)] : []),
    ];
    return { targets: listed("targets"), off: listed("off") };
  },
});
const placed = { targets: [], count: 1 };
const placement: Aspect = {
  choices: [placed, { targets: [peer(1)], count: 1 }, { targets: [peer(2)], count: 1 }],
  get: ({ targets, count }) => ({ targets, count }),
  set: (spec, choice) => ({ ...spec, ...choice }),
};
const service = (key: string, value: object, aspects: Sample["aspects"] = {}): Sample => ({
  key,
  value: { ...placed, ...value },
  aspects: { placement, ...aspects },
});
const port = property("port", [1001, 1002, 1003]);
const page = (port: number) => ({ port, generation: "1" });
const client = {
  kind: "linux",
  pool: null,
  fs: "shares",
  folder: null,
  mount: null,
  image: null,
  addresses: [],
};
const firstMonitor = {
  peer: peer(1),
  address: "10.0.0.1",
  publicNetwork: "10.0.0.0/24",
  clusterNetwork: "10.0.0.0/24",
  v2Only: false,
};

export const samples: readonly Sample[] = [
  share("photos", false),
  share("media", true),
  whole("home-folders", { isEnabled: true }, { isEnabled: false }),
  {
    key: exportKey("/a"),
    value: sampleExport,
    aspects: {
      clients: property("clients", clientChoices, ({ clients }) => admitted(clients)),
      readOnly: property("readOnly", [true, false], ({ readOnly }) => (readOnly ? [] : ["write"])),
      squash: property("squash", ["none", "root", "all"], ({ squash }) =>
        squash === "all" ? [] : ["own identity", ...(squash === "none" ? ["root"] : [])],
      ),
    },
  },
  {
    key: "user.alice",
    value: alice,
    aspects: {
      uid: property("uid", [60_601, 60_700, 60_701]),
      passwordSetAt: property("passwordSetAt", ["2026-02-01T00:00:00.000Z", "2026-03-01T00:00:00.000Z"]),
    },
  },
  {
    key: policyKey({ kind: "share", name: "photos" }),
    value: { target: "share:photos", fs: "shares", keep: "7d", notBefore: 0 },
    aspects: {
      keep: property("keep", [null, "2d", "7d", "14d"], ({ keep }) => [
        ...deleted(keep),
        ...(keep ? ["runs"] : []),
      ]),
      notBefore: property("notBefore", [1, 2]),
    },
  },
  {
    key: "backup.target.usb",
    value: {
      name: "usb",
      id: "0123456789ab",
      kind: "directory",
      url: "/mnt",
      addedAt: alice.passwordSetAt,
      plan: defaultPlan,
    },
    aspects: {
      keep: planPart("keep", ["2d,4w", "7d,4w,12mo", "14d"], ({ plan }) => deleted(plan.keep)),
      exclude: planPart("exclude", [[], ["share:a"], ["share:a", "share:b"]], ({ plan }) => plan.exclude),
      at: planPart("at", ["02:00", "03:00", "04:00"]),
    },
  },
  whole("no-virtual-ip", true),
  {
    key: "lan-name",
    value: { enabled: true, name: null, domain: null },
    aspects: { enabled: property("enabled", [true, false]), name: property("name", [null, "nas", "attic"]) },
  },
  {
    key: "update.policy",
    value: { channel: "stable", isHeld: false },
    aspects: {
      channel: property("channel", ["candidate", "edge"]),
      isHeld: property("isHeld", [true, false]),
    },
  },
  whole(
    "update.source",
    ...["/mnt/a", "/mnt/b", "/mnt/c"].map((location) => ({
      location,
      key: "mA==",
      setAt: "2026-12-30T00:00:00Z",
    })),
  ),
  whole("update.declined", ...[1, 2, 3].map((day) => ({ at: `2026-12-0${day}T00:00:00Z` }))),
  ...["mon", "mgr", "mds"].map((key) => ({
    key,
    value: { targets: [peer(1)], off: [] },
    aspects: { first: pinned(1), second: pinned(2) },
  })),
  service("rgw", { port: 80 }, { port }),
  service(
    "nfs",
    { cluster: "nfs", bind: null, minVersion: 1, port: 2049 },
    { port, minVersion: property("minVersion", [1, 2]) },
  ),
  service(
    "smb",
    { port: 445, serverName: "NAS" },
    { port, serverName: property("serverName", ["NAS", "ATTIC"]) },
  ),
  service(
    "ingress",
    { port: 80, vip: "10.0.0.9", prefix: 24 },
    { port, vip: property("vip", ["10.0.0.8", "10.0.0.7"]) },
  ),
  service("rbd-mirror", {}),
  service("cephfs-mirror", {}),
  {
    key: "ui",
    value: page(7480),
    aspects: {
      spec: {
        choices: [page(7481), page(7482), { port: null }],
        get: (spec) => spec,
        set: (_, choice) => choice,
        allows: ({ port }) => (port === null ? [] : ["sign-in"]),
      },
    },
  },
  whole("dashboard", { port: 1 }, { port: 2 }, { port: 3 }),
  whole("prometheus", { port: 1 }, { port: 2 }, { port: 3 }),
  whole("remote.attic", "first import", "second import", "third import"),
  whole(
    "placement",
    ...[true, false].map((control) => ({ mode: "reconcile", members: { n1: { control } } })),
  ),
  whole("first-monitor", firstMonitor, { ...firstMonitor, v2Only: true }),
  {
    key: "connect.laptop",
    value: client,
    aspects: {
      record: {
        choices: [client, { ...client, addresses: ["10.0.0.1"] }, { confined: client }],
        get: (record) => record,
        set: (_, choice) => choice,
        allows: (record) => ("confined" in record ? [] : ["the whole pool"]),
      },
    },
  },
];
