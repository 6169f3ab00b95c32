import { writeFile } from "node:fs/promises";
import type { Server } from "node:net";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { listOsdPlans } from "#ceph/daemons/osd/osd-make.ts";
import { osdParts } from "#ceph/daemons/osd/osd-parts.ts";
import type { SurveyedDisk } from "#ceph/disks/disks.ts";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import { systemRoots } from "#ceph/disks/inventory.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type AddDisksDeps, type AddDisksTools, addDisks } from "#features/storage/disks/adding/add-disks.ts";
import type { AddRequest, AddRequestDraft } from "#features/storage/disks/adding/add-request.ts";
import { prepareCarrier } from "#features/storage/disks/adding/carriers.ts";
import type { DesiredDisks } from "#features/storage/disks/adding/desired-disks.ts";
import { type OsdId, osdId } from "#ids/ids.ts";
import { fakeGuard, steadyDisks, writable } from "#test/support/fake-guard.ts";
import { after, answerAsOsd, type FakeNode, fakeNode, nothing } from "../../../ceph/daemons/fake-node.ts";

type DiskSpecInput = AddRequest["specs"][number];

const gib = 1024 ** 3;
const key = makeCephKey((size) => new Uint8Array(size), 0);

let node: FakeNode;
let sockets: Server[];
let registered: string[];
/** What happens to an OSD's mkfs, by its number; nothing otherwise. */
let mkfs: (osd: number) => Promise<void>;
let register: () => void;
let up: OsdId[];
let asked: string[];
let uuids: number;
let memory: DesiredDisks | null;
let stop: AbortController;
let turns: Exclusive;
let reports: [number, string][];

beforeEach(async () => {
  sockets = [];
  registered = [];
  mkfs = async () => undefined;
  register = () => undefined;
  up = [];
  asked = [];
  uuids = 0;
  memory = null;
  stop = new AbortController();
  turns = new Exclusive();
  reports = [];
  node = await fakeNode(async (_program, args) => {
    const home = after(args, "--osd-data");
    const osd = osdId(Number(after(args, "-i")));
    await mkfs(osd);
    await writeFile(join(home, "fsid"), `${after(args, "--osd-uuid")}\n`);
    sockets.push(await answerAsOsd(node, osd));
    return nothing;
  });
});
afterEach(async () => {
  for (const socket of sockets) socket.close();
  await node.remove();
});

function deps(change: Partial<AddDisksDeps> = {}): AddDisksDeps {
  return {
    daemons: node.deps,
    ceph: () =>
      ({
        osdNew: async (uuid: string) => {
          register();
          if (!registered.includes(uuid)) registered.push(uuid);
          return { osd: osdId(registered.indexOf(uuid)), key };
        },
        run: async (words: readonly string[]) => void asked.push(words.join(" ")),
      }) as unknown as CephCommands,
    newUuid: () => {
      uuids += 1;
      return `00000000-0000-4000-8000-${String(uuids).padStart(12, "0")}`;
    },
    inspect: async (path) => {
      asked.push(`inspect ${path}`);
      if (path.includes("none")) throw new MicrocephError("NOT_FOUND", `there is no ${path}`);
      return {
        path: path.replace("/dev/", "/stable/"),
        bytes: gib,
        disk: path.replace("/dev/", ""),
        backingFile: null,
      };
    },
    reader: steadyDisks,
    isClusterEncrypted: async () => false,
    survey: async () => [],
    readTable: async () => undefined,
    patternTest: () => false,
    host: "n1",
    roots: systemRoots,
    run: node.deps.run,
    exclusive: (keys, act) => turns.run(keys, act),
    guard: fakeGuard((question, path) => {
      asked.push(`${question} ${path}`);
      if (path.includes("full")) throw new MicrocephError("DISK_IN_USE", `${path} holds data`);
    }),
    wipe: async ({ path }) => void asked.push(`wipe ${path}`),
    onUp: (osd) => void up.push(osd),
    ...change,
  };
}

