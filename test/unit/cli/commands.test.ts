import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { parse } from "yaml";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { RunningServer } from "../api/running-server.ts";
import { runServer } from "../api/running-server.ts";
import { freshStatus, fsid, healthyStatus, ids } from "../api/stub-operations.ts";
import { microceph, type Outcome, TestIo } from "./run-in-process.ts";

async function run(api: RunningServer, line: string | string[], io?: TestIo): Promise<Outcome> {
  return microceph(api.stateDir, line, io);
}

describe("status", () => {
  test("prints MicroCeph's layout where output is no terminal", async () => {
    await using api = await runServer();
    const { code, stdout, stderr } = await run(api, "status");
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect(stdout.split("\n").slice(0, 4)).toEqual([
      "MicroCeph deployment summary:",
      "- n1 (10.77.0.11)",
      "  Services: mds, mgr, mon, osd",
      "  Disks: 1",
    ]);
  });

  test("keeps MicroCeph's words where there is no cluster", async () => {
    await using api = await runServer();
    api.operations.report = freshStatus();
    const { code, stdout, stderr } = await run(api, "status");
    expect({ code, stdout }).toEqual({ code: 3, stdout: "" });
    expect(stderr).toMatch(/^Error: Daemon not yet initialized \[NOT_INITIALIZED\]\nHint: .*mesh status/);
  });

  test("says a lost quorum at once, aside from the layout", async () => {
    await using api = await runServer();
    const healthy = healthyStatus();
    api.operations.report = { ...healthy, lease: { ...healthy.lease, quorum: "lost" } };
    const { code, stdout, stderr } = await run(api, "status");
    expect(code).toBe(0);
    expect(stdout).toMatch(/^MicroCeph deployment summary:\n/);
    expect(stderr).toContain("no quorum");
  });

  test("is richer on a terminal, also without a cluster", async () => {
    await using api = await runServer();
    const rich = await run(api, "status", new TestIo({ stdoutTTY: true }));
    expect(rich.stdout).toContain("\u001b[32mHEALTH_OK\u001b[0m");
    api.operations.report = freshStatus();
    const fresh = await run(api, "status", new TestIo({ stdoutTTY: true, env: { NO_COLOR: "1" } }));
    expect(fresh.code).toBe(0);
    expect(fresh.stdout).toContain("Waiting    sees n2");
    expect(fresh.stdout).not.toContain("\u001b");
  });

  test("has everything in JSON, also without a cluster", async () => {
    await using api = await runServer();
    expect(JSON.parse((await run(api, "status --format json")).stdout)).toEqual(healthyStatus());
    api.operations.report = freshStatus();
    const { code, stdout } = await run(api, "--format json status");
    expect([code, JSON.parse(stdout).cluster]).toEqual([0, null]);
  });
});

test.each([
  ["y", true],
  ["", false],
])("pool set-rf asks a person before it deletes copies, who answers %j", async (answer, runs) => {
  await using api = await runServer();
  const io = Object.assign(new TestIo({ stdoutTTY: true, stderrTTY: true }), {
    isInteractive: true,
    answers: [answer],
  });
  const { code, stderr } = await run(api, ["pool", "set-rf", "--size", "2", "*"], io);
  expect(stderr).toContain("Delete copies, and keep only 2?");
  expect([code === 0, api.operations.inputOf("setReplicas") !== undefined]).toEqual([runs, runs]);
});

test("status --watch shows it again until Ctrl-C, also while the daemon is away", async () => {
  await using api = await runServer();
  const io = new TestIo({ stdoutTTY: true });
  let looks = 0;
  io.onPause = () => {
    looks += 1;
    if (looks === 2) api.operations.report = { ...healthyStatus(), pending: [] };
    if (looks === 3) io.interrupt.abort();
  };
  const { code, stdout } = await run(api, "status --watch", io);
  expect(code).toBe(0);
  expect(stdout.split("\u001b[H\u001b[2J")).toHaveLength(3);
});

