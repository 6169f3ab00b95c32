import { describe, expect, test } from "vitest";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { coloured, paintFor, plain } from "#cli/render/paint.ts";
import { printable, printableData, printableJson } from "#cli/render/sanitize.ts";
import { borderedTable, compactTable, csvTable, fitted } from "#cli/render/table.ts";
import { ago, bytes, left, naturally, serviceOrder } from "#cli/render/words.ts";
import { admissionText } from "#features/cluster/mesh/admission-text.ts";
import { meshStatusText, referenceOf } from "#features/cluster/mesh/status-text.ts";
import { clusterTable } from "#features/lifecycle/members/commands.ts";
import { eventLine } from "#features/monitoring/events/commands.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { deploymentSummary, healthSummary } from "#features/monitoring/status/deployment-summary.ts";
import { statusOverview } from "#features/monitoring/status/overview.ts";
import {
  diskList,
  diskListText,
  diskReportTable,
  dryRunData,
  dryRunText,
} from "#features/storage/disks/disk-lists.ts";
import { formatDuration } from "#ids/duration.ts";
import { at, freshStatus, healthyStatus, ids, inventoryDisk } from "../api/stub-operations.ts";

const healthy = healthyStatus();
const fresh = freshStatus();

/** n2 and n3 are gone, and with them the majority. */
const lost: StatusReport = {
  ...healthy,
  cluster: healthy.cluster && { ...healthy.cluster, admission: { mode: "approve", until: null } },
  lease: { ...healthy.lease, quorum: "lost" },
  members: healthy.members.map((member) =>
    member.name === "n1" ? member : { ...member, presence: "failed", lastSeen: "2026-11-22T09:50:00.000Z" },
  ),
  health: healthy.health && {
    ...healthy.health,
    asOf: "2026-11-22T09:59:00.000Z",
    status: "HEALTH_WARN",
    checks: [{ code: "MON_DOWN", severity: "HEALTH_WARN", summary: "1/3 mons down" }],
  },
  conditions: [{ code: "no-quorum", severity: "error", text: "nothing can be decided" }],
  conflicts: [{ kind: "two-clusters", detail: "microceph and other are both on this network" }],
};

const seenOnly: StatusReport = { ...fresh, pending: healthy.pending };

const troubledDisks = [
  { osd: 0, path: "/dev/sda", location: "n1", state: "running" },
  {
    osd: 1,
    path: "/dev/sdb",
    location: "n2",
    state: "waiting",
    reason: "ended with status 1; starts again in 4.000 s; ERROR: unable to open OSD superblock",
  },
];
const troubledInventories = [
  {
    location: "n1",
    asOf: at,
    disks: [
      inventoryDisk({ path: "/dev/sda", available: false, reasons: ["is osd.0 already"] }),
      inventoryDisk({
        path: "/dev/sdc",
        available: false,
        reasons: ["holds an xfs file system"],
        wipeable: true,
      }),
    ],
  },
  {
    location: "n2",
    asOf: at,
    disks: [
      inventoryDisk({ path: "/dev/sdd" }),
      inventoryDisk({ path: "/dev/sde", available: false, reasons: ["mounted at /", "is read-only"] }),
    ],
  },
];
const plannedWal = {
  kind: "wal",
  parent: "/dev/nvme0n1",
  number: 2,
  sizeBytes: 2 ** 30,
  action: "append",
} as const;
const dryRun = {
  report: [],
  dryRun: {
    devices: [],
    plan: [
      { path: "/dev/sda", wal: plannedWal, db: null },
      { path: "/dev/sdb", wal: { ...plannedWal, number: 3, action: "reset" as const }, db: null },
    ],
  },
};

