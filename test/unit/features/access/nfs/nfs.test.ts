import { beforeEach, describe, expect, it, vi } from "vitest";
import * as adminTask from "#ceph/command/admin-task.ts";
import { refusedError } from "#ceph/command/arguments.ts";
import { daemonBody } from "#control/decisions.ts";
import { isStillDesired } from "#control/services/still-desired.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import {
  configureNfsGateways,
  createExport,
  disableNfsGateways,
  exportConditions,
  listExports,
  refuseExported,
  removeExport,
} from "#features/access/nfs/nfs.ts";
import { recordShareFiles } from "#features/access/nfs/share-files.ts";
import { shownExports } from "#features/access/nfs/stored-exports.ts";
import { peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Daemon } from "#node/daemon.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { exportKey } from "#test/support/entry-keys.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { newestFormat } from "#version/formats.ts";
import { registeredKinds } from "../../../control/registered.ts";
import { sampleShare, servicesWith } from "../shares/samples.ts";

/** What the Python task, which needs a real file system, finds. */
const remains = { inTrash: false, inSnapshots: false };
beforeEach(() => {
  const task = vi.spyOn(adminTask, "runAsAdmin").mockImplementation(async () => ({ ...remains }));
  return () => task.mockRestore();
});

const { signal } = new AbortController();
const self = "12D3KooWKZEjw6MFfxFf6j3XZn5NqsVA2cdZncrXCo3m5Aikxe3V";
let services: Record<string, Json>;
let woken: string[];
/** Whether the metadata server answers. */
let silent: boolean;
let cluster: MemberContext;
let daemon: Daemon;
/** The directories in Ceph's group of shares; null if the group does not exist. */
let shareDirectories: string[] | null;
let serverState: string;
const state = (format = newestFormat) => ({
  services,
  format,
  virtualIp: registeredKinds.virtualIp(services),
});

beforeEach(() => {
  services = {};
  woken = [];
  silent = false;
  shareDirectories = null;
  serverState = "up:active";
  Object.assign(remains, { inTrash: false, inSnapshots: false });
  const info = () => ({ gid_1: { gid: 1, name: "n1", rank: 0, state: serverState } });
  const fileSystems = () => [
    { id: 1, mdsmap: { fs_name: "home", metadata_pool: 1, data_pools: [2], in: [0], info: info() } },
    { id: 2, mdsmap: { fs_name: "other", metadata_pool: 3, data_pools: [4], info: {} } },
  ];
  cluster = partialMember({
    self,
    addressesOf: () => ["10.0.0.1"],
    document: {
      view: () => ({ services, labels: {}, nodes: {} }),
      setService: (name: string, value: Json) => {
        const { [name]: _, ...rest } = services;
        services = value === null ? rest : { ...rest, [name]: value };
      },
    },
    journal: { members: () => new Map([[self, { handle: "n1" }]]), head: () => ({ revision: 7 }) },
    wake: (subject: string) => void woken.push(subject),
    deps: {
      cephNode: {
        kinds: registeredKinds,
        deps: { paths: {} },
        commands: {
          run: async (words: readonly string[]) => {
            if (words[1] === "subvolume") return (shareDirectories ?? []).map((name) => ({ name }));
            if (words[0] !== "tell") return { standbys: [], filesystems: fileSystems() };
            if (silent) throw new Error("no answer");
            if (words[3]?.startsWith("/link/")) return { return_code: -20 };
            if (words[3] === "/link" || (words[3]?.startsWith("/volumes") && shareDirectories !== null))
              return { return_code: 0 };
            if (words[3] === "/on-20") throw refusedError(words, { errno: "ENOENT", message: "" });
            return { return_code: words.join(" ") === "tell mds.n1 flush_path /my photos" ? 0 : -2 };
          },
          pools: async () => [],
          mgrStat: async () => ({ available: false }),
          poolUsage: async () => new Map(),
        },
      },
    },
  });
  daemon = { cluster, settings: { name: "n1" } } as unknown as Daemon;
});

const asked = {
  pseudo_path: "/home",
  fs: "home",
  path: "/",
  read_only: false,
  squash: "none" as const,
  clients: [] as string[],
};

