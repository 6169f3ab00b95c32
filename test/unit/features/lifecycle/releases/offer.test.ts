import { describe, expect, it, onTestFinished, vi } from "vitest";
import { foundKind } from "#control/monitors/origin.ts";
import { pageCalls } from "#features/admin/page-server/page-calls.ts";
import { adoptPublisher, setPolicy, setSource } from "#features/lifecycle/releases/change-settings.ts";
import { dailyCheck, isCheckDue } from "#features/lifecycle/releases/check.ts";
import { releaseConditions } from "#features/lifecycle/releases/conditions.ts";
import { nextRelease, updateOffer } from "#features/lifecycle/releases/offer.ts";
import { plannedRelease } from "#features/lifecycle/releases/planned-release.ts";
import * as packaged from "#features/lifecycle/releases/publisher.ts";
import { countFixes } from "#features/lifecycle/releases/read-channel.ts";
import { checkEntry, packageRecords, recordPackage } from "#features/lifecycle/releases/records.ts";
import { savedUpdateSettings } from "#features/lifecycle/releases/saved-settings.ts";
import type { Json } from "#ids/json.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { sampleKey } from "#test/support/release-repository.ts";

const today = "2026-12-30T00:00:00.000Z";
const day = (days: number): number => Date.parse(today) + days * 86_400_000;
const hash = "0".repeat(64);
const index = { channel: "stable", inRelease: "", list: hash } as const;
const release = (build: string, changes: object = {}) => ({
  ...{ build, ceph: "20.2.4", etcd: "3.5.30", securityFixes: 0 },
  packages: [{ architecture: "amd64", size: 1, sha256: hash }],
  ...changes,
});

/** A cluster with one member for each build. A build that ends in `!` belongs to an offline member. */
function clusterWith(...builds: string[]) {
  const services: Record<string, Json> = {};
  const settings: Record<string, string> = {};
  const names = builds.map((_, at) => `n${at + 1}`);
  const facts = (build: string) => ({
    build: build.replace("!", ""),
    cephVersion: "20.2.4",
    etcdVersion: "3.5.30",
  });
  const nodes = Object.fromEntries(builds.map((build, at) => [`n${at + 1}`, facts(build)]));
  const member = partialMember({
    self: "n1",
    deps: { now: () => day(0) },
    presence: { stateOf: (peer) => (builds[names.indexOf(peer)]?.endsWith("!") ? "failed" : "alive") },
    journal: {
      members: () => new Map(names.map((name) => [name, { name, handle: name }])),
      entries: () => [{ kind: foundKind, openedAt: today }],
    },
    document: {
      view: () => ({ services, settings, nodes, labels: {} }),
      setService: (key, value) =>
        void (value === null ? delete services[key] : Object.assign(services, { [key]: value })),
    },
  });
  const checked = (releases: ReturnType<typeof release>[], error: string | null = null): void => {
    setSource(member, { source: "/mnt/usb", key: sampleKey() });
    const success = { index, signedAt: today, at: today, architectures: ["amd64"], releases };
    checkEntry.put(member.document, {
      sourceSetAt: today,
      channel: "stable",
      attemptedAt: today,
      error,
      success,
    });
  };
  const conditions = (days = 0): string[] =>
    releaseConditions(member, day(days)).map(({ code, severity }) => `${severity} ${code}`);
  return { member, services, settings, checked, conditions, offered: () => updateOffer(member).available };
}

