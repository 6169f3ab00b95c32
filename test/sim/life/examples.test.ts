// Histories that once cost a cluster its protection. The generator reaches each of them only now and then.
import { expect, it } from "vitest";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import type { GrowthPlan } from "#features/storage/disks/contract.ts";
import { diskList, diskListText } from "#features/storage/disks/disk-lists.ts";
import type { ZoneReply } from "#features/storage/failure-domain/contract.ts";
import { checkShortfallIsReported, shortfalls } from "#test/life/checks.ts";
import { live, type Step } from "#test/life/life.ts";
import type { Owner } from "#test/life/owner.ts";
import { type Example, example, plain } from "./example.ts";
import { useSimulatedDevices, withClusters } from "./simulate.ts";

useSimulatedDevices();

/** A life of three plain hosts, with all checks of a generated life. By default, a step chooses n3 as its host. */
function shortLife(...steps: (Step["name"] | (Pick<Step, "name"> & Partial<Step>))[]): Promise<Owner> {
  const growth = steps.map((step) => ({
    first: 2,
    second: 1,
    confirms: false,
    ...(typeof step === "string" ? { name: step } : step),
  }));
  const without = { hasClasses: false, hasDbDevices: false, hasEncryption: false, isFull: false };
  const traits = { racks: 0, disksPerHost: 1, mostHosts: 4, ...without };
  return withClusters((newCluster) =>
    live({ traits, storageHosts: 3, growth, decline: [] }, newCluster(), newCluster),
  );
}

const anyRack = "any one host, or any one rack";

example(
  "a host with a zone is in its rack before its first OSD starts",
  "a1 b1 c1",
  async ({ owner, survives }) => {
    await owner.setZone(await owner.join("a"), "a", false);
    await owner.addDisk("n4", plain);
    expect((await owner.see()).osds.at(-1)).toMatchObject({ host: "n4", rack: "az.a" });
    expect(await survives()).toBe(anyRack);
  },
);

example("a host without a zone waits, and moves no data without consent", "a1 b1 c1", async (cluster) => {
  const { owner, codes, survives } = cluster;
  await owner.addDisk(await owner.join("a"), plain);
  expect(await survives()).toBe(anyRack);
  expect(await codes()).toContain("HOST_NEEDS_ZONE");
  const listed = async (): Promise<string> => diskListText(diskList(await owner.read("disks"), [], false));
  expect((await listed()).match(/stores no data.*ZONE/g)).toEqual([expect.stringContaining("set n4 ZONE")]);
  expect(await cluster.refusal("setZone", { node: "n4", zone: "a" })).toBe("CONSENT_NEEDED");
  await owner.setZone("n4", "a", true);
  expect(await survives()).toBe(anyRack);
  expect(await codes()).toEqual([]);
  expect(await listed()).not.toContain("stores no data");
});

example("the third zone announces the change to racks", "a1 b1 -1", async ({ world, survives }) => {
  const set = (zone: string, dryRun: boolean): Promise<ZoneReply> =>
    world.request("n1", "setZone", { node: "n3", zone, dryRun, consent: true });
  expect(Object.keys(await set("b", true))).toEqual(["name", "zone", "moved", "outlook"]);
  const announced = { existingZones: ["a", "b"], next: { from: "host", to: "rack", needsConsent: false } };
  const planned = await set("c", true);
  expect(planned).toMatchObject(announced);
  expect(planned.outlook?.pools.at(-1)).toMatchObject({ pool: "data", tolerates: { racks: 1 } });
  expect(await set("c", false)).toMatchObject(announced);
  expect(await survives()).toBe(anyRack);
});

example("a host without a zone that holds back racks is reported", "-1 a1 b1 -1", async (cluster) => {
  const { owner, world, codes } = cluster;
  expect(await codes()).toEqual([]);
  await owner.setZone("n4", "c", true);
  await world.settle();
  expect(await world.reported("n1")).toContainEqual(
    expect.objectContaining({
      code: "HOST_NEEDS_ZONE",
      severity: "warning",
      text: expect.stringContaining("zone set n1 ZONE"),
    }),
  );
  await owner.run("renameMember", { node: "n1", name: "attic" }, []);
  expect(await owner.read("planFailureDomain")).toMatchObject({
    reasons: [expect.stringMatching(/^attic has no zone/)],
  });
  await owner.run("setFailureDomain", { level: "host" }, []);
  expect(await codes()).toEqual([]);
});