describe("exports", () => {
  it("that got one number on two nodes at once are named, but for the one that is shown", async () => {
    for (const pseudo_path of ["/a", "/b", "/c"])
      await createExport(cluster, { ...asked, pseudo_path }, signal);
    expect(exportConditions(state())).toEqual([]);
    const number = (pseudo: string): number => (services[exportKey(pseudo)] as { id: number }).id;
    const same = services[exportKey("/c")] as Record<string, Json>;
    services = { ...services, [exportKey("/c")]: { ...same, id: number("/b") } };
    expect(exportConditions(state())).toMatchObject([
      {
        code: "NFS_EXPORT_HIDDEN",
        severity: "warning",
        text: expect.stringMatching(
          /^no NFS gateway serves \/c: this export has the same ID as the export \/b,/,
        ),
      },
    ]);
    // As the text says.
    removeExport(cluster, "/c");
    await createExport(cluster, { ...asked, pseudo_path: "/c" }, signal);
    expect(exportConditions(state())).toEqual([]);
  });

  it("that are for some clients only are not shown at a virtual IP, and named", async () => {
    await createExport(cluster, { ...asked, pseudo_path: "/all" }, signal);
    await createExport(cluster, { ...asked, pseudo_path: "/few", clients: ["192.0.2.7"] }, signal);
    const paths = (): string[] => shownExports(state()).map(({ pseudo }) => pseudo);
    expect([paths(), exportConditions(state())]).toEqual([["/all", "/few"], []]);
    // Another node put NFS behind the ingress before it had heard of the second one.
    const ingress = { vip: "192.0.2.10", prefix: 24, port: 80, targets: [], count: 2 };
    services = { ...services, ingress };
    expect(paths()).toEqual(["/all", "/few"]);
    services = { ...services, ingress: { ...ingress, nfsPort: 2049 } };
    expect(paths()).toEqual(["/all"]);
    expect(exportConditions(state())).toMatchObject([
      {
        code: "NFS_EXPORT_HIDDEN",
        severity: "warning",
        text: expect.stringMatching(
          /^no NFS gateway serves \/few: the export is restricted to certain clients,/,
        ),
      },
    ]);
  });

  it("are of folders that are there", async () => {
    const of = (path: string) =>
      createExport(cluster, { ...asked, path, clients: ["10.0.0.1", "*"] }, signal);
    await expect(of("/nowhere")).rejects.toThrow("has no directory /nowhere");
    await expect(of("/on-20")).rejects.toThrow("has no directory /on-20");
    expect(services).toEqual({});
    expect(await of("/my photos")).toMatchObject({ path: "/my photos", clients: [] });
    removeExport(cluster, "/home");
    silent = true;
    await of("/nowhere");
  });

  it("are made once, whoever asks again, and never become another", async () => {
    const made = await createExport(cluster, asked, signal);
    expect(made).toEqual(asked);
    const kept = services[exportKey("/home")];
    expect(await createExport(cluster, asked, signal)).toEqual({ ...asked, unchanged: true });
    expect(services).toEqual({ [exportKey("/home")]: kept });
    await expect(createExport(cluster, { ...asked, read_only: true }, signal)).rejects.toMatchObject({
      code: "NAME_TAKEN",
    });
    expect(listExports(state())).toEqual([asked]);
  });

  it.each([{ fs: "other" }, { path: "/my photos" }])(
    "get another ID if they are replaced with %j",
    async (change) => {
      await createExport(cluster, asked, signal);
      const [former] = shownExports(state());
      removeExport(cluster, "/home");
      await createExport(cluster, { ...asked, ...change }, signal);
      expect(shownExports(state())[0]?.id).not.toBe(former?.id);
    },
  );

  it("refuses a pseudo path above or below that of another export", async () => {
    const create = (pseudo_path: string) => createExport(cluster, { ...asked, pseudo_path }, signal);
    await create("/data/home");
    for (const pseudo of ["/data", "/data/home/alice"])
      await expect(create(pseudo)).rejects.toMatchObject({ code: "NAME_TAKEN" });
    await create("/data/home2");
  });

  it("are of file systems that there are, and keep those from being removed", async () => {
    await expect(createExport(cluster, { ...asked, fs: "none" }, signal)).rejects.toMatchObject({
      code: "NOT_FOUND",
    });
    await createExport(cluster, asked, signal);
    refuseExported(cluster, "other");
    expect(() => refuseExported(cluster, "home")).toThrow("home is exported by NFS as /home");
    expect(removeExport(cluster, "/home")).toEqual(asked);
    refuseExported(cluster, "home");
    expect(() => removeExport(cluster, "/home")).toThrow("there is no NFS export /home");
  });
});