describe("the offer", () => {
  it("is the newest release, and warns only about security fixes that the cluster lacks", () => {
    const releases = [release("3", { securityFixes: 2 }), release("2", { securityFixes: 2 }), release("1")];
    const [old, recent] = [clusterWith("1", "1"), clusterWith("2", "2")];
    for (const cluster of [old, recent]) cluster.checked(releases);
    expect(old.offered()).toEqual({ build: "3", ceph: "20.2.4", securityFixes: 2 });
    expect(old.conditions()).toEqual(["warning SECURITY_UPDATE_AVAILABLE"]);
    expect(recent.conditions()).toEqual(["info UPDATE_AVAILABLE"]);
    expect(releaseConditions(old.member, day(0), (build) => build === "3")).toMatchObject([
      { code: "UPDATE_BLOCKED", text: expect.stringMatching(/has failed or was undone. Wait/) },
    ]);
    setPolicy(old.member, { isHeld: true });
    expect(old.conditions()).toEqual([]);
  });

  it("is never older than any member, and ends with a change of the channel", () => {
    const ahead = clusterWith("1", "3!");
    ahead.checked([release("2")]);
    expect([ahead.offered(), ahead.conditions()]).toEqual([null, []]);
    const { member, checked, offered } = clusterWith("1");
    checked([release("2")]);
    recordPackage(member, { ...release("2"), index });
    setPolicy(member, { channel: "edge" });
    expect(offered()).toBeNull();
  });

  it.each([{ ceph: "23.2.0" }, { etcd: "3.7.0" }, { packages: [] }])(
    "avoids a release with %j",
    (changes) => {
      const { checked, offered, conditions } = clusterWith("1");
      checked([release("3", changes), release("2")]);
      expect(offered()?.build).toBe("2");
      checked([release("3", changes), release("1")]);
      expect([offered(), conditions()]).toEqual([null, ["info UPDATE_BLOCKED"]]);
    },
  );

  it("lets a member catch up with a held release, but never selects an unsigned package", () => {
    const { member, checked, offered, conditions } = clusterWith("2", "1", "1!");
    checked([]);
    expect(conditions()).toEqual([]);
    recordPackage(member, { ...release("2"), index });
    expect([offered()?.build, conditions()]).toEqual(["2", ["info MEMBER_BEHIND"]]);
    recordPackage(member, { ...release("2"), index: null });
    expect(offered()).toBeNull();
    expect(releaseConditions(member, day(0))[0]?.text).toContain("update run --package FILE");
  });

  it("counts the fixes of releases that the channel has dropped", () => {
    const file = { architecture: "amd64", file: "", size: 0, sha256: hash, control: "", sources: [] };
    const fixes = { knownFixes: { samba: ["A", "B", "C"] }, newFixes: { samba: ["C"] } };
    const newest = { version: "9", ceph: "", etcd: "", packages: [{ ...file, ...fixes }] };
    const count = (build: string, installed = {}) => countFixes(newest, [newest], build, installed);
    expect([count("1", { samba: ["A"] }), count("1"), count("9")]).toEqual([2, 1, 0]);
  });
});

it.each([
  [
    { ceph: "21.2.0" },
    { "upgrade.approved-release": "21" },
    /contains Ceph 21\..*not been tested.*placement groups/,
  ],
  [{ etcd: "3.6.11" }, { "upgrade.approved-etcd": "3.6" }, /contains etcd 3\.6\..*cannot be downgraded/],
])(
  "names %j in the plan, and keeps it out of the window until it is approved",
  async (series, approval, text) => {
    const { member, checked, settings } = clusterWith("1");
    checked([release("3", series), release("2", { ceph: "20.2.5", etcd: "3.5.31" })]);
    const plan = () => plannedRelease(member, undefined, new AbortController().signal);
    expect((await plan()).warnings.join(" ")).toMatch(text);
    expect(nextRelease(member, "approved").next?.build).toBe("2");
    Object.assign(settings, approval);
    expect([nextRelease(member, "approved").next?.build, await plan()]).toEqual([
      "3",
      { build: "3", warnings: [] },
    ]);
  },
);

it("keeps the records of the newest build and of builds in use", () => {
  const { member } = clusterWith("1");
  for (const build of ["1", "2", "3"]) recordPackage(member, { ...release(build), index });
  expect(packageRecords(member).map(({ build }) => build)).toEqual(["3", "1"]);
});

it("checks daily once a repository is set, and warns after 30 days of failures", () => {
  const { member, checked, conditions } = clusterWith("1");
  expect(isCheckDue(member, day(400))).toBe(false);
  checked([]);
  expect([-2, 0.9, 1].map((days) => isCheckDue(member, day(days)))).toEqual([true, false, true]);
  expect(conditions(40)).toEqual([]);
  checked([], "no route");
  expect([conditions(29), conditions(30)]).toEqual([[], ["warning UPDATE_CHECK_FAILING"]]);
});

it.each([
  ["n1", 1],
  ["n2", 11],
])("lets %s begin a check that is due after %i minutes, and records its failure", async (self, minutes) => {
  const { member } = clusterWith("1", "1");
  setSource(member, { source: "/mnt/usb", key: sampleKey() });
  let steadyMs = 0;
  const fail = () => Promise.reject(new Error("no answer"));
  const deps = { now: () => day(0), steadyNow: () => steadyMs, inject: fail };
  const { run } = dailyCheck(partialMember({ ...member, self, deps, forward: fail }));
  const { signal } = new AbortController();
  for (steadyMs of [0, minutes * 60_000 - 1]) await run(signal);
  steadyMs += 1;
  await expect(run(signal)).rejects.toThrow("the check for updates failed");
  expect(isCheckDue(member, day(0))).toBe(false);
});