describe("why, what next, what happened", () => {
  test("explain, plan, history and doctor", async () => {
    await using api = await runServer();
    expect((await run(api, "explain n2")).stdout).toBe("2 are configured in all: n1, n2\n");
    expect((await run(api, "plan")).stdout).toBe(
      [
        "Leader: n1",
        "In progress:",
        "  a cluster of 3 members needs 3 monitors and has 2 (on n3); not done yet: n3 does not answer",
        "Current state and plans:",
        "  rgw: 2 are configured in all: n1, n2\n",
      ].join("\n"),
    );
    const history = await run(api, "history n2 --limit 5 -f csv");
    expect(history.stdout).toMatch(/^2026-\S+ \S+,"?monitor n2 is in quorum: .*,done,n1\n$/);
    expect(api.operations.inputOf("history")).toEqual({ of: "n2", limit: 5 });
    expect((await run(api, "doctor")).stdout).toBe(
      [
        "2 nodes examined (n1, n2); no answer from n3",
        "error    n2 has 1.0 GiB left",
        "         → make room on n2\n",
      ].join("\n"),
    );
  });

  test("jobs are listed, and shown by the beginning of their id", async () => {
    await using api = await runServer();
    await api.client.addDisks({ path: "/dev/vdb" });
    const { stdout } = await run(api, "jobs list -f csv");
    expect(stdout).toMatch(/^job-1,disk\.add,/);
    expect((await run(api, ["jobs", "cancel", ""])).stderr).toContain("the job ID is empty");
    expect((await run(api, "jobs show job")).stdout).toMatch(/^Job {8}job-1\nKind {7}disk\.add\n/);
  });

  test("jobs show says that a disk was refused", async () => {
    await using api = await runServer();
    api.operations.jobResult = { report: [{ path: "/dev/vdb", report: "Failure", error: "is mounted" }] };
    await api.client.addDisks({ path: "/dev/vdb" });
    expect((await run(api, "jobs show job")).stdout).toContain(
      "\nOutcome    refused: /dev/vdb: is mounted\n",
    );
  });
});

describe("mesh", () => {
  test("status has exactly the public keys in JSON", async () => {
    await using api = await runServer();
    const { health: _h, disks: _d, services: _s, conditions: _c, incidents: _i, ...mesh } = healthyStatus();
    expect(JSON.parse((await run(api, "mesh status --format json")).stdout)).toEqual(mesh);
  });

  test("status has the same data in YAML", async () => {
    await using api = await runServer();
    const { health: _h, disks: _d, services: _s, conditions: _c, incidents: _i, ...mesh } = healthyStatus();
    expect(parse((await run(api, "mesh status --format yaml")).stdout)).toEqual(mesh);
  });

  test("status does not let a name on the network draw on the terminal", async () => {
    await using api = await runServer();
    const healthy = healthyStatus();
    api.operations.report = {
      ...healthy,
      pending: healthy.pending.map((node) => ({ ...node, name: "evil\u001b[2J\nMembers: all fine" })),
    };
    for (const format of ["table", "json", "yaml"]) {
      const { stdout } = await run(api, `mesh status --format ${format}`);
      expect(stdout, format).not.toContain("\u001b");
      expect(stdout, format).not.toMatch(/^Members: all fine/m);
    }
  });

  test("approve takes names or --all, and says whom with which words", async () => {
    await using api = await runServer();
    expect((await run(api, "mesh approve n4")).stdout).toBe(`Approved n4  amber-fox-lamp-river  ${ids.n4}\n`);
    expect(api.operations.inputOf("approve")).toEqual({ nodes: ["n4"], all: false });
    expect((await run(api, "mesh approve --all")).code).toBe(0);
    expect(api.operations.inputOf("approve")).toEqual({ nodes: [], all: true });
    api.operations.report = { ...healthyStatus(), pending: [] };
    expect((await run(api, "mesh approve --all")).stdout).toBe("No nodes are pending.\n");
  });

  test("approve says what is left to do if the node's join window is closed", async () => {
    await using api = await runServer();
    expect((await run(api, "mesh approve n4")).stderr).toBe("");
    const pending = healthyStatus().pending.map((node) => ({ ...node, windowOpen: false }));
    api.operations.report = { ...healthyStatus(), pending };
    expect((await run(api, "mesh approve n4")).stderr).toContain("microceph mesh join");
  });

  test("deny of an ambiguous name lists the candidates", async () => {
    await using api = await runServer();
    expect((await run(api, "mesh deny n4")).stdout).toContain("Denied n4");
    const { code, stderr } = await run(api, "mesh deny n");
    expect(code).toBe(2);
    expect(stderr).toBe(
      `Error: "n" fits n1 and n2 [AMBIGUOUS_NODE]\n  n1 ${ids.n1}\n  n2 ${ids.n2}\nHint: Use one of the node IDs (PeerIds) that the message lists, or a longer prefix.\n`,
    );
  });

  test.each([
    ["mesh admission auto", { mode: "auto" }],
    ["mesh admission auto --for 1h30m", { mode: "auto", forSeconds: 5400 }],
    ["mesh admission auto --forever", { mode: "auto", forever: true }],
    ["mesh admission approve", { mode: "approve" }],
    ["mesh admission closed", { mode: "closed" }],
  ])("%s", async (line, request) => {
    await using api = await runServer();
    const { code, stdout } = await run(api, line);
    expect(code).toBe(0);
    expect(api.operations.inputOf("setAdmission")).toEqual(request);
    expect(stdout.startsWith(`${request.mode}: `)).toBe(true);
  });

  test("admission alone shows it and changes nothing", async () => {
    await using api = await runServer();
    expect((await run(api, "mesh admission --format json")).stdout).toContain('"mode": "auto"');
    expect(api.operations.inputOf("setAdmission")).toBeUndefined();
  });

  test("fingerprint, join and release", async () => {
    await using api = await runServer();
    expect((await run(api, "mesh fingerprint")).stdout).toMatch(
      /^quiet-moss-tin-harbor {2}\(n1 with microceph, 0123/,
    );
    expect((await run(api, "mesh join other")).code).toBe(0);
    expect(api.operations.inputOf("join")).toEqual({ cluster: "other" });
    expect(await run(api, "mesh join")).toMatchObject({
      stdout: "n1 is a member, and lets the cluster erase and import its disks.\n",
      stderr: expect.stringMatching(/^The other members are: n2/),
    });
    expect((await run(api, "mesh release")).stdout).toBe("n1 is member.\n");
    const { report } = api.operations;
    api.operations.report = { ...report, self: { ...report.self, state: "fresh" } };
    expect((await run(api, "mesh join")).stdout).toBe("A cluster can now admit n1.\n");
  });

  test.each([
    ["table", "2  10:00:00Z  member.alive  peer=p handle=n2"],
    [
      "json",
      `{"seq":2,"at":"2026-11-22T10:00:00.000Z","node":"${ids.n1}","type":"member.alive","data":{"peer":"p","handle":"n2"}}`,
    ],
    [
      "yaml",
      `--- {"seq":2,"at":"2026-11-22T10:00:00.000Z","node":"${ids.n1}","type":"member.alive","data":{"peer":"p","handle":"n2"}}`,
    ],
  ])("events as %s, until Ctrl-C", async (format, line) => {
    await using api = await runServer();
    api.operations.emit("daemon.started", { version: "1" });
    api.operations.emit("member.alive", { peer: "p", handle: "n2" });
    const io = new TestIo();
    const write = io.stdout.write.bind(io.stdout);
    io.stdout.write = (text) => {
      write(text);
      io.interrupt.abort();
    };
    expect(await run(api, `events --follow --since 1 --format ${format}`, io)).toEqual({
      code: 0,
      stdout: `${line}\n`,
      stderr: "",
    });
  });
});

describe("events", () => {
  test.each([
    ["events", "daemon.started member.alive member.failed"],
    ["events --since 1", "member.alive member.failed"],
    ["events --type member.failed daemon.*", "daemon.started member.failed"],
    ["events --type member.* --since 2", "member.failed"],
  ])("%s shows what is kept and ends", async (line, types) => {
    await using api = await runServer();
    api.operations.emit("daemon.started", { version: "1" });
    api.operations.emit("member.alive", { peer: "p", handle: "n2" });
    api.operations.emit("member.failed", { peer: "p", handle: "n2" });
    const { code, stdout } = await run(api, `${line} --format json`);
    expect(code).toBe(0);
    const shown = stdout.trim().split("\n");
    expect(shown.map((text) => (JSON.parse(text) as { type: string }).type).join(" ")).toBe(types);
  });

  test("metrics", async () => {
    await using api = await runServer();
    expect((await run(api, "metrics")).stdout).toBe(api.operations.metrics());
  });
});

describe("cluster", () => {
  test("list is MicroCeph's table", async () => {
    await using api = await runServer();
    const { stdout } = await run(api, "cluster list");
    expect(stdout.split("\n").slice(1, 4)).toEqual([
      `| NAME |     ADDRESS     | ROLE  |${" ".repeat(27)}FINGERPRINT${" ".repeat(28)}| STATUS | PRESENCE |      LAST SEEN       |`,
      `+------+-----------------+-------+${"-".repeat(66)}+--------+----------+----------------------+`,
      `| n1   | 10.77.0.11:7443 | voter | ${"ab".repeat(32)} | ONLINE | alive    | 2026-11-22T10:00:00Z |`,
    ]);
  });

  test.each([
    ["-f csv", /^n1,10\.77\.0\.11:7443,voter,(ab){32},ONLINE,alive,2026-11-22T10:00:00Z\n/],
    ["--format csv", /^n1,/],
    ["-f compact", /^ {2}NAME {2}ADDRESS /],
    ["-f json", /^\[\n {2}\{\n {4}"name": "n1"/],
    ["-f yaml", /^- name: n1\n/],
  ])("list %s", async (flags, expected) => {
    await using api = await runServer();
    expect((await run(api, `cluster list ${flags}`)).stdout).toMatch(expected);
  });

  test("bootstrap hands its flags over and follows the job", async () => {
    await using api = await runServer();
    api.operations.report = freshStatus();
    api.operations.jobSteps = ["writing ceph.conf", "starting the monitor"];
    api.operations.jobResult = { fsid };
    const { code, stdout, stderr } = await run(
      api,
      "cluster bootstrap --name east --mon-ip 10.0.0.1 --public-network 10.0.0.0/24 --availability-zone z1 --v2-only",
    );
    expect(code).toBe(0);
    expect(api.operations.inputOf("bootstrap")).toEqual({
      name: "east",
      monIp: "10.0.0.1",
      publicNetwork: "10.0.0.0/24",
      availabilityZone: "z1",
      v2Only: true,
    });
    expect(stdout).toContain(`(Ceph ${fsid})`);
    expect(stderr).toBe("");
  });

  test("a second bootstrap is refused and changes nothing", async () => {
    await using api = await runServer();
    const { code, stderr } = await run(api, "cluster bootstrap");
    expect(code).toBe(4);
    expect(stderr).toContain("[ALREADY_INITIALIZED]");
  });
});

describe("cluster failure-domain and zone", () => {
  test("say what would move, and that it needs consent", async () => {
    await using api = await runServer();
    const { code, stdout } = await run(api, "cluster failure-domain plan host");
    expect(code).toBe(0);
    expect(stdout).toMatch(/^Failure domain {2}osd$/m);
    expect(stdout).toContain("osd to host: 3 hosts have OSDs");
    expect(stdout).toContain(
      "About 64.00 GiB would move (12 placement group replicas). This requires --yes.",
    );
    expect(api.operations.inputOf("planFailureDomain")).toEqual({ level: "host" });
  });

  test("hand on consent and confirmation only when they are given", async () => {
    await using api = await runServer();
    await run(api, "cluster failure-domain set osd");
    expect(api.operations.inputOf("setFailureDomain")).toMatchObject({
      consent: false,
      confirmDowngrade: false,
    });
    await run(api, "cluster failure-domain set osd --yes --force");
    expect(api.operations.inputOf("setFailureDomain")).toMatchObject({
      consent: true,
      confirmDowngrade: true,
    });
  });

  test("say that a zone is new, and that a change to racks follows", async () => {
    await using api = await runServer();
    const { stdout } = await run(api, "cluster zone set n1 c --dry-run");
    expect(stdout).toContain("c is a new zone. Existing zones: a, b.\n");
    expect(stdout).toContain("would change from host to rack automatically, which moves about 64.00 GiB");
    expect((await run(api, "cluster zone set n2 c")).stdout).toMatch(/new zone.*set auto --yes\n$/s);
  });

  test("set, unset and list zones", async () => {
    await using api = await runServer();
    expect((await run(api, "cluster zone set n1 a")).stdout).toContain("n1 is in zone a.");
    await run(api, "cluster zone reset n1");
    expect(api.operations.inputOf("setZone")).toMatchObject({ node: "n1", zone: null });
    expect((await run(api, "cluster zone list --format csv")).stdout).toBe("n1,a,az.a\n");
    expect((await run(api, "cluster failure-domain set row")).code).toBe(2);
  });
});

describe("disk", () => {
  test("add prints what became of each disk", async () => {
    await using api = await runServer();
    const { code, stdout } = await run(api, "disk add loop,1G,3");
    expect(code).toBe(0);
    expect(api.operations.inputOf("addDisks")).toMatchObject({ path: ["loop,1G,3"], wipe: false });
    expect(stdout).toBe(
      "+-----------+---------+\n|   PATH    | STATUS  |\n+-----------+---------+\n| loop,1G,3 | Success |\n+-----------+---------+\n",
    );
  });

  test("add of which one fails exits 1 with its reason", async () => {
    await using api = await runServer();
    api.operations.jobResult = {
      report: [
        { path: "/dev/vdb", report: "Success", error: "" },
        { path: "/dev/vdc", report: "Failure", error: "it is mounted" },
      ],
    };
    const { code, stdout, stderr } = await run(api, "disk add /dev/vdb /dev/vdc --wipe");
    expect(code).toBe(1);
    expect(api.operations.inputOf("addDisks")).toMatchObject({ path: ["/dev/vdb", "/dev/vdc"], wipe: true });
    expect(stdout).toContain("| /dev/vdc | Failure |");
    expect(stderr).toContain("Error: 1 of 2 disks failed: /dev/vdc: it is mounted");
  });

  test.each([
    { errors: ["/dev/vdb cannot be used: mounted [DISK_IN_USE]"], code: 4, shown: "mounted [DISK_IN_USE]" },
    {
      errors: ["busy [DISK_IN_USE]", "mounted [DISK_IN_USE]"],
      code: 4,
      shown: "2 of 2 disks failed: /dev/vd0: busy; /dev/vd1: mounted [DISK_IN_USE]",
    },
    {
      errors: ["busy [DISK_IN_USE]", "gone [NOT_FOUND]"],
      code: 1,
      shown: "/dev/vd0: busy [DISK_IN_USE]; /dev/vd1: gone [NOT_FOUND] [PROGRAM_FAILED]",
    },
    { errors: ["odd [NO_SUCH_CODE]"], code: 1, shown: "/dev/vd0: odd [NO_SUCH_CODE] [PROGRAM_FAILED]" },
  ])("disks refused for one reason exit with its code: $errors", async ({ errors, code, shown }) => {
    await using api = await runServer();
    const report = errors.map((error, n) => {
      const [message, causeCode] = error.slice(0, -1).split(" [");
      return {
        path: `/dev/vd${n}`,
        report: "Failure" as const,
        error,
        cause: { code: causeCode ?? "", message: message ?? "" },
      };
    });
    api.operations.jobResult = { report };
    const result = await run(api, `disk add ${report.map(({ path }) => path).join(" ")}`);
    expect(result.code).toBe(code);
    expect(result.stderr).toContain(shown);
  });

  test("add whose job fails exits with the job's code", async () => {
    await using api = await runServer();
    api.operations.jobFailure = { code: "NO_QUORUM", message: "two of three voters are away" };
    const { code, stderr } = await run(api, "disk add loop,1G,1");
    expect(code).toBe(3);
    expect(stderr).toContain("Error: two of three voters are away [NO_QUORUM]");
  });

  test("add asks another node", async () => {
    await using api = await runServer();
    const { code } = await run(api, "disk add /dev/vdb --target n2");
    expect(code).toBe(1);
    expect(api.operations.forwarded).toEqual([
      {
        target: "n2",
        request: { method: "POST", path: "/1.0/disks", body: { path: ["/dev/vdb"], wipe: false } },
      },
    ]);
  });

  test.each([
    ["disk add", "no disk was specified"],
    ["disk add /dev/vdb --all-available", "--all-available cannot be used with positional"],
    ["disk add /dev/vdb --dry-run", "--dry-run requires --osd-match"],
    ["disk add --all-available --osd-match true", "cannot be used with --all-available"],
    ["disk add /dev/vdb --osd-match true", "cannot be used with positional device arguments"],
    ["disk add --wal-match true --wal-size 1GiB", "--wal-match requires --osd-match"],
    ["disk add --osd-match true --db-match true", "--db-match requires --db-size"],
    ["disk add --osd-match true --db-size 1GiB", "--db-size requires --db-match"],
    ["disk add --osd-match true --wal-device /dev/vdc", "not supported with DSL matching"],
    ["disk add /dev/vdb --wal-wipe", "--wal-wipe requires --wal-match or --wal-device"],
    ["disk add /dev/vdb --db-encrypt", "--db-encrypt requires --db-match or --db-device"],
    ["disk add /dev/vdb /dev/vdc --wal-device /dev/vdd", "only supported with one disk"],
    ["disk add loop,1G,1 --db-device /dev/vdd", "only supported with one disk"],
    ["disk add loop,1G,1 --encrypt", "loop files cannot be encrypted"],
    ["disk add loop,1G,1 --wipe", "--wipe cannot be used with a loop spec"],
    ["disk add /dev/vdb --wal-device /dev/vdb", "cannot be both"],
    ["disk add /dev/vdb --wal-device vdc", "neither the absolute path"],
    ["disk add /dev/vdb --json", "--json requires --dry-run"],
    ["disk restart three", "Use osd.N or N"],
  ])("%s is refused before anything is asked for", async (line, text) => {
    await using api = await runServer();
    const { code, stderr } = await run(api, line);
    expect(code).toBe(2);
    expect(stderr).toContain(text);
    expect(api.operations.calls).toEqual([]);
  });

  test("add passes on what matches, and shows a dry run", async () => {
    await using api = await runServer();
    api.operations.jobResult = {
      report: [],
      dryRun: {
        devices: [{ path: "/dev/vdb", model: "BIG", vendor: "ACME", type: "nvme", sizeBytes: 2 ** 40 }],
        plan: [{ path: "/dev/vdb", wal: null, db: null }],
      },
    };
    const line = "disk add --osd-match eq(@type,nvme) --db-match true --db-size 1GiB --db-wipe --dry-run";
    const { code, stdout } = await run(api, line);
    expect(code).toBe(0);
    expect(api.operations.inputOf("addDisks")).toMatchObject({
      ...{ osd_match: "eq(@type,nvme)", db_match: "true", db_size: "1GiB" },
      ...{ dbwipe: true, dry_run: true, path: [] },
    });
    expect(stdout).toContain("| /dev/vdb | BIG   | 1.00TiB | nvme |");
    expect(JSON.parse((await run(api, `${line} --json`)).stdout)).toMatchObject({
      dry_run_devices: [{ path: "/dev/vdb", size: "1.00TiB" }],
    });
  });

  test.each(["restart", "stop", "start"] as const)("%s asks the node that has the OSD", async (action) => {
    await using api = await runServer();
    const { code } = await run(api, `disk ${action} osd.1`);
    expect(code).toBe(1);
    expect(api.operations.forwarded).toEqual([
      { target: "n2", request: { method: "POST", path: `/1.0/disks/1/${action}`, body: {} } },
    ]);
    expect((await run(api, `disk ${action} 77`)).stderr).toContain("there is no osd.77 [NOT_FOUND]");
  });

  test("list --json has MicroCeph's keys, --host-only this node's disks", async () => {
    await using api = await runServer();
    const { stdout } = await run(api, "disk list --json --host-only");
    expect(JSON.parse(stdout)).toEqual({
      ConfiguredDisks: [
        { osd: 0, path: "/var/lib/microceph/data/osd/ceph-0/osd-backing.img", location: "n1" },
      ],
      AvailableDisks: [
        { Model: "QEMU DISK", Size: "20.00GiB", Type: "scsi", Path: "/dev/disk/by-id/scsi-1" },
      ],
      RemoteDisks: [],
      UnavailableDisks: [
        {
          Location: "n1",
          Model: "QEMU DISK",
          Size: "20.00GiB",
          Type: "scsi",
          Path: "/dev/sdc",
          Reasons: ["holds an xfs file system"],
          Wipeable: true,
        },
      ],
    });
    expect(JSON.parse((await run(api, "disk list --format json")).stdout).ConfiguredDisks).toHaveLength(3);
    expect((await run(api, "disk list")).stdout).toMatch(/^Disks configured in MicroCeph:\n\+-----\+/);
  });
});

describe("a job's progress", () => {
  test("of several nodes is a line per step, never silent for more than two seconds", async () => {
    await using api = await runServer();
    const io = new TestIo({ stderrTTY: true });
    api.operations.jobSteps = ["making file systems", "making file systems", "making file systems"];
    const waitForJob = api.operations.waitForJob.bind(api.operations);
    api.operations.waitForJob = async (input) => {
      io.clock += 1000;
      for (const tick of io.tickers) tick();
      return waitForJob(input);
    };
    const { stderr } = await run(api, "disk add loop,1G,1 --target all", io);
    expect(stderr.split("\n").filter((line) => line.startsWith("n1: "))).toEqual([
      "n1: [  0%] starting (0 s)",
      "n1: [ 10%] making file systems (1 s)",
      "n1: [ 20%] making file systems (3 s)",
    ]);
    expect(io.tickers.size).toBe(0);
  });

  test.each([
    ["where both outputs are captured as one", "disk add loop,1G,1", new TestIo()],
    ["beside what is for a program", "disk add loop,1G,1 --format json", new TestIo({ stderrTTY: true })],
  ])("is not shown %s", async (_where, typed, io) => {
    await using api = await runServer();
    api.operations.jobSteps = ["making file systems"];
    expect((await run(api, typed, io)).stderr).toBe("");
  });

  test("is one line on a terminal, gone at the end", async () => {
    await using api = await runServer();
    const { stderr } = await run(api, "disk add loop,1G,1", new TestIo({ stderrTTY: true }));
    expect(stderr).toBe("\r\u001b[K[  0%] starting (0 s)\r\u001b[K[ 10%] preparing (0 s)\r\u001b[K");
  });

  test("ends with Ctrl-C, the job does not", async () => {
    await using api = await runServer();
    const io = new TestIo();
    api.operations.waitForJob = () => {
      io.interrupt.abort();
      return new Promise(() => undefined);
    };
    const { code, stderr } = await run(api, "disk add loop,1G,1", io);
    expect(code).toBe(1);
    expect(stderr).toContain("job job-1 continues in the background [CANCELLED]");
  });
});

describe("waitready", () => {
  test("returns when all is there", async () => {
    await using api = await runServer();
    expect(await run(api, "waitready --timeout 5s --storage")).toEqual({ code: 0, stdout: "", stderr: "" });
  });

  test("says what it waits for, until it comes", async () => {
    await using api = await runServer();
    const io = new TestIo();
    api.operations.report = freshStatus();
    io.onPause = () => {
      if (io.clock >= 1500) api.operations.report = healthyStatus();
    };
    expect(await run(api, "waitready", io)).toEqual({ code: 0, stdout: "", stderr: "Waiting: a cluster\n" });
  });

  test("waits for storage only when asked", async () => {
    await using api = await runServer();
    api.operations.ready = async () => ({ ready: true, storage: false, waitingFor: "2 more OSDs" });
    expect((await run(api, "waitready --timeout 1")).code).toBe(0);
    const { code, stderr } = await run(api, "waitready --timeout 1 --storage");
    expect(code).toBe(3);
    expect(stderr).toContain("Error: not ready after 1 s: 2 more OSDs [NOT_READY]");
  });

  test("asks in parts of a second, too, when its time is nearly over", async () => {
    await using api = await runServer();
    const io = new TestIo();
    api.operations.ready = async () => ({ ready: false, storage: false, waitingFor: "2 more OSDs" });
    io.onPause = () => {
      io.clock += 0.25;
    };
    const { code, stderr } = await run(api, "waitready --timeout 2", io);
    expect([code, stderr.match(/Waiting: .*/g)]).toEqual([3, ["Waiting: 2 more OSDs"]]);
  });

  test("waits for a daemon that does not run yet", async () => {
    const { code, stderr } = await microceph("/nonexistent", "waitready --timeout 2");
    expect(code).toBe(3);
    expect(stderr).toContain("Waiting: no daemon answers on /nonexistent/control.socket");
    expect(stderr).toContain("[NOT_READY]");
  });
});

describe("disks that go and come back", () => {
  const words = (api: RunningServer): string => JSON.stringify(api.operations.calls);

  test("disk remove takes MicroCeph's options", async () => {
    await using api = await runServer();
    const { code, stdout } = await run(api, "disk remove osd.3 --confirm-failure-domain-downgrade");
    expect({ code, stdout }).toEqual({ code: 0, stdout: "Removed osd.3\n" });
    expect(words(api)).toContain('"confirm_crush_downgrade":true');
    const both = await run(
      api,
      "disk remove 3 --confirm-failure-domain-downgrade --prohibit-crush-scaledown",
    );
    expect(both.code).toBe(2);
    expect((await run(api, "disk remove three")).code).toBe(2);
    expect((await run(api, "disk remove 3 --timeout soon")).code).toBe(2);
    expect((await run(api, "disk remove 3 --cancel")).stdout).toBe("Cancelled the removal of osd.3.\n");
  });

  test("disk remove stops waiting in time, says that the removal goes on, and leaves nothing running", async () => {
    await using api = await runServer();
    const io = new TestIo();
    api.operations.waitForJob = () => new Promise(() => undefined);
    const { code, stderr } = await run(api, "disk remove 3 --timeout 1", io);
    expect(code).toBe(1);
    expect(stderr).toContain("continues in the background");
    expect(stderr).toContain("microceph disk remove 3 --cancel");
    expect(io.tickers.size).toBe(0);
  });

  test("disk replace and disk adopt", async () => {
    await using api = await runServer();
    const { code, stdout } = await run(api, "disk replace osd.3 /dev/sdz --wipe");
    expect({ code, stdout }).toEqual({
      code: 0,
      stdout: "Replaced the disk of osd.3 with /dev/sdz; Ceph is copying the OSD's data to the new disk\n",
    });
    expect(words(api)).toContain('"path":"/dev/sdz","wipe":true');
    expect((await run(api, "disk adopt")).stdout).toMatch(/osd|OSD.*PATH/);
    expect(JSON.parse((await run(api, "disk adopt --dry-run --format json")).stdout).report).toHaveLength(1);
    expect(words(api)).toContain('"dry_run":true');
  });
});

describe("services", () => {
  test("a gateway is wanted here, on others, or so many; where they are is printed", async () => {
    await using api = await runServer();
    const done = await run(api, "enable rgw --target n2 --target n3,n4 --port 8080");
    expect(done.stdout).toContain("| n1   | http://10.0.0.1:80 | placed  |");
    expect(api.operations.inputOf("enableGateway")).toEqual({ targets: ["n2", "n3", "n4"], port: 8080 });
    expect(await run(api, "enable rgw --count 2 --port 0")).toMatchObject({ code: 0 });
    expect(JSON.stringify(api.operations.calls)).toContain(`"targets":[],"count":2`);
    await run(api, "disable rgw --all");
    expect(api.operations.inputOf("disableGateway")).toEqual({ targets: [], all: true });
    const missing = "an OSD that is up: microceph disk add";
    api.operations.placedReport = { ...api.operations.placedReport, waits_for: missing };
    const early = await run(api, "enable rgw");
    expect(early.stdout.split("\n").at(-2)).toBe(
      "The service will start when the cluster has an OSD that is up: microceph disk add",
    );
    api.operations.placedReport = { wanted: null, nodes: [], waits_for: null };
    expect((await run(api, "disable rgw")).stdout).toBe("No S3 gateway configured.\n");
    for (const line of ["--count 0", "--port 70000", "--count two"]) {
      expect((await run(api, `enable rgw ${line}`)).code).toBe(2);
    }
    expect((await run(api, "disable rgw --all --target n1")).code).toBe(2);
  });

  test("certificates are read from files, or given as they are", async () => {
    await using api = await runServer();
    const file = join(api.stateDir, "s3.crt");
    await writeFile(file, "PEM");
    await run(api, `enable rgw --ssl-port 8443 --ssl-certificate ${file} --ssl-private-key LS0t`);
    expect(api.operations.inputOf("enableGateway")).toEqual({
      ...{ targets: [], ssl_port: 8443, ssl_certificate: btoa("PEM"), ssl_private_key: "LS0t" },
    });
    await run(api, `certificate set rgw --ssl-certificate ${file} --ssl-private-key ${file}`);
    expect(api.operations.inputOf("setGatewayCertificate")).toEqual({
      ...{ ssl_certificate: btoa("PEM"), ssl_private_key: btoa("PEM") },
    });
    // Binary, and in UTF-16.
    for (const bytes of [Buffer.from([0x30, 0x82, 0xff]), Buffer.from("PEM", "utf16le")]) {
      await writeFile(file, bytes);
      await run(api, `certificate set rgw --ssl-certificate ${file} --ssl-private-key LS0t`);
      expect(api.operations.inputOf("setGatewayCertificate")).toEqual({
        ...{ ssl_certificate: bytes.toString("base64"), ssl_private_key: "LS0t" },
      });
    }
    const missing = await run(api, "certificate set rgw --ssl-certificate s3.crt --ssl-private-key LS0t");
    expect(missing.stderr).toContain("cannot read the file s3.crt");
    expect((await run(api, "certificate set rgw --ssl-certificate LS0t")).code).toBe(2);
    expect((await run(api, "certificate set rgw --ssl-certificate /no --ssl-private-key /no")).code).toBe(2);
  });

  test("enable ingress prints the warnings of its job", async () => {
    await using api = await runServer();
    api.operations.placedReport = { ...api.operations.placedReport, warnings: ["no holder"] };
    expect((await run(api, "enable ingress --vip 10.0.0.100/24")).stderr).toContain("Warning: no holder");
  });

  test("a virtual IP is wanted with its network", async () => {
    await using api = await runServer();
    await run(api, "enable ingress --vip 10.0.0.100/24 --port 8000");
    expect(api.operations.inputOf("enableIngress")).toEqual({
      vip: "10.0.0.100/24",
      targets: [],
      port: 8000,
    });
    await run(api, "disable ingress --target n2");
    expect(api.operations.inputOf("disableIngress")).toEqual({ targets: ["n2"], all: false });
    for (const line of ["enable ingress --vip none", "enable ingress --vip x/24"]) {
      expect((await run(api, line)).code).toBe(2);
    }
  });

  test("folders are mirrored to another site", async () => {
    await using api = await runServer();
    await run(api, "enable cephfs-mirror --target n2");
    expect(api.operations.inputOf("enableFileMirror")).toEqual({ targets: ["n2"] });
    await run(api, "disable cephfs-mirror --all");
    expect(api.operations.inputOf("disableFileMirror")).toEqual({ targets: [], all: true });
    await run(api, "replication enable cephfs --volume home --remote magical --dir-path /a");
    const a = { volume: "home", dir_path: "/a" };
    expect(api.operations.inputOf("enableFileReplication")).toEqual({
      ...a,
      remote: "magical",
      confirmed: false,
    });
    await run(
      api,
      "replication enable cephfs --volume home --remote magical --subvolume one --subvolumegroup all",
    );
    expect(api.operations.inputOf("enableFileReplication")).toEqual({
      ...{ volume: "home", remote: "magical", subvolume: "one", subvolume_group: "all" },
      confirmed: false,
    });
    const shown = await run(api, "replication status cephfs home");
    expect(api.operations.inputOf("fileReplication")).toEqual({ volume: "home" });
    expect(shown.stdout).toContain("monday");
    await run(api, "replication list cephfs");
    expect(api.operations.inputOf("fileReplication")).toEqual({});
    const parted = await run(api, "replication disable cephfs --volume home --dir-path /a");
    expect(api.operations.inputOf("disableFileReplication")).toEqual({ ...a, force: false });
    expect(parted.stdout).toBe("/a of home is no longer mirrored.\n");
    for (const line of [
      "replication enable cephfs --volume home --dir-path /a",
      "replication enable cephfs --remote magical --dir-path /a",
      "replication enable cephfs --volume home --remote magical --dir-path a",
      "replication enable cephfs --volume home --remote magical --dir-path /a/../b",
      "replication promote cephfs --remote magical",
      "replication status cephfs",
    ]) {
      expect([line, (await run(api, line)).code]).toEqual([line, 2]);
    }
  });

  test("monitors, managers and metadata servers are wanted by name, or not", async () => {
    await using api = await runServer();
    await run(api, "enable mon --target n4");
    expect(api.operations.inputOf("enableCounted")).toEqual({ daemon: "mon", targets: ["n4"] });
    await run(api, "disable mon --target n1");
    expect(api.operations.inputOf("disableCounted")).toEqual({ daemon: "mon", targets: ["n1"] });
    await run(api, "enable mds --target n2 --target n3");
    expect(api.operations.inputOf("enableCounted")).toEqual({ daemon: "mds", targets: ["n2", "n3"] });
    await run(api, "disable mgr");
    expect(api.operations.inputOf("disableCounted")).toEqual({ daemon: "mgr", targets: [] });
    expect((await run(api, "disable mgr --all")).code).toBe(2);
  });

  test("an export says when no metadata server could look its folder up", async () => {
    await using api = await runServer();
    for (const active of [["n1"], []]) {
      api.operations.fileSystemRows = api.operations.fileSystemRows.map((row) => ({
        ...row,
        name: "home",
        active,
      }));
      const { stderr } = await run(api, "nfs export create /d --fs home --path /nowhere --client *");
      expect(stderr.includes("/nowhere could not be checked"), `active: ${active}`).toBe(active.length === 0);
    }
  });

  test("an export needs a list of clients, in which '*' means everybody", async () => {
    await using api = await runServer();
    const create = ["nfs", "export", "create", "/d", "--fs", "home"];
    for (const clients of [[], ["--client", ""]]) {
      const { code, stderr } = await run(api, [...create, ...clients]);
      expect([code, stderr]).toEqual([2, expect.stringContaining("--client")]);
    }
    expect((await run(api, [...create, "--client", "*"])).code).toBe(0);
    expect(api.operations.inputOf("createExport")).toMatchObject({ clients: ["*"] });
  });

  test("NFS gateways are wanted with a name, and folders exported through them", async () => {
    await using api = await runServer();
    await run(api, "enable nfs --cluster-id share");
    expect(api.operations.inputOf("enableNfs")).toEqual({ cluster_id: "share", targets: [] });
    await run(
      api,
      "enable nfs --cluster-id share --bind-port 2050 --bind-address 10.0.0.1 --v4-min-version 0 --count 2",
    );
    expect(api.operations.inputOf("enableNfs")).toEqual({
      ...{ cluster_id: "share", targets: [], count: 2 },
      ...{ bind_port: 2050, bind_address: "10.0.0.1", v4_min_version: 0 },
    });
    await run(api, "disable nfs --cluster-id share --target n2");
    expect(api.operations.inputOf("disableNfs")).toEqual({
      cluster_id: "share",
      targets: ["n2"],
      all: false,
    });
    await run(api, "nfs export create /home --fs home --client 10.0.0.0/24 --squash root --read-only");
    expect(api.operations.inputOf("createExport")).toEqual({
      ...{ pseudo_path: "/home", fs: "home", path: "/", read_only: true, squash: "root" },
      clients: ["10.0.0.0/24"],
    });
    const typed = ["nfs", "export", "create", "//my photos/", "--fs", "home", "--path", "/a b/"];
    const clients = ["192.168.1.*,10.*", "172.16.0.0/255.240.0.0", "fd00::/64", "192.0.2.7"];
    const made = await run(api, [...typed, ...clients.flatMap((one) => ["--client", one])]);
    expect(made.stdout).toContain("mount -t nfs4 ");
    expect(api.operations.inputOf("createExport")).toMatchObject({
      ...{ pseudo_path: "/my photos", path: "/a b" },
      clients: ["192.168.1.0/24", "10.0.0.0/8", "172.16.0.0/12", "fd00::/64", "192.0.2.7"],
    });
    for (const [path, client, says] of [
      ["home", "10.0.0.1", "must be an absolute path, such as /home"],
      ["/", "10.0.0.1", "must be a path below /"],
      ["/a/../b", "10.0.0.1", "'.' or '..' path component"],
      ['/a"b', "10.0.0.1", "must not contain quotation marks"],
      ["/home", "n1.example", "host names are not supported"],
      ["/home", "10.*.1.*", "must be IP addresses or networks"],
      ["/home", "10.0.0.0/255.0.255.0", "must be IP addresses or networks"],
    ] as const) {
      const { stderr } = await run(api, [
        "nfs",
        "export",
        "create",
        path,
        "--fs",
        "home",
        "--client",
        client,
      ]);
      expect(stderr).toContain(says);
    }
    expect((await run(api, "nfs export list")).stdout).toContain("read and write");
    expect((await run(api, "nfs export remove /home")).stdout).toBe("Removed the export /home.\n");
    for (const line of [
      "enable nfs",
      "enable nfs --cluster-id a",
      "enable nfs --cluster-id share --v4-min-version 3",
      "nfs export create /home --client *",
      "nfs export create home --fs home --client *",
      "nfs export create / --fs home --client *",
      "nfs export create /home --fs home --client everyone",
    ]) {
      expect([line, (await run(api, line)).code]).toEqual([line, 2]);
    }
  });

  test("copies of other sites are wanted here, elsewhere, or no more", async () => {
    await using api = await runServer();
    await run(api, "enable rbd-mirror");
    expect(api.operations.inputOf("enableMirror")).toEqual({ targets: [] });
    await run(api, "enable rbd-mirror --target n2 --count 2");
    expect(api.operations.inputOf("enableMirror")).toEqual({ targets: ["n2"], count: 2 });
    await run(api, "disable rbd-mirror --all");
    expect(api.operations.inputOf("disableMirror")).toEqual({ targets: [], all: true });
    expect((await run(api, "disable rbd-mirror --all --target n1")).code).toBe(2);
    expect((await run(api, "enable rbd-mirror --port 80")).code).toBe(2);
  });

  test("sites are known by tokens, and forgotten", async () => {
    await using api = await runServer();
    expect((await run(api, "cluster export simple")).stdout).toBe("dG9rZW4=\n");
    expect(api.operations.inputOf("exportCluster")).toEqual({ remote: "simple" });
    await run(api, "remote import simple dG9rZW4= --local-name magical");
    expect(api.operations.inputOf("importRemote")).toEqual({
      ...{ name: "simple", token: "dG9rZW4=", local_name: "magical" },
    });
    expect((await run(api, "remote list --format csv")).stdout).toContain("simple,magical,yes,no");
    await run(api, "remote remove simple");
    expect(api.operations.inputOf("removeRemote")).toEqual({ name: "simple" });
    for (const line of ["remote import simple dG9rZW4=", "cluster export Big_Name", "cluster export ceph"]) {
      expect([line, (await run(api, line)).code]).toEqual([line, 2]);
    }
  });

  test("MicroCeph's JSON tells of sites and of what is mirrored", async () => {
    await using api = await runServer();
    const read = async (line: string): Promise<unknown> =>
      JSON.parse((await run(api, `${line} --json`)).stdout);
    expect(await read("remote list")).toEqual([{ id: 1, name: "simple", local_name: "magical" }]);
    const updated = "2026-05-04 10:00:00";
    const image = { name: "one", is_primary: true, last_local_update: updated };
    expect(await read("replication list rbd")).toEqual([
      { name: "images", Images: [{ ...image, Type: "journaling" }] },
    ]);
    expect(await read("replication status rbd images")).toEqual({
      ...{ name: "images", type: "pool", rep_health: "OK", daemon_health: "OK", image_health: "OK" },
      ...{ image_count: 1, images: [image] },
      remotes: [{ name: "simple", uuid: "8d0f", direction: "rx-tx" }],
    });
    const everyPool = await run(api, "replication status rbd --json");
    expect([everyPool.code, JSON.parse(everyPool.stdout)]).toMatchObject([0, [{ name: "images" }]]);
    expect(await read("replication status rbd images/one")).toEqual({
      ...{ ...image, name: "images/one", id: "71ab", type: "journaling", status: "up+stopped" },
      remotes: [{ name: "simple", status: "up+replaying", last_remote_update: "2026-05-04 10:00:02" }],
    });
    expect(await read("replication list cephfs")).toEqual({
      home: [{ resource_path: "/a", resource_type: "directory" }],
    });
    expect(await read("replication status cephfs home")).toEqual({
      ...{ volume: "home", mirror_path_count: 1 },
      peers: {
        "5e1c": {
          name: "magical",
          mirror_status: { "/a": { state: "idle", snaps_synced: 3, snaps_deleted: 1, snaps_renamed: 0 } },
        },
      },
    });
  });

  test("pools and images are mirrored, and handed over as a whole site", async () => {
    await using api = await runServer();
    await run(api, "replication enable rbd images --remote simple");
    expect(api.operations.inputOf("enableReplication")).toEqual({
      ...{ pool: "images", remote: "simple", type: "journal", skip_auto_enable: false },
      confirmed: false,
    });
    await run(api, "replication enable rbd images/one --remote simple --type snapshot --schedule 5min");
    expect(api.operations.inputOf("enableReplication")).toEqual({
      ...{ pool: "images", image: "one", remote: "simple", type: "snapshot", schedule: "5m" },
      skip_auto_enable: false,
      confirmed: false,
    });
    expect((await run(api, "replication status rbd images/one")).stdout).toContain("up+stopped");
    expect((await run(api, "replication status rbd images/none")).code).toBe(1);
    await run(api, "replication configure rbd images/one --schedule 2h");
    expect(api.operations.inputOf("configureReplication")).toEqual({
      ...{ pool: "images", image: "one", schedule: "2h" },
    });
    await run(api, "replication disable rbd images/one --force");
    expect(api.operations.inputOf("disableReplication")).toEqual({
      ...{ pool: "images", image: "one", confirmed: true },
    });
    await run(api, "replication resync rbd images");
    expect(api.operations.inputOf("resyncReplication")).toEqual({ pool: "images", confirmed: false });
    const promoted = await run(api, "replication promote rbd --remote simple --yes-i-really-mean-it");
    expect(promoted.stdout).toBe("images/one: promoted.\n");
    expect(api.operations.inputOf("promoteSite")).toEqual({ remote: "simple", force: true });
    const demoted = await run(api, "replication demote rbd --remote simple");
    expect(demoted.stdout).toBe("Nothing to do.\n");
    const asInMicroCeph = await run(api, "replication promote --remote simple");
    expect([asInMicroCeph.code, asInMicroCeph.stdout]).toEqual([0, "images/one: promoted.\n"]);
    for (const line of [
      "replication enable rbd images",
      "replication enable rbd a/b/c/d --remote simple",
      "replication enable rbd images --remote simple --type copy",
      "replication configure rbd images --schedule 5m",
      "replication configure rbd images/one --schedule soon",
      "replication promote cephfs --remote simple",
    ]) {
      expect([line, (await run(api, line)).code]).toEqual([line, 2]);
    }
  });

  test("why they are there is said in lines", async () => {
    await using api = await runServer();
    expect((await run(api, "explain rgw")).stdout).toBe("2 are configured in all: n1, n2\n");
  });

  test("an S3 user is printed with what each client needs; the newest key counts", async () => {
    await using api = await runServer();
    const made = await run(api, "s3 user add alice --display-name Alice");
    expect(api.operations.inputOf("createS3User")).toEqual({
      ...{ name: "alice", display_name: "Alice", swift: false },
    });
    for (const line of [
      "aws --endpoint-url http://10.0.0.1:8080 s3 ls",
      "export AWS_ACCESS_KEY_ID=AK",
      "host_base = 10.0.0.1:8080",
      "use_https = False",
      "[alice]",
      "endpoint = http://10.0.0.1:8080",
    ]) {
      expect(made.stdout.split("\n")).toContain(line);
    }
    const { s3UserReply } = api.operations;
    const keys = [...s3UserReply.keys, { access_key: "AK2", secret_key: "SK2" }];
    api.operations.s3UserReply = { ...s3UserReply, keys };
    const second = await run(api, "s3 user key alice --new");
    expect(second.stdout).toContain("Access key:  AK2\n");
    expect(second.stdout).toContain("Other keys:\n  AK  SK\n");
    api.operations.s3UserReply = { ...s3UserReply, endpoints: [] };
    expect((await run(api, "s3 user key alice")).stdout).toContain(
      "none yet; to start a gateway, run: microceph enable rgw",
    );
    api.operations.s3UserReply = { ...s3UserReply, keys: [] };
    expect((await run(api, "s3 user key alice")).stdout).toContain("--new");
  });

  test("an S3 key is revoked by the command that --new prints", async () => {
    await using api = await runServer();
    const { s3UserReply } = api.operations;
    const keys = [...s3UserReply.keys, { access_key: "AK2", secret_key: "SK2" }];
    api.operations.s3UserReply = { ...s3UserReply, keys };
    const { stdout } = await run(api, "s3 user key alice --new");
    const line = "s3 user key alice --remove AK";
    expect(stdout).toContain(`  microceph ${line}\n`);
    expect(stdout).not.toContain("--remove AK2");
    expect((await run(api, line)).stdout).toBe("Removed the key AK of alice.\n");
    expect(api.operations.inputOf("removeS3Key")).toEqual({ user: "alice", access_key: "AK" });
    expect((await run(api, `${line} --new`)).code).toBe(2);
  });

  test("an S3 user may have any name that gateways take", async () => {
    await using api = await runServer();
    for (const name of ["a@b.c", "acme$tina", "Jörg Müller", "..", "50% / more?#", "ü".repeat(255)]) {
      expect((await run(api, ["s3", "user", "add", name])).stderr).toBe("");
      expect((await run(api, ["s3", "user", "key", name])).stderr).toBe("");
      expect(api.operations.inputOf("s3User")).toEqual({ user: name });
    }
    const { stderr } = await run(api, ["s3", "user", "add", "a\nb"]);
    expect(stderr).toContain("must consist of printable characters");
    const { s3UserReply } = api.operations;
    api.operations.s3UserReply = {
      ...{ ...s3UserReply, name: "acme$Jörg O'Neill" },
      swift_keys: [{ user: "acme$Jörg O'Neill:swift", secret_key: "SWIFT" }],
    };
    const lines = (await run(api, "s3 user key alice")).stdout.split("\n");
    expect(lines).toContain("[acme_Jörg O_Neill]");
    expect(lines).toContain("export ST_USER='acme$Jörg O'\\''Neill:swift'");
  });

  test("a user's key for Swift is made and printed when it is asked for", async () => {
    await using api = await runServer();
    expect((await run(api, "s3 user key alice")).stdout).not.toMatch(/swift/i);
    const { s3UserReply } = api.operations;
    api.operations.s3UserReply = {
      ...s3UserReply,
      swift_keys: [{ user: "alice:swift", secret_key: "SWIFT" }],
    };
    const made = await run(api, "s3 user add alice --swift");
    expect(api.operations.inputOf("createS3User")).toEqual({ name: "alice", swift: true });
    for (const line of [
      "Swift:       alice:swift  SWIFT",
      "export ST_AUTH=http://10.0.0.1:8080/auth/v1.0",
      "export ST_USER=alice:swift",
      "export ST_KEY=SWIFT",
      "export OS_STORAGE_URL=http://10.0.0.1:8080/swift/v1",
      "swift list",
    ]) {
      expect(made.stdout.split("\n")).toContain(line);
    }
    await run(api, "s3 user key alice --new");
    expect(api.operations.inputOf("createS3Key")).toMatchObject({ user: "alice", type: "s3" });
    await run(api, "s3 user key alice --new --swift");
    expect(api.operations.inputOf("createS3Key")).toMatchObject({ user: "alice", type: "swift" });
    expect((await run(api, "s3 user key alice --swift")).code).toBe(2);
  });

  test("S3 users and buckets are listed, and a user is removed", async () => {
    await using api = await runServer();
    expect((await run(api, "s3 user list --format csv")).stdout).toBe("alice\n");
    expect((await run(api, "s3 bucket list --format csv")).stdout).toBe("photos,alice,2,2.00KiB\n");
    expect((await run(api, "s3 user remove alice --delete-objects --yes-i-really-mean-it")).stdout).toBe(
      "Removed S3 user alice.\n",
    );
    expect(api.operations.inputOf("removeS3User")).toMatchObject({ user: "alice", purge_data: true });
  });
});

describe("maintenance", () => {
  test("steps are printed as MicroCeph prints them; one that fails ends with exit code 4", async () => {
    await using api = await runServer();
    const done = await run(api, "cluster maintenance enter n2 --stop-osds --set-noout=false");
    expect(done.stdout).toBe(
      "Check if osds [1] in node 'n2' are ok-to-stop. (succeeded)\nRun `ceph osd set-group noout n2`. (succeeded)\n",
    );
    expect(api.operations.inputOf("maintenance")).toMatchObject({
      ...{ node: "n2", status: "maintenance", set_noout: false, stop_osds: true, force: false },
    });
    const dry = await run(api, "cluster maintenance exit n2 --dry-run");
    expect(dry.stdout).not.toContain("succeeded");
    expect(api.operations.inputOf("maintenance")).toMatchObject({ status: "non-maintenance", dry_run: true });
    api.operations.maintenanceError = "osds [1] cannot be safely stopped";
    const failed = await run(api, "cluster maintenance enter n2");
    expect([failed.code, failed.stdout]).toEqual([
      4,
      "Check if osds [1] in node 'n2' are ok-to-stop. (failed: osds [1] cannot be safely stopped)\n",
    ]);
    expect(failed.stderr).toContain("[MAINTENANCE_FAILED]");
    expect((await run(api, "cluster maintenance enter n2 --set-noout=maybe")).code).toBe(2);
  });
});

describe("an upgrade", () => {
  test("is shown before, in its order, and says afterwards what it did", async () => {
    await using api = await runServer();
    const plan = await run(api, "cluster upgrade plan");
    expect(plan.stdout).toContain("n1: Ceph 18.2.7 is installed\nn2: it is away\n");
    expect(plan.stdout).toMatch(/mon\.n1 +\| n1 +\| 16\.2\.15 +\| 18\.2\.7/);
    expect(plan.stdout).toContain("Afterwards all OSDs run reef");
    expect(plan.stdout).toContain("Warning: there are fewer than three monitors\n");
    expect((await run(api, "cluster upgrade check")).stdout).toBe("This node can be updated now.\n");
    await run(api, "cluster upgrade plan --all");
    expect(api.operations.inputOf("planUpgrade")).toEqual({ all: true });
    const done = await run(api, "cluster upgrade run --force");
    expect(done.stdout).toBe("Restarted: mon.n1, osd.0.\nOSDs older than reef can no longer join.\n");
    expect(api.operations.inputOf("upgrade")).toEqual({
      accept_downtime: false,
      all: false,
      force: true,
      shut_out: false,
      disconnect_clients: false,
    });
  });

  test("ends only when the voters run the new etcd", async () => {
    await using api = await runServer();
    const { operations } = api;
    const [upgrade, installed] = [operations.upgrade.bind(operations), await operations.programs()];
    vi.spyOn(operations, "upgrade").mockImplementation((input) => {
      const job = upgrade(input);
      operations.jobResult = { restarted: [], release: null, warnings: [], etcd_restarts: ["n1"] };
      return job;
    });
    const running = (etcd: string) => ({ ...installed, etcd: "3.6.11", running_etcd: etcd });
    const programs = vi
      .spyOn(operations, "programs")
      .mockResolvedValueOnce(running("3.5.21"))
      .mockRejectedValueOnce(new MicrocephError("PEER_UNREACHABLE", "n1 restarts"))
      .mockResolvedValue(running("3.6.11"));
    const { code, stderr } = await run(api, "cluster upgrade run");
    expect([code, stderr]).toEqual([0, expect.stringContaining("Waiting for n1 to start the new etcd")]);
    expect(programs).toHaveBeenCalledTimes(3);
  });

  test("shuts clients with older keys out only when told to, and names them before", async () => {
    await using api = await runServer();
    expect((await run(api, "cluster upgrade plan")).stdout).toContain(
      "Each daemon restarts when its key is replaced.\nThese clients have keys of the older type (aes): client.laptop.\n",
    );
    await run(api, "cluster upgrade run --replace-client-keys");
    expect(api.operations.inputOf("upgrade")).toEqual({
      accept_downtime: false,
      all: false,
      force: false,
      shut_out: true,
      disconnect_clients: false,
    });
    const { stdout } = await run(api, "client rekey laptop --older");
    expect(stdout).toBe("[client.laptop]\n    key = AQ==\n");
    expect(api.operations.inputOf("rekeyClient")).toEqual({
      client: "laptop",
      older: true,
      disconnect_clients: false,
    });
    // The package's dispatcher reads the id from standard output.
    expect((await run(api, "client kernel-key rbd")).stdout).toBe("kernel-rbd-n1\n");
  });
});

describe("what the managers have to show", () => {
  test("is enabled with one command each; a password is shown when it was made", async () => {
    await using api = await runServer();
    const made = await run(api, "enable dashboard --ssl-port 8445");
    expect(made.stdout).toBe(
      "https://10.77.0.11:8443/\nUser: admin\nPassword: once\nSave the password now. It is not shown again.\n",
    );
    expect(api.operations.inputOf("enableDashboard")).toEqual({ ssl_port: 8445, new_password: false });
    api.operations.dashboardPassword = null;
    expect((await run(api, "enable dashboard")).stdout).toContain("--new-password generates a new one");
    expect((await run(api, "enable prometheus --port 80")).code).toBe(2);
    expect((await run(api, "enable prometheus")).code).toBe(0);
    expect((await run(api, "disable prometheus")).stdout).toBe("prometheus is disabled.\n");
  });
});

describe("pools", () => {
  test("are listed, made, given other copies, and removed only when that is meant", async () => {
    await using api = await runServer();
    expect((await run(api, "pool list --format csv")).stdout).toBe("data,3,microceph_auto_host,2,8,rbd,7B\n");
    expect((await run(api, "pool create images --size 2 --pg-num 16")).stdout).toBe(
      "Created pool images with 3 copies.\n",
    );
    expect(api.operations.inputOf("createPool")).toEqual({
      ...{ name: "images", size: 2, pg_num: 16, application: "rbd", confirmed: false },
    });
    const plan = await run(api, "pool set-rf --size 2 data --dry-run");
    expect(plan.stdout).toMatch(/data \| 3 +\| 2 +\| microceph_auto_host \| 3 hosts \| 8 +\| 1\.00KiB freed/);
    expect(plan.stdout).toContain("Warning: one host has no OSD\n");
    expect(api.operations.inputOf("setReplicas")).toBeUndefined();
    expect((await run(api, ["pool", "set-rf", "--size", "2", "*"])).code).toBe(0);
    expect(api.operations.inputOf("setReplicas")).toEqual({ pools: ["*"], size: 2, confirmed: false });
    expect((await run(api, "pool set-rf data")).code).toBe(2);
    expect((await run(api, "pool set-rf --size 1")).code).toBe(2);
    expect((await run(api, ["pool", "set-rf", "--size", "2", ""])).code).toBe(0);
    const refused = await run(api, "pool remove data");
    expect([refused.code, refused.stderr]).toEqual([4, expect.stringContaining("[DATA_LOSS_UNCONFIRMED]")]);
    expect((await run(api, "pool remove data --yes-i-really-mean-it")).stdout).toBe("Removed pool data.\n");
  });
});

describe("file systems", () => {
  test("are listed, made, and removed only when that is meant", async () => {
    await using api = await runServer();
    expect((await run(api, "fs list --format csv")).stdout).toBe(
      "home,cephfs.home.meta,cephfs.home.data,n1,2,7B\n",
    );
    expect((await run(api, "fs create work --size 2")).stdout).toBe(
      "Created file system work. Mount it with:\n  ceph-fuse --client_fs work /mnt    # apt-get install ceph-fuse\nTo mount it on another machine, run:\n  microceph connect linux NAME --fs work\n",
    );
    expect(api.operations.inputOf("createFileSystem")).toEqual({ name: "work", size: 2, confirmed: false });
    const inSnap = await run(api, "fs create work", new TestIo({ env: { SNAP_NAME: "microceph" } }));
    expect(inSnap.stdout).toContain("microceph connect linux NAME --fs work\n");
    expect((await run(api, "fs create a/b")).code).toBe(2);
    const refused = await run(api, "fs remove home");
    expect([refused.code, refused.stderr]).toEqual([4, expect.stringContaining("[DATA_LOSS_UNCONFIRMED]")]);
    expect((await run(api, "fs remove home --yes-i-really-mean-it")).stdout).toBe(
      "Removed file system home.\n",
    );
  });
});

describe("settings of Ceph", () => {
  test("are listed, shown with what they may be, set and reset", async () => {
    await using api = await runServer();
    expect((await run(api, "cluster config list --format csv")).stdout).toBe("0,osd_max_backfills,3,osd\n");
    expect((await run(api, "cluster config get osd_max_backfills")).stdout).toBe(
      "osd_max_backfills = 3 (osd)\ndefault: 1\ntype: int, from any to 10\nHow many\n",
    );
    expect((await run(api, "cluster config set osd_max_backfills 5 --section osd --wait")).stdout).toBe(
      "Restarted: osd.0.\n",
    );
    expect(api.operations.inputOf("changeConfig")).toEqual({
      ...{ key: "osd_max_backfills", value: "5", section: "osd", wait: true, skip_restart: false },
    });
    const reset = await run(api, "cluster config reset osd_max_backfills --skip-restart");
    expect(reset.stdout).toContain("at their next start");
    expect((await run(api, "cluster config set Bad! 1")).code).toBe(2);
  });

  test("of clients are for all hosts or for one", async () => {
    await using api = await runServer();
    expect((await run(api, "client config set rbd_cache false --target n2")).code).toBe(0);
    expect(api.operations.inputOf("setClientConfig")).toMatchObject({
      key: "rbd_cache",
      value: "false",
      host: "n2",
    });
    expect((await run(api, "client config list --format csv")).stdout).toBe("0,rbd_cache,true,*\n");
    expect((await run(api, "client config get rbd_cache_size")).code).toBe(1);
    expect((await run(api, "client config reset rbd_cache")).code).toBe(2);
    expect((await run(api, "client config reset rbd_cache --yes-i-really-mean-it")).code).toBe(0);
    expect((await run(api, "client config set fsid 1")).code).toBe(2);
  });

  test("the daemon's log level is set by name or number, and shown as its number", async () => {
    await using api = await runServer();
    expect((await run(api, "log get-level")).stdout).toBe("4\n");
    expect((await run(api, "log set-level debug")).code).toBe(0);
    expect(api.operations.inputOf("setLogLevel")).toEqual({ level: "debug" });
  });
});

describe("join tokens", () => {
  test("are made with a word that nobody can join by them while admission is closed", async () => {
    await using api = await runServer();
    const { report } = api.operations;
    if (report.cluster === null) throw new Error("no cluster");
    const cluster = { ...report.cluster, admission: { mode: "closed" as const, until: null } };
    api.operations.report = { ...report, cluster };
    const { stdout, stderr } = await run(api, "cluster add n4");
    expect([stdout, stderr]).toEqual(["token-of-n4\n", expect.stringContaining("Admission is closed")]);
  });

  test("for a member's name are refused at a terminal, but scripts for MicroCeph get one", async () => {
    await using api = await runServer();
    const issued = { name: "n2", token: "token-of-n2", expires_at: "2026-11-22T13:00:00.000Z" };
    Object.assign(api.operations, { issueToken: async () => ({ ...issued, is_member: true }) });
    const stderr = expect.stringContaining("n2 is already a member");
    const typed = await run(api, "cluster add n2", new TestIo({ stdoutTTY: true }));
    expect(typed).toMatchObject({ stdout: "", stderr });
    expect(typed.stderr).toContain("NAME_TAKEN");
    expect(await run(api, "cluster add n2")).toMatchObject({ code: 0, stdout: "token-of-n2\n", stderr });
  });

  test("are made, listed without their secrets, revoked, and joined by", async () => {
    await using api = await runServer();
    expect(await run(api, "cluster add n4 --timeout 30m")).toMatchObject({
      stdout: "token-of-n4\n",
      stderr: "",
    });
    expect(api.operations.inputOf("issueToken")).toEqual({ name: "n4", expire_after: 1800 });
    expect((await run(api, "cluster token list --format csv")).stdout).toBe("n4,2026-11-22T13:00:00.000Z,\n");
    expect((await run(api, "cluster token remove n4")).code).toBe(0);
    expect((await run(api, "cluster token list --format csv")).stdout).toBe("");
    const joined = await run(api, "cluster join 0123456789abcdef0123 --availability-zone a");
    expect([joined.code, joined.stdout]).toEqual([0, ""]);
    expect(api.operations.inputOf("joinByToken")).toEqual({
      ...{ token: "0123456789abcdef0123", availabilityZone: "a" },
    });
    expect((await run(api, "cluster add n4 --timeout never")).code).toBe(2);
  });
});

describe("nodes that no multicast reaches", () => {
  test("are added by their address, listed and removed", async () => {
    await using api = await runServer();
    expect((await run(api, "mesh add 10.0.0.7")).stdout).toBe("10.0.0.7:7443\n");
    expect((await run(api, "mesh peers --format json")).stdout).toContain('"address": "10.0.0.7"');
    expect((await run(api, "mesh add 10.0.0.7 --remove")).stdout).toContain("No addresses have been added");
  });
});

describe("Ceph's networks", () => {
  test("are shown with each member's address, and changed", async () => {
    await using api = await runServer();
    const shown = await run(api, "cluster network show");
    expect(shown.stdout).toContain("Public network: 10.0.0.0/24\nCluster network: the public network\n");
    expect(shown.stdout).toMatch(/n2 +\| none +\| none/);
    const done = await run(api, "cluster network set --cluster 10.9.0.0/24");
    expect(done.stdout).toBe(
      "Public network: 10.0.0.0/24\nCluster network: 10.9.0.0/24\nRestarted: osd.0, osd.1.\n",
    );
    expect(api.operations.inputOf("changeNetworks")).toEqual({
      clusterNetwork: "10.9.0.0/24",
      skip_restart: false,
    });
    await run(api, "cluster network set --public 10.0.0.0/24,10.5.0.0/24 --cluster none --skip-restart");
    expect(api.operations.inputOf("changeNetworks")).toEqual({
      ...{ publicNetwork: "10.0.0.0/24,10.5.0.0/24", clusterNetwork: null },
      skip_restart: true,
    });
    expect((await run(api, "cluster network set")).code).toBe(2);
  });
});

describe("names and settings", () => {
  test("a member gets another name; settings are listed, changed and reset", async () => {
    await using api = await runServer();
    expect((await run(api, "cluster rename n2 attic")).stdout).toBe("Renamed n2 to attic.\n");
    expect(api.operations.inputOf("renameMember")).toEqual({ node: "n2", name: "attic" });
    expect((await run(api, "cluster migrate n1 n2")).stdout).toBe("voter, mon moved from n1 to n2.\n");
    expect(api.operations.inputOf("migrate")).toEqual({ source: "n1", destination: "n2" });
    expect((await run(api, "mesh setting set grace.monitor 300")).code).toBe(0);
    expect((await run(api, "mesh setting get grace.monitor")).stdout).toBe("300\n");
    expect((await run(api, "mesh setting list --format csv")).stdout).toContain("grace.monitor,300\n");
    expect((await run(api, "mesh setting reset grace.monitor")).code).toBe(0);
    expect((await run(api, "mesh setting get grace.monitor")).code).not.toBe(0);
  });
});

describe("a node that no cluster counts on", () => {
  test("is reset, and waited for", async () => {
    await using api = await runServer();
    const shut = "To let a cluster admit it, run `microceph mesh join` on this node.";
    expect((await run(api, "cluster reset --keep-disks")).stdout).toBe(`n1 is now a fresh node. ${shut}\n`);
    expect(api.operations.inputOf("reset")).toEqual({ keep_disks: true });
  });
});

describe("a cluster without a majority", () => {
  test("is recovered only when every lost voter is named, and what each knew is shown", async () => {
    await using api = await runServer();
    const dry = await run(api, "cluster recover --dry-run");
    expect(dry.stdout).toMatch(/n1 .* 1\.40 [\s\S]*n2 .* not known [\s\S]*On n1:\n {2}- this node becomes/);
    const unnamed = await run(api, "cluster recover");
    expect(unnamed.code).toBe(4);
    expect(unnamed.stderr).toMatch(/cluster recover --lost n2 \[RECOVERY_UNCONFIRMED\]/);
    expect(JSON.stringify(api.operations.calls)).not.toContain('"recover"');
    const done = await run(api, "cluster recover --lost n2");
    expect(done.stdout).toMatch(/^n1 is now the only voter\. Ceph's monitors answer\./);
    expect(api.operations.inputOf("recover")).toEqual({ lost: ["n2"] });
  });

  test("is not recovered where that is refused", async () => {
    await using api = await runServer();
    api.operations.recovery = { ...api.operations.recovery, refused: "a majority of the voters is there" };
    const refused = await run(api, "cluster recover --lost n2");
    expect([refused.code, refused.stderr]).toEqual([4, expect.stringContaining("[RECOVERY_REFUSED]")]);
    const dry = await run(api, "cluster recover --dry-run");
    expect([dry.code, dry.stdout]).toEqual([4, expect.stringContaining("Refused: a majority")]);
  });
});

describe("a cluster without monitors", () => {
  test("gets one made of what the OSDs know only with consent, and with each lost host named", async () => {
    await using api = await runServer();
    const dry = await run(api, "cluster recover --monitors-from-osds --dry-run");
    expect([dry.code, dry.stdout]).toEqual([
      0,
      expect.stringMatching(/n2 .* failed .* 1[\s\S]*- one monitor is made/),
    ]);
    for (const half of ["--yes-i-really-mean-it", "--lost n2"]) {
      const refused = await run(api, `cluster recover --monitors-from-osds ${half}`);
      expect([refused.code, refused.stderr]).toEqual([
        4,
        expect.stringContaining("--lost n2 --yes-i-really-mean-it [RECOVERY_UNCONFIRMED]"),
      ]);
    }
    expect(JSON.stringify(api.operations.calls)).not.toContain("rebuildMonitors");
    const done = await run(api, "cluster recover --monitors-from-osds --lost n2 --yes-i-really-mean-it");
    expect(done.stdout).toBe(
      "Rebuilt the monitor n1.\nn1: read cluster maps from osd.0, osd.2\nn1: skipped osd.3: broken\nRecovered file systems: files.\n",
    );
    expect(api.operations.inputOf("rebuildMonitors")).toEqual({ lost: ["n2"] });
    api.operations.rebuild = { ...api.operations.rebuild, refused: "the monitors answer" };
    const refused = await run(api, "cluster recover --monitors-from-osds --yes-i-really-mean-it");
    expect([refused.code, refused.stderr]).toEqual([4, expect.stringContaining("[RECOVERY_REFUSED]")]);
    const planned = await run(api, "cluster recover --monitors-from-osds --dry-run");
    expect([planned.code, planned.stdout]).toEqual([4, expect.stringContaining("Refused: the monitors")]);
  });
});

describe("a backup", () => {
  test("is made and restored with a passphrase that is no argument, by absolute paths", async () => {
    await using api = await runServer();
    const env = { MICROCEPH_PASSPHRASE: "correct horse\n" };
    const made = await run(api, "cluster backup some.file", new TestIo({ env }));
    expect(made.stdout).toMatch(/^Backed up cluster lab to .* \(5000 bytes\)/);
    const path = resolve("some.file");
    expect(api.operations.inputOf("backup")).toEqual({ path, passphrase: "correct horse" });
    const restored = await run(api, "cluster restore some.file", new TestIo({ env }));
    expect(restored.stdout).toMatch(
      /Restored the cluster lab .*This node is n1-2, the only voter of the cluster\.[\s\S]*--without-monitors/,
    );
    expect(api.operations.inputOf("restore")).toEqual({ path, passphrase: "correct horse" });
  });

  test("is refused without a passphrase, and with a file of one that is not there", async () => {
    await using api = await runServer();
    for (const words of ["cluster backup f", "cluster restore f --passphrase-file /none/here"]) {
      expect(await run(api, words)).toMatchObject({ code: 2, stderr: expect.stringContaining("[USAGE]") });
    }
    expect(api.operations.calls).toEqual([]);
  });
});

describe("members that leave", () => {
  test.each(["cluster remove n2", "pool set-rf --size 2 data"])(
    "a dry run of `%s` ends as the command would",
    async (line) => {
      await using api = await runServer();
      api.operations.refused = { code: "OSD_NEEDED", message: "n2 is needed" };
      const { code, stdout, stderr } = await run(api, `${line} --dry-run`);
      expect([code, stderr]).toEqual([4, expect.stringMatching(/^Error: n2 is needed \[OSD_NEEDED\]\n/)]);
      expect(stdout).toMatch(/Steps to remove n2|POOL/);
    },
  );

  test("the plan is said before it is done, and alone with --dry-run", async () => {
    await using api = await runServer();
    const dry = await run(api, "cluster remove n2 --dry-run");
    expect(dry.stdout).toMatch(/^Steps to remove n2:\n {2}- its vote is taken away\nAfterwards, 2 members/);
    expect(dry.stdout).toMatch(/\nDry run: nothing was changed.\n$/);
    expect(JSON.stringify(api.operations.calls)).not.toContain("removeMember");
    const done = await run(api, "cluster remove n2 --dead");
    expect(done.stdout).toBe("Removed n2 from the cluster.\n");
    expect(done.stderr).toContain("Steps to remove the dead member n2");
    expect(api.operations.inputOf("removeMember")).toMatchObject({ dead: true, revoke: false });
    const complete = await run(api, "cluster remove n2 --dead --revoke");
    expect(complete.stdout).toBe(done.stdout);
    expect(complete.stderr).toContain("`microceph client rekey NAME`: client.vm.");
    expect(complete.stderr).not.toContain("rotate-keys");
    api.operations.notReplaced = ["3 of n4: it is away"];
    const stolen = await run(api, "cluster remove n2 --dead --revoke");
    expect(stolen.stdout).toBe("Removed n2 from the cluster.\nNot replaced: 3 of n4: it is away\n");
    expect(api.operations.inputOf("removeMember")).toMatchObject({ dead: true, revoke: true });
    expect([done, stolen].map(({ stderr }) => stderr.includes("cluster rotate-keys"))).toEqual([false, true]);
    expect((await run(api, "cluster rotate-keys --force --disconnect-clients")).stdout).toContain(
      "Not replaced: client.vm.",
    );
    expect(api.operations.inputOf("rotateKeys")).toEqual({ force: true, disconnect_clients: true });
    expect((await run(api, "cluster remove n2 --cancel")).stdout).toBe("Cancelled the removal of n2.\n");
    expect((await run(api, "cluster remove n2 --cancel --dead")).code).toBe(2);
    expect((await run(api, "cluster leave")).code).toBe(0);
  });
});

test("user remove says that the home folder is kept, and how to delete it", async () => {
  await using api = await runServer();
  const dave = { name: "dave", uid: 60_601, password_set_at: "2026-11-22T13:00:00.000Z", applied: true };
  Object.assign(api.operations, { removeUser: async () => ({ ...dave, home: "dave-2" }) });
  expect((await run(api, "user remove dave")).stdout).toMatch(
    /is kept.*\n {2}microceph share remove dave-2 --delete-files --yes-i-really-mean-it\n$/,
  );
});

test("share set says that a group cannot be denied", async () => {
  await using api = await runServer();
  const { code, stderr } = await run(api, "share set common --deny @family");
  expect([code, stderr]).toEqual([2, expect.stringContaining("a group cannot be denied")]);
});