describe("exports and shares", () => {
  const photos = sampleShare({ fs: "home" });
  const create = (path: string, fs = "home") =>
    createExport(cluster, { ...asked, fs, path, read_only: true, clients: ["192.0.2.7"] }, signal);
  const store = (changes: Record<string, Json>): void => {
    const one = { id: 1, pseudo: "/x", fs: "home", path: "/", readOnly: true, squash: "all", clients: [] };
    services = { ...services, [exportKey(String(changes.pseudo ?? "/x"))]: { ...one, ...changes } };
  };
  const reaching = ["/", "/volumes", "/volumes/microceph-shares", photos.path, `${photos.path}/2026`];

  it.each(reaching)("refuses an export of %s, also after the share was removed", async (path) => {
    services = servicesWith(photos);
    await expect(create(path)).rejects.toMatchObject({
      code: "SHARE_EXPOSED",
      message: expect.stringContaining("these shares: photos"),
    });
    [services, shareDirectories] = [{}, ["photos"]];
    await expect(create(path)).rejects.toMatchObject({ code: "SHARE_EXPOSED" });
    expect(services).toEqual({});
  });

  it.each([
    ["/my photos", "home"],
    ["/volumes/microceph-shares-2", "home"],
    ["/", "other"],
  ])("accepts an export of %s in %s beside a share", async (path, fs) => {
    [services, shareDirectories] = [servicesWith(photos), ["photos"]];
    expect(await create(path, fs)).toMatchObject({ path });
  });

  it.each(["/link", "/link/photos"])("refuses the symbolic link in %s", async (path) => {
    await expect(create(path)).rejects.toThrow("symbolic link");
  });

  it("refuses an export if a share is created while Ceph is asked", async () => {
    const creation = create("/");
    services = servicesWith(photos);
    await expect(creation).rejects.toMatchObject({ code: "SHARE_EXPOSED" });
  });

  it("takes only a new file system for empty without asking its metadata server", async () => {
    serverState = "up:replay";
    let now = 0;
    using _clock = vi.spyOn(performance, "now").mockImplementation(() => (now += 60_000));
    await expect(create("/")).rejects.toMatchObject({ code: "NOT_READY" });
    serverState = "up:creating";
    expect(await create("/")).toMatchObject({ path: "/" });
  });

  it.each([...reaching.map((path) => ({ path })), { clients: ["0.0.0.0/0"] }, { clients: ["0.0.0.0"] }])(
    "suspends the stored export %j from format 7 on, and keeps it",
    (changes) => {
      services = servicesWith(photos);
      store(changes);
      expect(shownExports(state(6))).toHaveLength(1);
      expect(exportConditions(state(6))).toMatchObject([
        {
          code: "CLIENT_REACHES_SHARES",
          text: expect.stringContaining("/x lets everybody read these shares"),
        },
      ]);
      expect(shownExports(state())).toEqual([]);
      expect(exportConditions(state())).toMatchObject([{ code: "NFS_EXPORT_SUSPENDED" }]);
      expect(listExports(state())).toMatchObject([{ pseudo_path: "/x", suspended: true }]);
    },
  );

  it.each(reaching)("serves and reports a stored export of %s that names its clients", (path) => {
    services = servicesWith(photos);
    store({ path, clients: ["192.0.2.7"], readOnly: false });
    expect(shownExports(state())).toHaveLength(1);
    const text = expect.stringMatching(
      /192\.0\.2\.7 read and change these shares.*: photos.*nfs export remove \/x/,
    );
    expect(exportConditions(state())).toMatchObject([{ code: "CLIENT_REACHES_SHARES", text }]);
  });

  it.each([{ fs: "other" }, { path: "/public" }, { pseudo: "/photos", path: photos.path }])(
    "goes on serving the stored export %j",
    (changes) => {
      services = servicesWith(photos);
      store(changes);
      expect([shownExports(state()).length, exportConditions(state())]).toEqual([1, []]);
    },
  );

  /** Returns a function that runs the leader's check a minute later, and counts the served exports. */
  function leaderCheck(): () => Promise<number> {
    let now = 0;
    Object.assign(cluster, { quorum: { report: () => ({ holder: self }) }, cephView: { answers: true } });
    Object.assign(cluster.journal, { entries: () => [] });
    Object.assign(cluster.deps, { store: { requiredFormat: () => newestFormat }, steadyNow: () => now });
    const reconciler = recordShareFiles(cluster);
    return async () => {
      now += 60_000;
      await reconciler.run(signal);
      return shownExports(state()).length;
    };
  }

  it.each(["inTrash", "inSnapshots"] as const)(
    "exposes no deleted share whose files are %s",
    async (place) => {
      const servedAfterCheck = leaderCheck();
      store({});
      shareDirectories = ["photos"];
      expect(await servedAfterCheck()).toBe(0);
      [shareDirectories, remains[place]] = [[], true];
      expect(await servedAfterCheck()).toBe(0);
      await expect(create("/")).rejects.toMatchObject({ code: "SHARE_EXPOSED" });
      remains[place] = false;
      expect(await servedAfterCheck()).toBe(1);
    },
  );

  it("does not suspend a served export because another subvolume is being purged", async () => {
    store({});
    [shareDirectories, remains.inTrash] = [[], true];
    expect(await leaderCheck()()).toBe(1);
  });

  it("suspends an open export for as long as a removed share's files exist", async () => {
    const servedAfterCheck = leaderCheck();
    store({});
    shareDirectories = ["photos"];
    expect(await servedAfterCheck()).toBe(0);
    shareDirectories = [];
    expect(await servedAfterCheck()).toBe(1);

    const withoutShare = Object.keys(services);
    services = { ...services, ...servicesWith(photos) };
    expect(await servedAfterCheck()).toBe(0);
    for (const key of Object.keys(servicesWith(photos))) cluster.document.setService(key, null);
    expect(shownExports(state())).toEqual([]);
    expect(await servedAfterCheck()).toBe(1);
    expect(Object.keys(services)).toEqual(withoutShare);
  });
});

