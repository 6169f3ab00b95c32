import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { daemonRemovedBy, deployedDaemons, placedDaemons } from "#control/services/placed-daemons.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { identitiesInUse } from "#features/access/nfs/placement.ts";
import { handle } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Entry, EntryState } from "#state/journal/types.ts";
import { daemonEntry } from "./daemon-entry.ts";

const entry = (revision: number, kind: string, body: Json, state: EntryState = "done"): Entry =>
  daemonEntry(revision, body, { kind, state });
const rgw = (port: number): Json => ({ type: "rgw", handle: "n1", port });
const off: Json = { type: "rgw", handle: "n1" };
const shown = (...entries: Entry[]): string[] =>
  placedDaemons(entries).map(({ type, body, open }) => `${type} ${body.port ?? null}${open ? " open" : ""}`);

it("the last decision about a daemon holds, and one that was given up is none", () => {
  const mgr = entry(2, kinds.daemon, { type: "mgr", handle: "n1" });
  expect(shown(mgr, entry(3, kinds.daemon, rgw(80)))).toEqual(["mgr null", "rgw 80"]);
  expect(shown(entry(3, kinds.daemon, rgw(80)), entry(4, kinds.daemon, rgw(81), "open"))).toEqual([
    "rgw 81 open",
  ]);
  expect(shown(entry(3, kinds.daemon, rgw(80)), entry(4, kinds.daemon, rgw(81), "abandoned"))).toEqual([
    "rgw 80",
  ]);
  expect(shown(entry(3, kinds.daemon, rgw(80)), entry(4, kinds.daemonOut, off, "open"))).toEqual([]);
});

it("an NFS gateway has its rank until it is taken off, and one from before there were any is placed again", () => {
  const told = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
  const nfs = (name: string, rank?: number): Json => ({
    ...{ type: "nfs", handle: name, ...told, ...(rank === undefined ? {} : { rank }) },
  });
  const out = { type: "nfs", handle: "n2", nfs: { cluster: "share", rank: 1 } };
  const both = [entry(3, kinds.daemon, nfs("n1")), entry(4, kinds.daemon, nfs("n2", 1))];
  const ranks = (...entries: Entry[]): [string, number][] =>
    [...identitiesInUse({ entries, isHost: (name) => name !== "n9" })].map(([name, { rank }]) => [
      name,
      rank,
    ]);
  const stranger = entry(5, kinds.daemon, nfs("n9", 2));
  expect(ranks(...both, stranger)).toEqual([["n2", 1]]);
  expect(ranks(...both, entry(6, kinds.daemonOut, out, "open"))).toEqual([["n2", 1]]);
  expect(ranks(...both, entry(6, kinds.daemonOut, out))).toEqual([]);
  const isCurrent = deployedDaemons(nfsKind, both).map(
    ({ config }) => nfsKind.fingerprint(config) === nfsKind.fingerprint(told),
  );
  expect(isCurrent).toEqual([false, true]);
});

it("a host takes its daemon off once that is done, and not when it was placed again since", () => {
  const n1 = handle("n1");
  const placed = entry(3, kinds.daemon, rgw(80));
  expect(daemonRemovedBy([placed, entry(4, kinds.daemonOut, off, "open")], "rgw", n1)).toBeNull();
  const gone = entry(4, kinds.daemonOut, off);
  expect(daemonRemovedBy([placed, gone], "rgw", n1)).toEqual({ generation: 1, revision: 4 });
  expect(daemonRemovedBy([placed, gone, entry(5, kinds.daemon, rgw(80), "open")], "rgw", n1)).toBeNull();
  expect(daemonRemovedBy([placed, gone], "rgw", handle("n2"))).toBeNull();
});

it("reads a decision about a service that only a later version knows", () => {
  expect(shown(entry(3, kinds.daemon, { type: "later", handle: "n1", port: 445 }))).toEqual(["later 445"]);
});
