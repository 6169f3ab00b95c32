import { describe, expect, it } from "vitest";
import {
  afterRolling,
  keysHeldBack,
  knowsNewerKeys,
  nextRelease,
  planMissed,
  planRolling,
  type RollingFacts,
  type RunningDaemon,
  refusedLeap,
  releaseOf,
  releaseWarnings,
  shortVersion,
  withoutNewerKeys,
} from "#ceph/plan/rolling.ts";

const old = "ceph version 16.2.15 (618f44) pacific (stable)";
const fresh = "ceph version 18.2.7 (6b0e98) reef (stable)";

function daemon(type: RunningDaemon["type"], id: string, change: Partial<RunningDaemon> = {}): RunningDaemon {
  return { type, id, host: id, running: old, active: false, down: false, ...change };
}

function facts(change: Partial<RollingFacts> = {}): RollingFacts {
  return {
    services: ["rgw", "rbd-mirror", "cephfs-mirror", "nfs"],
    daemons: [
      daemon("rgw", "n1"),
      daemon("mds", "n1", { active: true }),
      daemon("mds", "n2"),
      daemon("osd", "10", { host: "n1" }),
      daemon("osd", "2", { host: "n1" }),
      daemon("osd", "1", { host: "n2" }),
      daemon("mgr", "n1", { active: true }),
      daemon("mgr", "n2"),
      daemon("mon", "n2"),
      daemon("mon", "n1"),
    ],
    installed: new Map([
      ["n1", fresh],
      ["n2", fresh],
    ]),
    requiredRelease: "pacific",
    ...change,
  };
}
const names = (steps: readonly { type: string; id: string }[]): string =>
  steps.map(({ type, id }) => `${type}.${id}`).join(" ");

describe("planMissed", () => {
  const planned = planRolling(facts(), false);
  const withLate = (change: Partial<RunningDaemon>): RollingFacts =>
    facts({
      daemons: [
        ...facts().daemons,
        daemon("rgw", "n2", change),
        daemon("osd", "3", { host: "n2", ...change }),
      ],
    });

  it("adds the outdated daemons that the plan lacks, and repeats no planned restart", () => {
    expect(names(planMissed(withLate({}), false, planned))).toBe("osd.3 rgw.n2");
  });

  it("leaves out daemons that are stopped or that started with the installed version", () => {
    expect(planMissed(withLate({ down: true }), true, planned)).toEqual([]);
    expect(planMissed(withLate({ running: fresh }), false, planned)).toEqual([]);
  });

  it("adds up-to-date daemons when all daemons restart, because they have read the former settings", () => {
    expect(names(planMissed(withLate({ running: fresh }), true, planned))).toBe("osd.3 rgw.n2");
  });

  it("leaves out a daemon that was added after the settings changed", () => {
    const earlier = { n2: ["osd.3"] };
    expect(names(planMissed(withLate({ running: fresh }), true, planned, earlier))).toBe("osd.3");
  });

  it.each([true, false])("adds a daemon that has been starting since before the plan (all: %s)", (all) => {
    const starting = [daemon("rbd-mirror", "n1"), daemon("rbd-mirror", "n2")];
    const earlier = { n1: ["rbd-mirror.n1"], n2: [] };
    expect(names(planMissed(facts({ starting }), all, planned, earlier))).toBe("rbd-mirror.n1");
  });

  it("does not restart a gateway again after it has followed the virtual IP", () => {
    const daemons = [daemon("nfs", "n2", { running: "6.5", installed: "6.5" })];
    expect(planMissed(facts({ daemons }), true, [{ type: "nfs", id: "n1" }])).toEqual([]);
  });
});