example("refusals name the node and the next command", "a1 b1 c1 c1", async ({ owner, world }) => {
  await expect(world.request("n1", "setZone", { node: "n3", zone: null })).rejects.toMatchObject({
    hint: expect.stringContaining("cluster zone set n3 ZONE"),
  });
  await expect(
    world.request("n1", "planDiskReplacement", { osdid: 1, path: "/dev/x" }),
  ).rejects.toMatchObject({
    message: "/dev/x does not exist on n1 [NOT_FOUND]",
    hint: expect.stringContaining("--target"),
  });
  await owner.run("maintenance", { node: "n4", status: "maintenance" }, []);
  await world.setPower("n4", false);
  await world.settle();
  await expect(world.request("n1", "removeDisk", { osdid: 3 })).rejects.toThrow("maintenance exit n4");
});

example("a host outside the racks is an error, and nothing is promised", "a1 b1 c1", async (cluster) => {
  await cluster.owner.addDisk(await cluster.owner.join("a"), plain);
  await cluster.world.ceph("osd", "crush", "move", "n4", "root=default");
  expect(await cluster.survives()).toMatch(/^unknown: .* n4 is outside the racks/);
  expect(await cluster.codes()).toContain("HOST_OUTSIDE_RACKS");
});

async function reinstall({ owner, world }: Example, host: string): Promise<string> {
  const { id } = world.memberOf(host);
  await world.setPower(host, false);
  await world.eraseSystem(host);
  await world.join(host);
  await owner.run("adoptDisks", {}, [], host);
  return id;
}

example("a reinstalled host keeps its settings, and no data moves", "a1 b1 c1 c1", async (cluster) => {
  const { owner } = cluster;
  await owner.run("setMemoryBudget", { bytes: 2 ** 33 }, [], "n3");
  await owner.run("enableCounted", { daemon: "mds", targets: ["n3"] }, []);
  const { pools } = await owner.see();
  await owner.run("removeMember", { node: await reinstall(cluster, "n3"), dead: true }, []);
  expect(await cluster.survives()).toBe(anyRack);
  expect((await owner.see()).pools).toEqual(pools);
  expect(await owner.read("memory")).toContainEqual(
    expect.objectContaining({ node: "n3", configuredBytes: 2 ** 33 }),
  );
  expect(await owner.read("counted", { daemon: "mds" })).toMatchObject({ wanted: { targets: ["n3"] } });
});

example("a name alone passes on nothing, and the settings are listed", "a2 b2 c0", async (cluster) => {
  await reinstall(cluster, "n3");
  expect(await cluster.owner.read("zones")).toContainEqual(
    expect.objectContaining({ handle: "n3-2", zone: null }),
  );
  expect(await cluster.codes()).toContain("SETTINGS_NOT_RESTORED");
});

example("a replacement in another host is checked like a removal", "-1 -1 -1", async ({ world, refusal }) => {
  const path = await world.installDisk("n1", plain);
  expect(
    await refusal("replaceDisk", { osdid: 3, path, add_first: false, confirm_no_redundancy: true }, "n1"),
  ).toBe("OSD_NEEDED");
});

example("a replacement does not move an OSD to a host without a zone", "a2 b1 c1", async (cluster) => {
  const path = await cluster.world.installDisk(await cluster.owner.join("a"), plain);
  expect(await cluster.refusal("replaceDisk", { osdid: 1, path, add_first: false }, "n4")).toBe(
    "ZONE_NEEDED",
  );
});

example(
  "a replacement is refused if it would stop a pool that keeps redundancy",
  "-1 -1 -1 -1",
  async (cluster) => {
    await cluster.owner.run("setReplicas", { pools: ["data"], size: 4 }, []);
    await cluster.world.settle();
    expect((await cluster.owner.see()).pools.at(-1)).toMatchObject({ size: 4, minSize: 3 });
    await cluster.owner.run("maintenance", { node: "n4", status: "maintenance" }, []);
    const path = await cluster.world.installDisk("n1", plain);
    expect(await cluster.refusal("replaceDisk", { osdid: 1, path, add_first: false }, "n1")).toBe(
      "OSD_NEEDED",
    );
  },
);

example(
  "a step away from racks counts the data that waiting disks will take",
  "a1 b1 c1",
  async (cluster) => {
    const { owner, world } = cluster;
    await owner.addDisk(await owner.join("a"), plain);
    const request = { level: "host", confirmDowngrade: true };
    expect(await cluster.refusal("setFailureDomain", request)).toBe("CONSENT_NEEDED");
    expect(await cluster.refusal("setFailureDomain", { ...request, consent: true })).toBeNull();
    await world.settle();
    expect((await owner.see()).osds.at(-1)).toMatchObject({ host: "n4", isInUse: true });
  },
);