const tools = (): AddDisksTools => ({
  signal: stop.signal,
  memory,
  remember: (value) => {
    memory = structuredClone(value);
  },
  report: (progress, step) => void reports.push([progress, step]),
});

const add = (specs: readonly DiskSpecInput[], wipe = false, change: Partial<AddDisksDeps> = {}) =>
  ask({ specs: [...specs], wipe }, change);
const ask = (request: AddRequestDraft, change: Partial<AddDisksDeps> = {}) =>
  addDisks(request, deps(change), tools());
const device = (spec: string): DiskSpecInput => ({ kind: "device", spec, path: spec });
const loops = (count: number): DiskSpecInput => ({
  kind: "loop",
  spec: `loop,1G,${count}`,
  bytes: gib,
  count,
});
const success = (path: string) => ({ path, report: "Success", error: "" });

describe("adding disks", () => {
  it("makes each, tells of each, and reports each by the name that the user gave it", async () => {
    expect(await add([device("/dev/a"), device("/dev/b")])).toEqual({
      report: [success("/dev/a"), success("/dev/b")],
    });
    expect([...up].sort()).toEqual([0, 1]);
    expect((await listLocalOsds(node.deps)).map(({ path }) => path).sort()).toEqual([
      "/stable/a",
      "/stable/b",
    ]);
    expect(reports.at(-1)?.[0]).toBe(100);
    for (const [n, [progress]] of reports.entries()) {
      expect(progress, `report ${n}`).toBeGreaterThanOrEqual(reports[n - 1]?.[0] ?? 0);
    }
  });

  it("asks for warnings before it creates an OSD, and repeats them when the job resumes", async () => {
    const warningsFor = async (count: number): Promise<string[]> => [
      `${count} new, ${registered.length} present`,
    ];
    expect((await add([loops(2)], false, { warningsFor })).warnings).toEqual(["2 new, 0 present"]);
    expect((await add([loops(2)], false, { warningsFor })).warnings).toEqual(["2 new, 0 present"]);
  });

  it("makes as many loop files as asked for", async () => {
    const { report } = await add([loops(3)]);
    expect(report).toEqual([success("loop,1G,3"), success("loop,1G,3"), success("loop,1G,3")]);
    expect(await listLocalOsds(node.deps)).toHaveLength(3);
  });

  it("wipes only when asked to, and looks at the device after that", async () => {
    await add([device("/dev/a")]);
    expect(asked).toEqual(["inspect /dev/a", "check /stable/a"]);
    asked.length = 0;
    memory = null;
    await add([device("/dev/b")], true);
    expect(asked).toEqual(["inspect /dev/b", "may wipe /stable/b", "wipe /stable/b", "check /stable/b"]);
  });

  it.each<[string, string, string]>([
    ["that is not there", "/dev/none", "NOT_FOUND"],
    ["with content", "/dev/full", "DISK_IN_USE"],
  ])("goes on with the others after one %s", async (_what, path, code) => {
    const { report } = await add([device("/dev/a"), device(path), device("/dev/b")]);
    const failed = report.filter((one) => one.report === "Failure");
    expect(failed).toMatchObject([{ path, error: expect.stringContaining(`[${code}]`) }]);
    expect(report.filter((one) => one.report === "Success").map((one) => one.path)).toEqual([
      "/dev/a",
      "/dev/b",
    ]);
  });

  it("takes one device under two names once, before it would be wiped under its own OSD", async () => {
    const inspect = async () => ({ path: "/stable/a", bytes: gib, disk: "a", backingFile: null });
    const { report } = await add([device("/dev/a"), device("/dev/disk/a")], true, { inspect });
    expect(report).toEqual([
      {
        path: "/dev/disk/a",
        report: "Failure",
        error: "/dev/disk/a is specified twice [DISK_IN_USE]",
        cause: { code: "DISK_IN_USE", message: "/dev/disk/a is specified twice" },
      },
      success("/dev/a"),
    ]);
    expect(asked.filter((what) => what.startsWith("wipe"))).toEqual(["wipe /stable/a"]);
  });

  it("frees a device whose OSD could not be made: it can be added again", async () => {
    register = () => {
      throw new MicrocephError("CEPH_UNREACHABLE", "the monitors do not answer");
    };
    expect(await add([device("/dev/a")])).toMatchObject({ report: [{ report: "Failure" }] });
    expect(await listOsdPlans(node.deps)).toEqual([]);
    register = () => undefined;
    memory = null;
    expect(await add([device("/dev/a")])).toEqual({ report: [success("/dev/a")] });
  });
});