describe("planRolling", () => {
  it("restarts monitors, managers, OSDs host by host, metadata servers, gateways; standbys before the active", () => {
    expect(names(planRolling(facts(), false))).toBe(
      "mon.n1 mon.n2 mgr.n2 mgr.n1 osd.2 osd.10 osd.1 mds.n2 mds.n1 rgw.n1",
    );
  });

  it("leaves alone what runs what its host has installed, unless all are asked for", () => {
    const half = facts({
      installed: new Map([
        ["n1", old],
        ["n2", fresh],
      ]),
    });
    expect(names(planRolling(half, false))).toBe("mon.n2 mgr.n2 osd.1 mds.n2");
    expect(planRolling(half, true)).toHaveLength(10);
  });

  it("leaves alone what does not run: it may have been stopped on purpose", () => {
    const { daemons } = facts();
    const stopped = daemons.map((one) => (one.id === "10" ? { ...one, down: true } : one));
    expect(names(planRolling(facts({ daemons: stopped }), true))).not.toContain("osd.10");
    // It counts all the same for what may join from then on.
    const old = stopped.map((one) => (one.id === "10" ? { ...one, host: "n9" } : one));
    expect(nextRelease(facts({ daemons: old }))).toBeNull();
  });

  it("restarts mirrors and NFS gateways last; a gateway by what its own host says of it", () => {
    const nfs = { running: "nfs-ganesha 4.3", installed: "nfs-ganesha 4.3" };
    const daemons = [
      daemon("nfs", "n2", { ...nfs, running: "an earlier one" }),
      daemon("nfs", "n1", nfs),
      daemon("cephfs-mirror", "n1"),
      daemon("rbd-mirror", "n1"),
      daemon("rgw", "n1"),
    ];
    expect(names(planRolling(facts({ daemons }), false))).toBe(
      "rgw.n1 rbd-mirror.n1 cephfs-mirror.n1 nfs.n2",
    );
    expect(names(planRolling(facts({ daemons }), true))).toMatch(/nfs\.n1 nfs\.n2$/);
    expect(planRolling(facts({ daemons }), false).at(-1)).toMatchObject({ installed: nfs.installed });
    expect(refusedLeap(facts({ daemons }))).toBeNull();
  });

  it("leaves out hosts that do not answer", () => {
    expect(names(planRolling(facts({ installed: new Map([["n2", fresh]]) }), true))).toBe(
      "mon.n2 mgr.n2 osd.1 mds.n2",
    );
  });
});

describe("the release that all OSDs will run", () => {
  it("is the newer one, once every host has it", () => {
    expect(nextRelease(facts())).toBe("reef");
    expect(nextRelease(facts({ installed: new Map([["n1", fresh]]) }))).toBeNull();
    expect(nextRelease(facts({ requiredRelease: "reef" }))).toBeNull();
    expect(nextRelease(facts({ requiredRelease: "squid" }))).toBeNull();
    expect(nextRelease(facts({ daemons: [] }))).toBeNull();
    expect(
      nextRelease(
        facts({
          installed: new Map([
            ["n1", "garbage"],
            ["n2", "garbage"],
          ]),
        }),
      ),
    ).toBeNull();
  });
});

describe("keys of the newer kind", () => {
  const version = (number: string, name: string): string =>
    `ceph version ${number} (6b0e98) ${name} (stable)`;
  it.each([
    ["16.2.15", false],
    ["18.2.7", false],
    ["19.2.5", false],
    ["19.2.6", true],
    ["20.2.3", false],
    ["20.2.4", true],
    ["20.3.0", true],
    ["21.1.1", true],
    ["garbage", false],
  ])("are known to %s: %s", (number, known) => {
    expect(knowsNewerKeys(version(number, "any"))).toBe(known);
  });

  it("wait for whoever runs, or has installed, what cannot read them", () => {
    const tentacle = version("20.2.4", "tentacle");
    const daemons = [daemon("mon", "n1", { running: tentacle }), daemon("osd", "1", { host: "n2" })];
    const installed = new Map([["n1", tentacle]]);
    expect(withoutNewerKeys(facts({ daemons, installed }))).toEqual(["osd.1"]);
    expect(withoutNewerKeys(facts({ daemons: daemons.slice(0, 1), installed }))).toEqual([]);
    installed.set("n2", fresh);
    expect(withoutNewerKeys(facts({ daemons: daemons.slice(0, 1), installed }))).toEqual(["n2"]);
  });

  it("are not promised while a daemon whose host is away stays behind, and that is said", () => {
    const daemons = [daemon("mon", "n1"), daemon("osd", "1", { host: "n2" })];
    const now = facts({ daemons, installed: new Map([["n1", version("20.2.4", "tentacle")]]) });
    const behind = withoutNewerKeys(afterRolling(now));
    expect(keysHeldBack(now, behind)).toEqual([
      expect.stringContaining("on osd.1 cannot read that type. Install"),
    ]);
    expect(keysHeldBack(now, [])).toEqual([]);
    // Nobody has asked for them.
    expect(keysHeldBack(facts(), withoutNewerKeys(facts()))).toEqual([]);
  });

  it("are not taken to a version that cannot read them", () => {
    const daemons = [daemon("mon", "n1", { running: version("19.2.6", "squid") })];
    const to = (number: string) =>
      refusedLeap(
        facts({
          daemons,
          installed: new Map([["n1", version(number, "tentacle")]]),
          requiredRelease: "squid",
        }),
      );
    expect(to("20.2.3")).toContain(
      "cannot read keys of the newer type (aes256k). Install Ceph 19.2.6 or a later 19.x, or 20.2.4 or later",
    );
    expect(to("20.2.4")).toBeNull();
  });
});