example(
  "monitors, managers and metadata servers follow the zones",
  "a1 a1 a1 b1 c1",
  async ({ owner, survives }) => {
    await owner.run("createFileSystem", { name: "files" }, []);
    expect(await survives()).toBe(anyRack);
    const { monitors, managers, metadataServers } = await owner.see();
    expect(monitors.toSorted()).toEqual(["n1", "n4", "n5"]);
    for (const hosts of [managers, metadataServers]) expect(hosts.toSorted()).toEqual(["n1", "n2", "n4"]);
  },
);

example(
  "pinned monitors stay in one rack, and status says so",
  "a1 a1 b1 c1",
  async ({ owner, survives, codes }) => {
    await owner.run("enableCounted", { daemon: "mon", targets: ["n1", "n2"] }, []);
    expect(await survives()).toBe("any one host, but not rack a");
    expect(await codes()).toContain("RACK_NOT_SURVIVED");
  },
);

example(
  "the two-host layout returns after a storage host is exchanged",
  "-2 -2 -0",
  async ({ owner, world }) => {
    for (const disk of [plain, plain]) await owner.addDisk("n3", disk);
    await world.settle();
    await owner.run("setFailureDomain", { level: "auto", consent: true }, []);
    await world.settle();
    await owner.join("-");
    expect(await owner.run("removeMember", { node: "n2" }, [])).not.toBeNull();
    await world.settle();
    await owner.run("createPool", { name: "next", application: "test", pg_num: 16 }, []);
    const seen = await owner.see();
    expect(seen.pools.at(-1)).toMatchObject({ name: "next", rule: "microceph_two_hosts", size: 4 });
    expect(shortfalls(owner, seen)).toEqual([]);
  },
);

example("every check counts the file systems", "-1 -1 -1 -0", async ({ owner, survives, refusal }) => {
  for (const name of ["one", "two", "three"]) await owner.run("createFileSystem", { name }, []);
  expect(await survives()).toBe("any one host");
  expect(await refusal("removeMember", { node: "n4" })).toBe("DOWNGRADE_UNCONFIRMED");
  expect(await refusal("removeMember", { node: "n4", confirm_crush_downgrade: true })).toBeNull();
  expect(await survives()).toBe("any one disk, but not host n1, n2 or n3");
  expect(await refusal("removeMember", { node: "n3", confirm_crush_downgrade: true })).toBe("MDS_NEEDED");
  expect(await refusal("disableCounted", { daemon: "mds", targets: ["n3"] })).toBe("DAEMON_NEEDED");
  expect(await owner.run("maintenance", { node: "n3", status: "maintenance" }, [])).toMatchObject({
    done: false,
  });
});

example("a host in maintenance is chosen last, and counted as off", "-1 -1 -1 -0 -0", async (cluster) => {
  const { owner, world, refusal } = cluster;
  await owner.run("maintenance", { node: "n4", status: "maintenance" }, []);
  await owner.run("disableCounted", { daemon: "mon", targets: ["n3"] }, []);
  expect((await owner.see()).monitors.toSorted()).toEqual(["n1", "n2", "n5"]);
  await owner.run("maintenance", { node: "n3", status: "maintenance" }, []);
  expect(
    await refusal("replaceDisk", { osdid: 1, path: await world.installDisk("n1", plain), add_first: false }),
  ).toBe("OSD_NEEDED");
});

it("a host that returns during its maintenance has not been chosen for the daemons that it kept", async () => {
  const { history } = await shortLife("addHost", "switchMaintenance", "switchPower", "switchPower");
  expect(history.slice(-4, -1)).toEqual([
    'n1: maintenance {"node":"n3","status":"maintenance"}',
    "n3 is switched off",
    "n3 is switched on",
  ]);
});

it("the new cluster of a comparison needs no standby on a host where it is disabled", async () => {
  const { fileSystems, pins } = await shortLife("createFileSystem", "createFileSystem", "pinDaemon");
  expect(fileSystems).toHaveLength(2);
  expect([...pins]).toEqual([["mds n3", false]]);
});

example("an offline host is reported after Ceph has marked its OSDs out", "-1 -1 -1 -0", async (cluster) => {
  const { owner, world } = cluster;
  for (const host of ["n1", "n2", "n4"]) await owner.addDisk(host, { ...plain, deviceClass: "ssd" });
  await world.settle();
  await owner.setPower("n4", false);
  expect(await cluster.refusal("setPoolClass", { pools: ["data"], class: "ssd", consent: true })).toBeNull();
  await world.simulator.passMinutes(15);
  await world.settle();
  const seen = await owner.see();
  expect(shortfalls(owner, seen)).toHaveLength(1);
  await checkShortfallIsReported(owner, seen);
  expect(await cluster.codes()).toEqual(["MEMBER_FAILED"]);
});