describe("an OSD that could not be made", () => {
  beforeEach(() => {
    mkfs = async () => {
      throw new Error("killed");
    };
  });

  it("leaves no number in Ceph, and nothing on its disk", async () => {
    const guard = { ...fakeGuard(), toErase: async (path: string) => writable(path) };
    expect(await add([device("/dev/a")], false, { guard })).toMatchObject({
      report: [{ report: "Failure" }],
    });
    expect(asked).toContain("wipe /stable/a");
    expect(asked).toContain("osd purge-new 0 --yes-i-really-mean-it");
  });

  it("leaves the number that it was to take over", async () => {
    await ask({ specs: [device("/dev/a")], replaces: 0 });
    expect(asked.filter((what) => what.startsWith("osd"))).toEqual([]);
  });
});

describe("a job whose path refers to another disk by now", () => {
  const reader = (swapped?: string, contents = "photos"): AddDisksDeps["reader"] => ({
    identify: async (path) => ({ path, connection: path === swapped ? "other" : path, serial: null }),
    fingerprint: async () => contents,
  });
  const aux = (path: string) => ({ from: { kind: "device", path }, wipe: true, encrypt: false }) as const;
  const paths = ["/stable/a", "/stable/w", "/stable/d"];
  const disks = paths.map((path) => ({ path, connection: path, serial: null }));
  const request = { specs: [device("/dev/a")], wipe: true, wal: aux("/dev/w"), db: aux("/dev/d"), disks };
  const refused = { report: [{ cause: { code: "DISK_CHANGED" } }] };
  const wiped = (): string[] => asked.filter((what) => what.startsWith("wipe"));
  const crash = (): never => {
    stop.abort();
    throw new Error("killed");
  };
  const interrupt = async (change: Partial<AddDisksDeps>): Promise<void> => {
    await expect(ask(request, { reader: reader(), ...change })).rejects.toThrow("killed");
    stop = new AbortController();
  };

  it.each(paths)("erases nothing if %s changed before the job's first step", async (path) => {
    expect(await ask(request, { reader: reader(path) })).toMatchObject(refused);
    expect(wiped()).toEqual([]);
  });

  it.each(paths)("erases nothing if %s changed during a crash", async (path) => {
    await interrupt({ wipe: crash });
    expect(await ask(request, { reader: reader(path) })).toMatchObject(refused);
    expect(wiped()).toEqual([]);
  });

  it("erases nothing if an earlier version has accepted it", async () => {
    expect(await ask({ ...request, disks: undefined }, { reader: reader() })).toMatchObject(refused);
    expect(wiped()).toEqual([]);
  });

  it("does not format an empty disk in place of the one that it has erased", async () => {
    await interrupt({ ceph: crash });
    expect(await ask(request, { reader: reader("/stable/a", "empty") })).toMatchObject(refused);
    expect(await listLocalOsds(node.deps)).toEqual([]);
  });

  it("continues on a disk that already has the new OSD's label", async () => {
    await interrupt({ ceph: crash });
    const [plan] = await listOsdPlans(node.deps);
    expect(await ask(request, { reader: reader("/stable/a", plan?.uuid) })).toEqual({
      report: [success("/dev/a")],
    });
  });

  it.each(["new", "reset", "append"] as const)("does not partition it (%s)", async (action) => {
    const run = async () => ({ ...nothing, exitCode: 1 });
    const carrier = { path: "/stable/d", action, table: "" };
    await expect(
      prepareCarrier(carrier, disks, deps({ reader: reader("/stable/d"), run })),
    ).rejects.toMatchObject({ code: "DISK_CHANGED" });
    expect(asked).toEqual([]);
  });
});