it("warns about an old runtime, also if the repository has nothing newer", () => {
  const { checked, conditions, member } = clusterWith("1+ceph20.2.4.202601010000");
  expect(clusterWith("1+ceph20.2.4.202610300808").conditions()).toEqual([]);
  expect(conditions()).toEqual(["info RUNTIME_OLD"]);
  expect(conditions(100)).toEqual(["warning RUNTIME_OLD", "info CEPH_SUPPORT_ENDING"]);
  checked([]);
  expect(conditions(100)).toEqual(["warning RUNTIME_OLD", "info CEPH_SUPPORT_ENDING"]);
  checked([release("2+ceph21.2.1.202703010000", { ceph: "21.2.1" })]);
  setPolicy(member, { isHeld: true });
  expect(conditions(100)).toEqual(["warning RUNTIME_OLD", "warning CEPH_SUPPORT_ENDING"]);
});

describe("the repository that has published the package", () => {
  const location = "https://forge.example/releases";
  const installPublishedPackage = (): void => {
    const publisher = { location, key: sampleKey(), keyFile: "/usr/lib/key.gpg" };
    const spy = vi.spyOn(packaged, "publisher", "get").mockReturnValue(publisher);
    onTestFinished(() => spy.mockRestore());
  };

  it("is adopted by a new cluster, which contacts nobody if the package was built by its owner", () => {
    const { member, conditions } = clusterWith("1");
    adoptPublisher(member);
    expect([isCheckDue(member, day(0)), conditions()]).toEqual([false, []]);
    installPublishedPackage();
    adoptPublisher(member);
    expect([updateOffer(member).source, isCheckDue(member, day(0)), conditions()]).toEqual([
      location,
      true,
      [],
    ]);
    expect(updateOffer(member).window).toBeNull();
  });

  it("is only suggested to an existing cluster, and never again after --source none", () => {
    installPublishedPackage();
    const { member, conditions } = clusterWith("1");
    expect([isCheckDue(member, day(0)), conditions()]).toEqual([false, ["info UPDATE_SOURCE_AVAILABLE"]]);
    expect(releaseConditions(member, day(0))[0]?.text).toContain(
      `--source ${location} --key /usr/lib/key.gpg`,
    );
    setSource(member, { source: null });
    adoptPublisher(member);
    expect([isCheckDue(member, day(0)), conditions()]).toEqual([false, []]);
  });

  it.each([
    [null, "--source none"],
    ["/mnt/usb", "--source /mnt/usb"],
  ])("is reported after a rebuild if the lost cluster had the source %s", (source, command) => {
    installPublishedPackage();
    const [lost, rebuilt] = [clusterWith("1"), clusterWith("1")];
    setSource(lost.member, { source, key: sampleKey() });
    adoptPublisher(rebuilt.member);
    expect(savedUpdateSettings(lost, rebuilt.member)).toMatchObject([
      { skipped: expect.stringContaining(command) },
    ]);
  });
});

describe("the trusted key", () => {
  it("is not restored from a backup, although the other settings are", async () => {
    const [lost, rebuilt] = [clusterWith("1"), clusterWith("1")];
    lost.checked([]);
    const window = { weekday: 0, minute: 180, timeZone: "UTC", reboots: true };
    setPolicy(lost.member, { channel: "edge", window });
    for (const one of savedUpdateSettings(lost, rebuilt.member)) if ("restore" in one) await one.restore();
    expect(updateOffer(rebuilt.member)).toMatchObject({
      channel: "edge",
      window,
      source: null,
      keyHash: null,
    });
  });

  it("cannot be set or bypassed from the page", () => {
    const forbidden = ["setUpdateSource", "readUpdateChannel", "fetchUpdatePackage", "rollOutPackage"];
    expect([...forbidden, "recordRollout", "restore"].filter((name) => name in pageCalls)).toEqual([]);
  });

  it("must be a public key", () => {
    const key = Buffer.from("-----BEGIN PGP PRIVATE KEY BLOCK-----").toString("base64");
    expect(() => setSource(clusterWith("1").member, { source: "/mnt", key })).toThrow(
      "not a binary OpenPGP public key",
    );
  });
});