example("Ceph's own pool does not hold up the removal of a dead host", "-1 -1 -1 -0 -0", async (cluster) => {
  const { owner, world } = cluster;
  await owner.run("setReplicas", { pools: ["data"], size: 2 }, []);
  for (const node of ["n3", "n2"]) {
    await world.settle();
    await owner.setPower(node, false);
    expect(await cluster.refusal("removeMember", { node, dead: true })).toBeNull();
    owner.forget(node);
  }
  expect(await owner.see()).toMatchObject({
    osds: [{ host: "n1" }],
    pools: [{ name: ".mgr", minSize: 2 }, { name: "data" }],
  });
});

example("the space of a larger disk is offered, and used only with consent", "-2 -2 -2", async (cluster) => {
  const { owner, world, refusal, codes } = cluster;
  const writable = async (): Promise<number> => {
    await world.settle();
    return (await owner.read<Capacity>("capacity")).space?.writableBytes ?? 0;
  };
  expect(await codes()).not.toContain("DISK_SPACE_UNUSED");
  const osds = [1, 3, 5];
  for (const [at, osdid] of osds.entries()) {
    const host = `n${at + 1}`;
    const path = await world.installDisk(host, { units: 3 });
    expect(await world.request(host, "replaceDisk", { osdid, path, add_first: false })).toMatchObject({
      warnings: [expect.stringContaining(`microceph disk grow ${osdid}`)],
    });
    await world.settle();
  }
  const before = await writable();
  expect(await codes()).toContain("DISK_SPACE_UNUSED");
  expect(await refusal("growDisks", { osds: [99], consent: true })).toBe("NOT_FOUND");
  expect(await refusal("growDisks", { osds })).toBe("CONSENT_NEEDED");
  expect(await writable()).toBe(before);

  const plan = (await world.request("n1", "growDisks", { osds: [...osds, 2], consent: true })) as GrowthPlan;
  expect(plan.osds).toEqual(osds);
  const gained = (await writable()) - before;
  expect(gained).toBeGreaterThan(before / 2);
  expect((plan.gains[0]?.bytes ?? 0) / gained).toBeCloseTo(1, 1);
  expect(await codes()).not.toContain("DISK_SPACE_UNUSED");
  expect(await world.request("n1", "growDisks", { osds })).toMatchObject({ osds: [] });

  await owner.setPower("n3", false);
  await world.settle();
  expect(await refusal("growDisks", { osds: [5], consent: true })).toBe("NOT_READY");
});

example(
  "a replacement inherits encryption and the DB device unless the owner says otherwise",
  "-2 -1 -1",
  async ({ owner, world, refusal }) => {
    const replace = async (host: string, options: object = {}) =>
      refusal(
        "replaceDisk",
        { osdid: 1, path: await world.installDisk(host, plain), add_first: false, ...options },
        host,
      );
    const first = async () => (await owner.see()).osds[0];
    expect(await replace("n1")).toBeNull();
    expect(await first()).toMatchObject({ isEncrypted: true, hasDb: true });
    expect(await replace("n2")).toBe("DB_DEVICE_NEEDED");
    expect(await replace("n2", { without_db: true })).toBeNull();
    expect(await first()).toMatchObject({ host: "n2", isEncrypted: true, hasDb: false });
    expect(await replace("n2", { without_encryption: true })).toBeNull();
    expect(await first()).toMatchObject({ isEncrypted: false });
  },
  { ...plain, isEncrypted: true, hasDb: true },
);

example(
  "a restored cluster keeps its racks, and lists the voters as not restored",
  "a1 b1 c1",
  async (cluster) => {
    const { owner, world } = cluster;
    await owner.run("setSetting", { key: "voters", value: "n1,n2,n3" }, []);
    const { pools } = await owner.see();
    for (const host of owner.hosts) await world.setPower(host, false);
    for (const host of owner.hosts) await world.eraseSystem(host);
    await world.simulator.restoreOn("n1");
    for (const host of ["n2", "n3"]) await world.join(host);
    for (const host of owner.hosts) await owner.run("adoptDisks", { without_monitors: true }, [], host);
    await world.simulator.rebuildMonitors();
    expect(await owner.see()).toMatchObject({ pools, managers: ["n1", "n2", "n3"] });
    expect(await cluster.codes()).toContain("VOTERS_NOT_RESTORED");
  },
);