describe("two requests for one disk", () => {
  it("never both wipe it: the second finds it taken", async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    const wipe = async ({ path }: { readonly path: string }): Promise<void> => {
      asked.push(`wipe ${path}`);
      await gate;
    };
    const both = [add([device("/dev/a")], true, { wipe }), add([device("/dev/a")], true, { wipe })];
    setImmediate(open);
    const results = (await Promise.all(both)).flatMap(({ report }) => report);
    expect(results.map(({ report }) => report).sort()).toEqual(["Failure", "Success"]);
    expect(results.find(({ report }) => report === "Failure")?.error).toMatch(/already \[DISK_IN_USE\]$/);
    expect(asked.filter((what) => what.startsWith("wipe"))).toEqual(["wipe /stable/a"]);
  });

  it("would both wipe it without the turns", async () => {
    const exclusive: AddDisksDeps["exclusive"] = (_keys, act) => act();
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    const wipe = async ({ path }: { readonly path: string }): Promise<void> => {
      asked.push(`wipe ${path}`);
      if (asked.filter((what) => what.startsWith("wipe")).length === 2) open();
      await gate;
    };
    await Promise.all([
      add([device("/dev/a")], true, { wipe, exclusive }),
      add([device("/dev/a")], true, { wipe, exclusive }),
    ]);
    expect(asked.filter((what) => what.startsWith("wipe"))).toHaveLength(2);
  });
});

describe("a WAL or DB of its own", () => {
  const aux = (path: string, wipe = false) =>
    ({ from: { kind: "device", path }, wipe, encrypt: false }) as const;

  it("is checked, linked and remembered with its OSD", async () => {
    const request = { specs: [device("/dev/a")], wal: aux("/dev/w"), db: aux("/dev/d", true) };
    expect(await ask(request)).toEqual({ report: [success("/dev/a")] });
    expect(asked).toContain("wipe /stable/d");
    expect(asked).not.toContain("wipe /stable/w");
    expect(await listLocalOsds(node.deps)).toMatchObject([
      { path: "/stable/a", wal: "/stable/w", db: "/stable/d" },
    ]);
    expect(await osdParts(node.deps, osdId(0))).toMatchObject({
      wal: { path: "/stable/w", partition: null },
    });
    memory = null;
    expect(await add([device("/dev/d")])).toMatchObject({
      report: [{ report: "Failure", error: expect.stringContaining("the DB of osd.0 already") }],
    });
  });

  it("that may not be written to keeps the disk itself from being wiped", async () => {
    const { report } = await ask({ specs: [device("/dev/a")], wipe: true, db: aux("/dev/full", true) });
    expect(report).toMatchObject([{ path: "/dev/a", report: "Failure" }]);
    expect(asked.filter((what) => what.startsWith("wipe"))).toEqual([]);
  });

  it("with content is refused like the disk itself", async () => {
    expect(await ask({ specs: [device("/dev/a")], db: aux("/dev/full") })).toMatchObject({
      report: [{ path: "/dev/a", report: "Failure", error: "/stable/full holds data [DISK_IN_USE]" }],
    });
  });

  it("is not erased or made while it is unknown whether the other disks are encrypted", async () => {
    const isClusterEncrypted = () => Promise.reject(new MicrocephError("DEADLINE_EXCEEDED", "no answer"));
    const request = { specs: [device("/dev/a")], wipe: true, inheritsEncryption: true };
    await expect(ask(request, { isClusterEncrypted })).rejects.toThrow("no answer");
    expect([memory, registered, asked.filter((line) => line.startsWith("wipe"))]).toEqual([null, [], []]);
  });

  it("is not encrypted where the kernel cannot, and nothing is looked at or made", async () => {
    const run: AddDisksDeps["run"] = async () => nothing;
    await expect(ask({ specs: [device("/dev/a")], encrypt: true }, { run })).rejects.toMatchObject({
      code: "ENCRYPTION_UNSUPPORTED",
    });
    expect(asked).toEqual([]);
  });
});