describe("texts for people", () => {
  const cases: [string, string][] = [
    ["mesh-status-healthy", meshStatusText(healthy, plain)],
    ["mesh-status-coloured", meshStatusText(healthy, coloured)],
    ["mesh-status-quorum-lost", meshStatusText(lost, plain)],
    ["mesh-status-fresh", meshStatusText(seenOnly, plain)],
    ["status-overview-healthy", statusOverview(healthy, plain)],
    ["status-overview-coloured", statusOverview(lost, coloured)],
    ["status-overview-fresh", statusOverview(fresh, plain)],
    ["status-overview-no-disks", statusOverview({ ...healthy, disks: [], health: null }, plain)],
    ["deployment-summary", deploymentSummary(healthy)],
    [
      "disk-list",
      diskListText(
        diskList(
          healthy.disks,
          [{ location: "n1", asOf: at, disks: [inventoryDisk({ path: "/dev/disk/by-id/scsi-1" })] }],
          false,
        ),
      ),
    ],
    ["disk-list-empty", diskListText(diskList([], [], false))],
    ["disk-list-troubled", diskListText(diskList(troubledDisks, troubledInventories, false))],
    ["disk-dry-run", dryRunText(dryRun)],
  ];
  test.each(cases)("%s", async (name, text) => {
    await expect(text).toMatchFileSnapshot(`golden/${name}.txt`);
  });
});

test("what matters fits into 80 columns", async () => {
  const texts = [statusOverview(healthy, plain), meshStatusText(healthy, plain)];
  const long = texts.flatMap((text) => text.split("\n")).filter((line) => line.length > 80);
  expect(long).toEqual([]);
  const table = clusterTable([
    {
      ...{ name: "storage-1", address: "192.168.100.11:7444", role: "voter", status: "ONLINE" },
      ...{ fingerprint: "mystery-entry-picnic-compass", presence: "alive", last_heartbeat: at },
    },
  ]);
  const { header, rows } = fitted(table, 80);
  expect(header).toEqual(["NAME", "ADDRESS", "ROLE", "STATUS", "PRESENCE"]);
  expect(borderedTable(header, rows).indexOf("\n")).toBeLessThanOrEqual(80);
  expect(fitted(table, 200)).toEqual(table);
});

test("what is piped says how Ceph is, who is away, and no name that a charm could take for a member", () => {
  expect(healthSummary(healthy)).toBe("Health: HEALTH_OK\n");
  const unplaced = { code: "SERVICE_DOWN", severity: "warning", symptoms: [] } as never;
  expect(healthSummary({ ...healthy, incidents: [unplaced] })).toBe("Health: HEALTH_OK (SERVICE_DOWN)\n");
  const info = { code: "OSD_STOPPED", severity: "info" as const, text: "osd.1 on n4 is not running" };
  expect(healthSummary({ ...lost, conditions: [...lost.conditions, info] })).toBe(
    "Health: HEALTH_WARN (MON_DOWN, no-quorum)\nAway: n2 (failed), n3 (failed)\n",
  );
  const unerased = { code: "DISK_NOT_ERASED", severity: "info", text: "n1 is erasing" } as const;
  expect(healthSummary({ ...healthy, conditions: [unerased] })).toBe(
    "Health: HEALTH_OK\nNotice: DISK_NOT_ERASED\n",
  );
  const unsupported = { code: "VERSION_UNSUPPORTED", severity: "info", text: "" } as const;
  expect(healthSummary({ ...healthy, conditions: [unsupported] })).toBe(
    "Health: HEALTH_OK\nNotice: VERSION_UNSUPPORTED\n",
  );
  expect(healthSummary({ ...healthy, health: null })).toBe("Health: not known yet\n");
});