example(
  "the only host of a rack cannot leave that rack while it is switched off either",
  "a1 b1 c1 b1 b1",
  async ({ world, refusal }) => {
    await world.setPower("n1", false);
    // The second time, Ceph has marked the host's OSD out.
    for (const minutes of [0, 15]) {
      await world.simulator.passMinutes(minutes);
      await world.settle();
      expect(await refusal("setZone", { node: "n1", zone: "b", consent: true }, "n2"), `${minutes}`).toBe(
        "OSD_NEEDED",
      );
    }
  },
);

it("a locked object survives the removal of its bucket, its user and its pool", async () => {
  const { history } = await shortLife(
    { name: "storeObject", second: 0 },
    { name: "removeBucket", confirms: true },
    { name: "removeS3User", confirms: true },
    "removeGatewayPool",
  );
  const codes = history.flatMap((line) => /was refused: .*\[(\w+)\]$/.exec(line)?.[1] ?? []);
  expect(codes).toEqual(["BUCKET_NOT_EMPTY", "USER_HAS_BUCKETS", "POOL_NEEDED"]);
});

it("a pool of templates can be removed only after its clone is flattened", async () => {
  const { history, pools, holdings } = await shortLife(
    ...(["addImagePool", { name: "createImage", first: 1 }, "setPolicy", "cloneImage"] as const),
    ...([
      "removeSnapshot",
      "removeImagePool",
      { name: "flattenClone", first: 1 },
      "removeImagePool",
    ] as const),
  );
  expect(history.filter((line) => line.includes("[POOL_NEEDED]"))).toHaveLength(1);
  expect([pools.size, holdings.images.size, holdings.policies.size]).toEqual([1, 1, 0]);
});

it("snapshot policies follow a renamed pool or image, and outlast a missing file system", async () => {
  const { history, holdings } = await shortLife(
    ...(["createImage", "setPolicy", "rename", { name: "rename", confirms: true }] as const),
    ...(["createFileSystem", { name: "setPolicy", first: 1 }, "missFileSystem"] as const),
  );
  expect(history.filter((line) => line.endsWith("for a while"))).toHaveLength(3);
  expect(holdings.policies.size).toBe(2);
});

example("snapshot policies follow exchanged and reused names", "-1 -1 -1", async ({ owner, world }) => {
  const policies = async (): Promise<string[]> => {
    await world.waitForPolicies(async () => false);
    const rows = await owner.read<{ target: string; keep: string }[]>("snapshotPolicies");
    return rows.map(({ target, keep }) => `${target.split("/")[1]} ${keep}`);
  };
  const rename = (from: string, to: string) => world.rbd("rename", `data/${from}`, `data/${to}`);
  for (const [name, keep] of Object.entries({ a: "1min", b: "9min" })) {
    await world.rbd("create", `data/${name}`);
    await owner.run("setSnapshotPolicy", { target: `image:data/${name}`, keep }, []);
  }
  await policies();
  await rename("a", "x");
  await rename("b", "a");
  await rename("x", "b");
  expect(await policies()).toEqual(["a 9min", "b 1min"]);
  // The other image's rule would have left one snapshot.
  expect((await world.rbd("snap", "ls", "data/a")).match(/scheduled-/g)?.length).toBeGreaterThan(3);

  await rename("a", "old");
  await world.rbd("create", "data/a");
  await rename("b", "chosen");
  await owner.run("setSnapshotPolicy", { target: "image:data/chosen", keep: "5min" }, []);
  expect(await policies()).toEqual(["a 9min", "chosen 5min", "old 9min"]);
});

it("a restored snapshot of a clone contains the data of its parent", async () => {
  const onClone = (name: Step["name"], confirms = false) => ({ name, first: 1, confirms });
  const { holdings } = await shortLife(
    ...(["createImage", "cloneImage", onClone("takeSnapshot"), onClone("writeImage")] as const),
    ...[onClone("restoreSnapshot"), onClone("restoreSnapshot", true)],
  );
  expect([...holdings.images.values()].map(({ snapshots }) => snapshots.size)).toEqual([1, 2, 0]);
});

example("a zone that only new pools need cannot be given up", "a2 b2 c0", async (cluster) => {
  const { owner, world } = cluster;
  for (const disk of [plain, plain]) await owner.addDisk("n3", disk);
  await world.simulator.passMinutes(2);
  await owner.run("setFailureDomain", { level: "auto", consent: true }, []);
  await world.settle();
  await owner.setZone("n1", "c", true);
  expect(owner.history.at(-1)).toContain("new pools need disks in 3 zones");
  const removal = { node: "n3", confirm_crush_downgrade: true };
  expect(await cluster.refusal("removeMember", removal)).toBe("DOWNGRADE_UNCONFIRMED");
});