describe("NFS gateways", () => {
  const nothing = { targets: [], cluster_id: "share" };

  it("are wanted under one name, here when nobody says where; what was said before stays", () => {
    configureNfsGateways(daemon, { ...nothing, bind_port: 2050, v4_min_version: 0 });
    const first = { cluster: "share", port: 2050, bind: null, minVersion: 0, targets: [self], count: 0 };
    expect(services.nfs).toEqual(first);
    configureNfsGateways(daemon, { ...nothing, count: 2, bind_address: "10.0.0.1" });
    expect(services.nfs).toEqual({ ...first, targets: [], binds: { [self]: "10.0.0.1" }, count: 2 });
    configureNfsGateways(daemon, { ...nothing, bind_address: "0.0.0.0" });
    expect(services.nfs).toEqual({ ...first, targets: [], count: 2 });
    expect(woken).toEqual(["nfs", "nfs", "nfs"]);
    expect(() => configureNfsGateways(daemon, { ...nothing, cluster_id: "second" })).toThrow(
      "there can be only one",
    );
  });

  it("are wanted no more by their name only", () => {
    configureNfsGateways(daemon, nothing);
    const all = { targets: [], all: true };
    disableNfsGateways(daemon, { ...all, cluster_id: "second" });
    expect(services.nfs).toBeDefined();
    disableNfsGateways(daemon, { ...all, cluster_id: "share" });
    expect(services.nfs).toBeUndefined();
    expect(() => disableNfsGateways(daemon, all)).not.toThrow();
  });
});

describe("two NFS clusters", () => {
  const second = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
  /** What each named host's gateway is told. */
  const told = (): string[] => {
    const spec = nfsKind.spec.parse(services.nfs);
    return spec.targets
      .map((peer) => nfsKind.configFor(spec, peer))
      .map(({ cluster: id, port }) => `${id} ${port}`)
      .sort();
  };

  beforeEach(() => {
    const members = new Map([
      [self, { handle: "n1", name: "n1" }],
      [second, { handle: "n2", name: "n2" }],
    ]);
    Object.assign(cluster.journal, { members: () => members });
    Object.assign(cluster, { presence: { stateOf: () => undefined } });
    configureNfsGateways(daemon, { cluster_id: "one", targets: ["n1"], bind_port: 2050 });
    configureNfsGateways(daemon, { cluster_id: "two", targets: ["n2"] });
  });

  it("have settings of their own", () => {
    expect(told()).toEqual(["one 2050", "two 2049"]);
    configureNfsGateways(daemon, { cluster_id: "two", targets: ["n2"], bind_port: 2051 });
    expect(told()).toEqual(["one 2050", "two 2051"]);
  });

  it("are placed with what each host is told", () => {
    const body = daemonBody.parse({
      type: "nfs",
      handle: "n2",
      cluster: "two",
      port: 2049,
      bind: null,
      minVersion: 1,
      rank: 1,
    });
    expect(
      [second, self].map((host) => isStillDesired(registeredKinds, body, peerId(host), services)),
    ).toEqual([true, false]);
  });

  it("take no host from each other", () => {
    expect(() => configureNfsGateways(daemon, { cluster_id: "one", targets: ["n2"] })).toThrow(
      "only one NFS cluster on n2",
    );
    expect(() => configureNfsGateways(daemon, { cluster_id: "one", targets: [], count: 1 })).toThrow(
      "--count",
    );
    expect(() => disableNfsGateways(daemon, { cluster_id: "one", targets: ["n2"], all: false })).toThrow(
      /one has no gateway on n2, which belongs to the NFS cluster two$/,
    );
    disableNfsGateways(daemon, { cluster_id: "six", targets: [], all: true });
    expect(told()).toEqual(["one 2050", "two 2049"]);
  });

  it("end one by one; the last is stored as a single one is", () => {
    disableNfsGateways(daemon, { cluster_id: "one", targets: [], all: true });
    disableNfsGateways(daemon, { cluster_id: "one", targets: ["n1"], all: false });
    expect(told()).toEqual(["two 2049"]);
    configureNfsGateways(daemon, { cluster_id: "two", targets: [], count: 2 });
    expect(services.nfs).toEqual({
      cluster: "two",
      port: 2049,
      bind: null,
      minVersion: 1,
      targets: [],
      count: 2,
    });
  });
});
