import { describe, expect, it } from "vitest";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { kinds } from "#control/decisions.ts";
import { monitorStartMs, quorumConditions } from "#features/lifecycle/members/quorum-conditions.ts";
import { MonitorWatch } from "#node/member/monitors/monitor-watch.ts";
import type { Entry } from "#state/journal/types.ts";

const monitor = (handle: string, state: Entry["state"]): Entry =>
  ({ kind: kinds.monitor, state, body: { handle, address: "10.0.0.1", monmapEpoch: 1 } }) as unknown as Entry;

describe("monitors that are wanted", () => {
  it("are told from those in quorum, with those that are still being made", () => {
    let now = 0;
    const entries = [monitor("n1", "done"), monitor("n2", "open"), monitor("n3", "abandoned")];
    const watch = new MonitorWatch({ entries: () => entries, staying: () => 3, now: () => now });
    expect(watch.counts).toBeNull();
    watch.note(["n1"]);
    now = 5_000;
    // An election in between is no start.
    watch.note(null);
    expect(watch.counts).toBeNull();
    watch.note(["n1"]);
    now = 70_000;
    expect(watch.counts).toEqual({ wanted: 3, missing: ["n2"], shortMs: 70_000 });
    watch.note(["n1", "n2", "n3"]);
    expect(watch.counts).toEqual({ wanted: 3, missing: [], shortMs: 0 });
  });
});

describe("conditions of seats", () => {
  const member = (name: string, change = {}) => ({
    name,
    handle: name,
    presence: "alive",
    maintenance: false,
    ...change,
  });
  const mesh = (monitors: MeshStatus["monitors"], ...members: object[]) =>
    ({ monitors, members }) as unknown as MeshStatus;
  const codes = (status: MeshStatus, shortMs: number): string[] =>
    quorumConditions(status, shortMs).map(({ code }) => code);

  it("say that one monitor of three is left, although Ceph counts one of one, once a start would be over", () => {
    const one = { wanted: 3, total: 1, inQuorum: 1, missing: ["n1"] };
    const status = mesh(one, member("n1"), member("n2"), member("n3"));
    expect(codes(status, monitorStartMs - 1)).toEqual([]);
    expect(quorumConditions(status, monitorStartMs)).toMatchObject([
      {
        ...{ code: "MONITORS_FEW", severity: "warning" },
        text: "1 of 3 monitors are in quorum (n1 missing), and Ceph tolerates no further failure; for details, run: microceph explain mon",
      },
    ]);
    expect(codes(mesh({ ...one, total: 3, inQuorum: 3 }, member("n1")), monitorStartMs)).toEqual([]);
  });

  it("name what helps where its host is dead", () => {
    const four = { wanted: 5, total: 5, inQuorum: 4, missing: ["n5"] };
    const [condition] = quorumConditions(mesh(four, member("n5", { presence: "failed" })), monitorStartMs);
    expect(condition?.text).toBe(
      "4 of 5 monitors are in quorum (n5 missing), and Ceph tolerates the failure of 1 more; if only the system disk of n5 has failed, install MicroCeph Mesh on a new disk without erasing the data disks, admit the host, and run `microceph cluster take-back n5`; only if n5 is permanently lost, run: microceph cluster remove n5 --dead",
    );
  });

  it("omit only the maintenance that a shutdown began", () => {
    const status = mesh(null, member("n1", { maintenance: true }), member("n2", { maintenance: true }));
    expect(quorumConditions(status, 0, (handle) => handle === "n1").map(({ text }) => text)).toEqual([
      expect.stringContaining("n2 is in maintenance"),
    ]);
  });

  it("name who is in maintenance, and how it ends", () => {
    const status = mesh(null, member("n1"), member("n2", { maintenance: true }));
    expect(quorumConditions(status, 0)).toMatchObject([
      {
        ...{ code: "IN_MAINTENANCE", severity: "info" },
        text: "n2 is in maintenance; when you are done, run: microceph cluster maintenance exit n2",
      },
    ]);
  });

  it("ask nobody to end the maintenance of a host that reboots", () => {
    const status = mesh(null, member("n1"), member("n2", { maintenance: true, rebooting: true }));
    expect(quorumConditions(status, 0).map(({ text }) => text)).toEqual([
      "n2 is in maintenance; the maintenance ends by itself when n2 has started again",
    ]);
  });
});