describe("what must not run", () => {
  const installedEverywhere = (version: string) =>
    facts({
      installed: new Map([
        ["n1", version],
        ["n2", version],
      ]),
    });

  it("is more than two releases ahead, or any behind", () => {
    expect(refusedLeap(facts())).toBeNull();
    expect(refusedLeap(installedEverywhere(old))).toBeNull();
    expect(refusedLeap(installedEverywhere("ceph version 19.2.3 (c92aeb) squid (stable)"))).toContain(
      "two releases",
    );
    expect(refusedLeap(installedEverywhere("ceph version 15.2.17 (8a8282) octopus (stable)"))).toContain(
      "cannot be downgraded",
    );
  });

  it("is measured from what OSDs are still allowed to be", () => {
    const later = installedEverywhere(fresh);
    expect(refusedLeap({ ...later, requiredRelease: "octopus" })).toContain("the cluster is at octopus");
    expect(refusedLeap({ ...later, requiredRelease: "" })).toBeNull();
    expect(refusedLeap(installedEverywhere("garbage"))).toBeNull();
  });
});

describe("Ceph 21", () => {
  const tentacle = "ceph version 20.2.4 (7f7937) tentacle (stable - RelWithDebInfo)";
  const umbrella = "ceph version 21.2.0 (0a1b2c) umbrella (dev - RelWithDebInfo)";
  const upgrade = (running: string, installed: string): RollingFacts => ({
    services: [],
    daemons: [daemon("mon", "n1", { running }), daemon("osd", "0", { host: "n1", running })],
    installed: new Map([["n1", installed]]),
    requiredRelease: releaseOf(running) ?? "",
  });

  it.each([umbrella, "ceph version 21.2.0 (0a1b2c) dev (dev)", "ceph version 21.2.0-dev (0a1b2c)"])(
    "is recognized in %s",
    (version) => {
      expect(refusedLeap(upgrade(tentacle, version))).toBeNull();
      expect(nextRelease(upgrade(tentacle, version))).toBe("umbrella");
    },
  );

  it("is reached from Ceph 18 only by way of 19 or 20", () => {
    expect(refusedLeap(upgrade(fresh, umbrella))).toContain("Upgrade to Ceph 19 or 20 first.");
    expect(refusedLeap(upgrade(old, umbrella))).toContain("Upgrade to Ceph 18 first.");
    expect(refusedLeap(upgrade("ceph version 19.2.3 (c92aeb) squid (stable)", umbrella))).toBeNull();
  });

  it("is announced as untested and as changing the placement groups", () => {
    expect(releaseWarnings(upgrade(tentacle, umbrella)).join(" ")).toMatch(
      /not been tested.*mon_target_pg_per_osd 100/,
    );
    expect(releaseWarnings(upgrade(umbrella, umbrella))).toEqual([]);
    expect(releaseWarnings(upgrade(fresh, tentacle))).toEqual([]);
  });
});

it("a version is shown without what only Ceph's developers need", () => {
  expect([shortVersion(fresh), shortVersion("whatever")]).toEqual(["18.2.7", "whatever"]);
});