describe("adding disks after a crash", () => {
  it.each<[string, (crash: () => never) => void]>([
    [
      "before the first was registered",
      (crash) => {
        register = crash;
      },
    ],
    [
      "inside the making of the second",
      (crash) => {
        mkfs = async (osd) => {
          if (osd === 1) crash();
        };
      },
    ],
  ])("%s makes the same OSDs, and no more", async (_what, arrange) => {
    // A stopping daemon and a dead one leave the same behind.
    arrange(() => {
      stop.abort();
      throw new Error("killed");
    });
    await expect(add([device("/dev/a"), device("/dev/b"), device("/dev/none")])).rejects.toThrow(
      /killed|cancelled/,
    );
    const first = structuredClone(memory);
    register = () => undefined;
    mkfs = async () => undefined;
    stop = new AbortController();
    asked.length = 0;
    // The devices are chosen already: they are not looked for again, and what was refused is still told.
    expect(await add([device("/dev/a"), device("/dev/b"), device("/dev/none")])).toEqual({
      report: [
        {
          path: "/dev/none",
          report: "Failure",
          error: "there is no /dev/none [NOT_FOUND]",
          cause: { code: "NOT_FOUND", message: "there is no /dev/none" },
        },
        success("/dev/a"),
        success("/dev/b"),
      ],
    });
    expect(asked.filter((what) => what.startsWith("inspect"))).toEqual([]);
    expect(memory).toEqual(first);
    expect(await listLocalOsds(node.deps)).toHaveLength(2);
    expect(uuids).toBe(2);
  });

  it("remembers what is to be made before anything of it exists", async () => {
    const seen: unknown[] = [];
    register = () => void seen.push(memory);
    await add([loops(1)]);
    expect(seen).toMatchObject([{ wanted: [{ source: { kind: "loop", bytes: gib } }], refused: [] }]);
  });

  it("ends only when all have ended", async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    const { promise: begun, resolve: begin } = Promise.withResolvers<void>();
    let writing = 0;
    mkfs = async (osd) => {
      if (osd === 0) {
        await begun;
        stop.abort();
        throw new Error("stopped");
      }
      writing += 1;
      begin();
      await gate;
      writing -= 1;
      throw new Error("stopped too");
    };
    const added = add([device("/dev/a"), device("/dev/b")]).catch(() => writing);
    await begun;
    setImmediate(open);
    expect(await added).toBe(0);
  });
});

describe("an expression for write-ahead logs", () => {
  const disk = (name: string, type: string, reasons: string[] = []) =>
    ({
      device: { name, type, stablePath: `/stable/${name}`, bytes: gib, backingFile: null },
      reasons,
    }) as unknown as SurveyedDisk;
  const from = { kind: "match", expression: "eq(@type,'nvme')", bytes: gib } as const;
  const request = {
    specs: [],
    wipe: false,
    osdMatch: "eq(@type,'sata')",
    wal: { from, wipe: false, encrypt: false },
  };

  it("that finds nothing is a warning, also of the run after a crash, and the OSD is made", async () => {
    const made = {
      report: [{ path: "/stable/sda", report: "Success", error: "" }],
      warnings: ["WAL match expression resolved to no devices; proceeding without WAL"],
    };
    expect(await ask(request, { survey: async () => [disk("sda", "sata")] })).toEqual(made);
    expect(await ask(request)).toEqual(made);
  });

  it("has a dry run that adds the effect on existing pools, or says that it is unknown", async () => {
    const preview = async (beforeJoining: () => Promise<string[]>): Promise<unknown> => {
      const survey = async () => [disk("sda", "sata")];
      return (await ask({ ...request, dryRun: true }, { survey, beforeJoining })).warnings?.slice(1);
    };
    expect(await preview(async () => ["restricted"])).toEqual(["restricted"]);
    expect(await preview(() => Promise.reject(new Error("no quorum")))).toEqual([
      "the effect on existing pools is unknown: no quorum",
    ]);
    expect(registered).toEqual([]);
  });
});