test("the table of disks says which do not run, once there is one", () => {
  const [first, ...others] = healthy.disks;
  if (first === undefined) throw new Error("no disk");
  const disks = [{ ...first, state: "down" }, ...others];
  const rows = statusOverview({ ...healthy, disks }, plain).split("\n");
  expect(rows.find((row) => row.includes("osd.0"))).toMatch(/osd\.0 +n1 +down +\//);
  expect(rows.find((row) => row.includes("osd.1"))).toMatch(/osd\.1 +n2 +running +\//);
});

describe("mesh status says what to do", () => {
  const withAdmission = (mode: "auto" | "approve" | "closed", windowOpen = true): MeshStatus => ({
    ...healthy,
    cluster: healthy.cluster && { ...healthy.cluster, admission: { mode, until: null } },
    pending: healthy.pending.map((node) => ({ ...node, windowOpen })),
  });
  test.each([
    ["auto", true, "nothing to do"],
    ["approve", true, "microceph mesh approve n4, if `microceph mesh fingerprint` on n4"],
    [
      "closed",
      true,
      "admission is closed: run microceph mesh admission approve, then microceph mesh approve n4",
    ],
    ["approve", false, "its join window is closed: run microceph mesh join on n4"],
  ] as const)("under %s, window open %s", (mode, open, says) => {
    expect(meshStatusText(withAdmission(mode, open), plain)).toContain(says);
  });

  test.each([
    ["claimed", "has agreed to join a cluster and is waiting to be admitted"],
    ["removed", "was removed from its cluster"],
  ] as const)("to a node that is %s", (state, says) => {
    expect(meshStatusText({ ...fresh, self: { ...fresh.self, state } }, plain)).toContain(says);
  });

  test.each([
    [[true], "1: tolerates no failure"],
    [[true, true], "2: tolerates no failure"],
    [[true, true, true], "3: tolerates 1 failure"],
    [[true, true, false], "3 (1 offline): tolerates no further failure"],
    [[true, true, true, true, false], "5 (1 offline): tolerates 1 more failure"],
    [[true, false, false], "3 (2 offline): 1 short of a majority"],
  ])("about voters that are there: %j", (voters, says) => {
    const [first] = healthy.members;
    if (!first) throw new Error("no member");
    const members = voters.map((alive, at) => ({
      ...first,
      id: `${first.id}${at}`,
      presence: alive ? ("alive" as const) : ("failed" as const),
    }));
    expect(meshStatusText({ ...healthy, members }, plain)).toContain(`Voters     ${says}\n`);
  });
});

describe("a node in a command", () => {
  const [n4] = healthy.pending;
  if (!n4) throw new Error("no pending node");
  test.each([
    ["by its name", n4, [], "n4"],
    ["by a prefix when the name is taken", n4, [{ ...n4, id: ids.n3 }], ids.n4.slice(0, 14)],
    [
      "by a prefix when a shell would trip over the name",
      { ...n4, name: "a;rm -rf" },
      [],
      ids.n4.slice(0, 14),
    ],
    [
      "by more of it where that is needed",
      { ...n4, name: "x y" },
      [{ ...n4, id: `${ids.n4.slice(0, 16)}zz` }],
      ids.n4.slice(0, 17),
    ],
  ])("%s", (_name, node, others, reference) => {
    expect(referenceOf({ ...healthy, members: [], pending: [node, ...others] }, node)).toBe(reference);
  });
});

test("MicroCeph's summary counts disks by node and puts grouped services and osd last", () => {
  const [first] = healthy.members;
  if (!first) throw new Error("no member");
  const report: StatusReport = {
    ...healthy,
    members: [
      { ...first, name: "n10", addresses: [], services: [] },
      {
        ...first,
        name: "n2",
        addresses: ["10.0.0.2"],
        services: ["rgw", "nfs.share1", "osd", "mon", "mds", "mgr"],
      },
    ],
    disks: [
      { osd: 1, path: "/a", location: "n2" },
      { osd: 2, path: "/b", location: "n2" },
    ],
  };
  expect(deploymentSummary(report)).toBe(
    [
      "MicroCeph deployment summary:",
      "- n2 (10.0.0.2)",
      "  Services: mds, mgr, mon, rgw, nfs.share1, osd",
      "  Disks: 2",
      "- n10 ()",
      "  Services: ",
      "  Disks: 0",
      "",
    ].join("\n"),
  );
});

describe("tables", () => {
  test("LXD's borders", () => {
    expect(borderedTable(["OSD", "LOCATION", "PATH"], [["1", "n1", "/dev/sdb"]])).toBe(
      [
        "+-----+----------+----------+",
        "| OSD | LOCATION |   PATH   |",
        "+-----+----------+----------+",
        "| 1   | n1       | /dev/sdb |",
        "+-----+----------+----------+",
        "",
      ].join("\n"),
    );
  });
  test("no rows", () => {
    expect(borderedTable(["A", "BC"], [])).toBe("+---+----+\n| A | BC |\n+---+----+\n");
  });
  test("compact", () => {
    expect(
      compactTable(
        ["NAME", "X"],
        [
          ["n1", "1"],
          ["node-2", ""],
        ],
      ),
    ).toBe("  NAME    X\n  n1      1\n  node-2\n");
  });
  test("csv quotes what needs it", () => {
    expect(csvTable([["a", 'say "x"', "1,2"]])).toBe('a,"say ""x""","1,2"\n');
  });
  test("a dry run has MicroCeph's keys", () => {
    const wal = { kind: "wal", parent_path: "/dev/nvme0n1", partition: 2, size: "1.00GiB" };
    expect(dryRunData(dryRun)).toEqual({
      validation_error: "",
      report: [],
      dry_run_plan: [
        { osd_path: "/dev/sda", wal },
        { osd_path: "/dev/sdb", wal: { ...wal, partition: 3, reset_before_use: true } },
      ],
    });
    const devices = [{ path: "/dev/sda", model: "BIG", vendor: "ACME", type: "sata", sizeBytes: 2 ** 40 }];
    expect(
      dryRunData({ report: [], dryRun: { devices, plan: [{ path: "/dev/sda", wal: null, db: null }] } }),
    ).toMatchObject({
      dry_run_devices: [{ path: "/dev/sda", model: "BIG", vendor: "ACME", type: "sata", size: "1.00TiB" }],
    });
  });
  test("the host's own list leaves the other members out", () => {
    const list = diskList(troubledDisks, troubledInventories, true);
    expect(list.ConfiguredDisks.map(({ location }) => location)).toEqual(["n1"]);
    expect(list.RemoteDisks).toEqual([]);
    expect(list.UnavailableDisks.map(({ Location }) => Location)).toEqual(["n1"]);
  });
  test("disk reports and members", () => {
    expect(
      diskReportTable({ report: [{ path: "/dev/vdb", report: "Failure", error: "busy" }] }).rows,
    ).toEqual([["/dev/vdb", "Failure"]]);
    const row = {
      name: "n1",
      address: "10.0.0.1:7443",
      role: "voter",
      fingerprint: "ab",
      status: "ONLINE",
      presence: "alive",
      last_heartbeat: at,
    } as const;
    expect(
      clusterTable([
        { ...row, name: "n10" },
        { ...row, name: "n9" },
      ]).rows.map(([name]) => name),
    ).toEqual(["n9", "n10"]);
  });
});

describe("text from outside", () => {
  test.each([
    ["\u001b[2Jgone", "\ufffd[2Jgone"],
    ["a\u009b31mb", "a\ufffd31mb"],
    ["two\r\nlines\tand", "two lines and"],
    ["abc\u202egpj", "abc\ufffdgpj"],
    ["zero\u200bwidth", "zero\ufffdwidth"],
    ["\ud800", "\ufffd"],
    ["n1 ü 节点", "n1 ü 节点"],
  ])("%j becomes %j", (raw, clean) => expect(printable(raw)).toBe(clean));

  test("is cleaned at any depth, keys too", () => {
    expect(printableData({ "\u0007": [{ a: "\u0007", n: 1, z: null }] })).toEqual({
      "\ufffd": [{ a: "\ufffd", n: 1, z: null }],
    });
  });

  test("is escaped in JSON, which stays the same data", () => {
    const data = { name: "a\u009b\u202e\u{e0001}\u001b\n", list: [1] };
    const text = printableJson(data, 2);
    expect(
      [...text].filter((character) => character !== "\n" && (character < " " || character > "~")),
    ).toEqual([]);
    expect(JSON.parse(text)).toEqual(data);
    expect(text.split("\n")).toHaveLength(6);
  });
});

describe("words", () => {
  test.each([
    [0, "0 s"],
    [59_400, "59 s"],
    [60_000, "1 min"],
    [3_599_000, "59 min"],
    [3_600_000, "1 h"],
    [83_520_000, "23 h 12 min"],
    [86_400_000, "1 d"],
    [180_000_000, "2 d 2 h"],
    [-5, "0 s"],
  ])("%d ms are %s", (ms, text) => expect(formatDuration(ms)).toBe(text));
  test("ago and left", () => {
    expect(ago("2026-11-22T09:59:59.000Z", at)).toBe("now");
    expect(ago("2026-11-22T09:59:00.000Z", at)).toBe("1 min ago");
    expect(left("2026-11-22T10:00:30.000Z", at)).toBe("30 s");
    expect(left("2026-11-22T09:00:00.000Z", at)).toBeUndefined();
  });
  test.each([
    [0, "0B"],
    [1023, "1023B"],
    [1024, "1.00KiB"],
    [20 * 2 ** 30, "20.00GiB"],
    [1.5 * 2 ** 40, "1.50TiB"],
  ])("%d bytes are %s", (count, text) => expect(bytes(count)).toBe(text));
  test.each([
    ["n2", "n10", -1],
    ["n10", "n2", 1],
    ["n2", "n2", 0],
    ["n", "n1", -1],
    ["a1b", "a1a", 1],
    ["1", "a", -1],
    ["n01", "n1", -1],
    ["", "n", -1],
  ])("%j to %j is in order %d", (a, b, order) => expect(Math.sign(naturally(a, b))).toBe(order));
  test("services keep MicroCeph's order and appear once", () => {
    expect(serviceOrder(["osd", "mgr", "nfs.b", "nfs.a", "mon", "osd"])).toEqual([
      "mgr",
      "mon",
      "nfs.a",
      "nfs.b",
      "osd",
    ]);
  });
  test.each([
    [{ mode: "auto", until: null }, "does not expire"],
    [{ mode: "auto", until: "2026-11-22T10:30:00.000Z" }, 'changes to "approve" in 30 min'],
    [{ mode: "auto", until: "2026-11-22T09:30:00.000Z" }, "in a moment"],
    [{ mode: "approve", until: null }, "wait until you approve"],
    [{ mode: "closed", until: null }, "no new nodes"],
  ] as const)("admission %j", (admission, says) => expect(admissionText(admission, at)).toContain(says));
  test("events", () => {
    const job = { id: "j", kind: "disk.add", state: "running", step: "a b", progress: 1 } as const;
    expect(eventLine({ seq: 7, at, node: "p", type: "job.changed", data: job }, plain)).toBe(
      '7  10:00:00Z  job.changed  id=j kind=disk.add state=running step="a b" progress=1\n',
    );
    expect(eventLine({ seq: 8, at, node: "p", type: "quorum.lost", data: {} }, plain)).toBe(
      "8  10:00:00Z  quorum.lost\n",
    );
  });
});

test("colours go to terminals that want them", () => {
  expect(paintFor(true, {})("red", "x")).toBe("\u001b[31mx\u001b[0m");
  expect(paintFor(false, {})("red", "x")).toBe("x");
  expect(paintFor(true, { NO_COLOR: "1" })("red", "x")).toBe("x");
  expect(paintFor(true, { TERM: "dumb" })("red", "x")).toBe("x");
});

describe("seats and maintenance", () => {
  const said = (monitors: MeshStatus["monitors"]): string =>
    /^Monitors +(.*)$/m.exec(meshStatusText({ ...healthy, monitors }, plain))?.[1] ?? "";

  test.each([
    [{ wanted: 3, total: 3, inQuorum: 3, missing: [] }, "3 of 3 in quorum: tolerates 1 failure"],
    [{ wanted: 3, total: 1, inQuorum: 1, missing: ["n2"] }, "1 of 3 in quorum: tolerates no failure"],
    [{ wanted: 5, total: 5, inQuorum: 4, missing: ["n5"] }, "4 of 5 in quorum: tolerates 1 more failure"],
  ])("of %j it is said how many monitors may fail", (monitors, text) => {
    expect(said(monitors)).toBe(text);
    const { wanted, total, inQuorum } = monitors;
    const health = healthy.health && { ...healthy.health, monitors: { total, inQuorum } };
    expect(statusOverview({ ...healthy, monitors, health }, plain)).toContain(
      `${inQuorum} of ${wanted} monitors in quorum`,
    );
  });

  test("a voter whose system disk has failed does not count towards the tolerated failures", () => {
    const members = healthy.members.map((one) => ({ ...one, systemDiskFailed: one.name === "n2" }));
    const monitors = { wanted: 3, total: 3, inQuorum: 3, missing: [] };
    const text = meshStatusText({ ...healthy, members, monitors }, plain);
    expect(text).toContain("3 (1 with a failed system disk): tolerates no further failure");
    expect(text).toContain("3 of 3 in quorum (1 with a failed system disk): tolerates no failure");
    const fewer = members.map((one) => (one.name === "n3" ? { ...one, presence: "failed" as const } : one));
    expect(meshStatusText({ ...healthy, members: fewer }, plain)).toContain(
      "3 (1 offline, 1 with a failed system disk): can lose the majority at any moment",
    );
  });

  test("a voter whose system disk is full does not count towards the tolerated failures", () => {
    const members = healthy.members.map((one) => ({ ...one, systemDiskFull: one.name === "n2" }));
    const monitors = { wanted: 3, total: 3, inQuorum: 3, missing: [] };
    const text = meshStatusText({ ...healthy, members, monitors }, plain);
    expect(text).toContain("3 (1 with a full system disk): tolerates no further failure");
    expect(text).toContain("3 of 3 in quorum (1 with a full system disk): tolerates no failure");
  });

  test("a monitor with a faulty system disk is discounted only once", () => {
    const members = healthy.members.map((one) => ({
      ...one,
      systemDiskFailed: one.name === "n1",
      systemDiskFull: true,
    }));
    const monitors = { wanted: 3, total: 3, inQuorum: 2, missing: ["n3"] };
    expect(meshStatusText({ ...healthy, members, monitors }, plain)).toContain(
      "2 of 3 in quorum (1 with a failed system disk, 1 with a full system disk)",
    );
  });

  test("a member in maintenance is shown as such", () => {
    const members = healthy.members.map((one) => ({ ...one, maintenance: one.name === "n2" }));
    for (const text of [
      meshStatusText({ ...healthy, members }, plain),
      statusOverview({ ...healthy, members }, plain),
    ]) {
      expect(text).toMatch(/^ *n2 .* maintenance /m);
      expect(text).not.toMatch(/^ *n1 .* maintenance /m);
    }
  });
});

test("mesh status names a common build once, and otherwise the build of each member", () => {
  const textWith = (...builds: object[]): string =>
    meshStatusText(
      {
        ...healthy,
        members: healthy.members.map((member, n) => ({ ...member, build: "1.0", ...builds[n] })),
      },
      plain,
    );
  expect(textWith()).toContain("Build      1.0 on every member\n");
  expect(textWith()).not.toContain("BUILD");
  const mixed = textWith({}, { build: null }, { build: null, lastBuild: "1.0" });
  expect(mixed).not.toContain("every member");
  for (const end of ["BUILD", "1.0", "unknown", "last seen with 1.0"]) expect(mixed).toContain(`  ${end}\n`);
});
