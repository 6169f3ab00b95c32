import { describe, expect, it } from "vitest";
import { type ConnectRequest, connectEndpoints } from "#features/access/connect/contract.ts";
import type { ClientRecord } from "#features/access/connect/records.ts";
import { checkImageOwner, type ExistingStorage, planStorage } from "#features/access/connect/storage-plan.ts";

const none = { fs: null, folder: null, mount: null, pool: null, image: null };
const existing: ExistingStorage = {
  fileSystems: ["home"],
  withShares: [],
  pools: [
    { name: "vms", applications: ["rbd"], erasure: false },
    { name: "coded", applications: ["rbd"], erasure: true },
    { name: "cephfs.home.data", applications: ["cephfs"], erasure: false },
  ],
};
const plan = (request: Partial<ConnectRequest>, record?: ClientRecord, storage = existing) =>
  planStorage({ kind: "linux", name: "a", newer_key: false, ...request }, record, storage);
const refusal = (code: string, text: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(text) });

describe("the storage of a new client", () => {
  it.each<[Partial<ConnectRequest>, object]>([
    [{}, { fs: "home", mount: "/mnt/home", pool: "images", image: "a" }],
    [{ folder: "media" }, { fs: "home", folder: "media", mount: "/mnt/home" }],
    [{ size: 2 ** 30 }, { pool: "images", image: "a" }],
    [
      { pool: "vms", image: "db" },
      { pool: "vms", image: "db" },
    ],
    [{ kind: "libvirt" }, { pool: "libvirt-a" }],
    [{ kind: "incus" }, { pool: "incus-a" }],
    [
      { kind: "incus", fs: "home" },
      { fs: "home", folder: "incus-a" },
    ],
    [{ kind: "proxmox" }, { fs: "home", folder: "proxmox-a", pool: "proxmox-a" }],
    [{ kind: "kubernetes", pool: "vms" }, { pool: "vms" }],
  ])("for %j is %j", (request, storage) => {
    expect(plan(request)).toEqual({ ...none, ...storage });
  });

  it("is a new file system if there is none, and is not guessed among several", () => {
    expect(plan({}, undefined, { ...existing, fileSystems: [] }).fs).toBe("files");
    expect(() => plan({}, undefined, { ...existing, fileSystems: ["a", "b"] })).toThrow(
      refusal("USAGE", "--fs"),
    );
  });

  it("is refused if Proxmox would reject the name of the file system", () => {
    const dotted = { ...existing, fileSystems: ["my.files"] };
    expect(() => plan({ kind: "proxmox" }, undefined, dotted)).toThrow(refusal("USAGE", "my.files"));
  });

  it.each<[Partial<ConnectRequest>, string, string]>([
    [{ fs: "hom" }, "NOT_FOUND", "file system hom does not exist"],
    [{ pool: "vm" }, "NOT_FOUND", "pool vm does not exist"],
    [{ pool: "coded" }, "USAGE", "erasure-coded"],
    [{ pool: "cephfs.home.data" }, "USAGE", "is used for cephfs"],
    [{ kind: "libvirt", fs: "home" }, "USAGE", "--fs does not apply"],
  ])("for %j is refused with %s", (request, code, text) => {
    expect(() => plan(request)).toThrow(refusal(code, text));
  });
});

describe("the storage of a client next to shares", () => {
  const shared = { ...existing, withShares: ["home"] };
  const confined = { fs: "home", confined: true };

  it.each<[Partial<ConnectRequest>, object]>([
    [{}, { ...confined, folder: "files", mount: "/mnt/files", pool: "images", image: "a" }],
    [{ folder: "media" }, { ...confined, folder: "media", mount: "/mnt/home" }],
    [{ kind: "proxmox" }, { ...confined, folder: "proxmox-a", pool: "proxmox-a" }],
    [
      { kind: "incus", folder: "x" },
      { fs: "files", folder: "x" },
    ],
    [{ fs: "home" }, { fs: "home", mount: "/mnt/home" }],
    [
      { fs: "home", narrow: true },
      { ...confined, folder: "files", mount: "/mnt/files" },
    ],
  ])("for %j is %j", (request, storage) => {
    expect(plan(request, undefined, shared)).toEqual({ ...none, ...storage });
  });

  it("is the whole file system that has no shares, if there is one", () => {
    const both = { ...shared, fileSystems: ["home", "work"] };
    expect(plan({ mount: "/srv" }, undefined, both)).toEqual({ ...none, fs: "work", mount: "/srv" });
  });

  it.each<Partial<ConnectRequest>>([
    { folder: "microceph-shares" },
    { kind: "incus", fs: "home", narrow: true },
  ])("is refused for %j", (request) =>
    expect(() => plan(request, undefined, shared)).toThrow(refusal("USAGE", "shares")),
  );

  it.each<[Partial<ClientRecord>, object]>([
    [{ mount: "/srv" }, { ...confined, folder: "files", mount: "/srv" }],
    [
      { kind: "proxmox", folder: "pve" },
      { ...confined, folder: "pve_2" },
    ],
    [
      { kind: "incus", folder: "x" },
      { fs: "files", folder: "x" },
    ],
  ])("of the wide client %j changes only with --narrow, and only once", (fields, storage) => {
    const wide: ClientRecord = {
      ...none,
      name: "a",
      kind: "linux",
      addresses: [],
      fs: "home",
      pool: "vms",
      ...fields,
    };
    const { kind } = wide;
    expect(wide).toMatchObject(plan({ kind }, wide, shared));
    const narrow = plan({ kind, narrow: true }, wide, shared);
    expect(narrow).toEqual({ ...none, pool: "vms", ...storage });
    const after = { ...shared, fileSystems: ["files", "home"] };
    expect(plan({ kind, narrow: true }, { ...wide, ...narrow }, after)).toEqual(narrow);
  });
});

describe("the storage of a recorded client", () => {
  const storage = { ...none, pool: "vms", image: "db" };
  const record: ClientRecord = { ...storage, name: "a", kind: "linux", addresses: [] };

  it("is kept, with the same options or with none", () => {
    expect([plan({}, record), plan({ pool: "vms", image: "db" }, record)]).toEqual([storage, storage]);
  });

  it("gets no virtual disk unnoticed", () => {
    const withFolder = { ...record, ...none, fs: "home", folder: "a", mount: "/mnt/a" };
    expect(() => plan({ size: 2 ** 30 }, withFolder)).toThrow(refusal("NAME_TAKEN", "without --image"));
  });

  it.each<[Partial<ConnectRequest>, string]>([
    [{ image: "other" }, "with --image db"],
    [{ fs: "home" }, "without --fs"],
    [{ kind: "libvirt" }, "as a linux client"],
  ])("is not changed by %j", (request, text) => {
    expect(() => plan(request, record)).toThrow(refusal("NAME_TAKEN", text));
  });
});

describe("a request", () => {
  const accepts = (fields: object): boolean =>
    connectEndpoints.connectClient.body.safeParse({ kind: "linux", name: "a", ...fields }).success;

  it.each(["a b", "a,b", "a$b", "a'b", "a\nb", "-a", "", "../a"])("cannot put %j into a script", (text) => {
    expect(accepts({})).toBe(true);
    for (const field of ["name", "fs", "folder", "pool", "image"]) {
      expect(accepts({ [field]: text }), field).toBe(false);
    }
    expect(accepts({ mount: `/${text}` })).toBe(false);
  });
});

describe("an image that another client uses", () => {
  const storage = { ...none, pool: "images", image: "a" };
  const owner: ClientRecord = { ...storage, name: "b", kind: "linux", addresses: [] };
  const check = (request: Partial<ConnectRequest>) =>
    checkImageOwner({ kind: "linux", name: "a", newer_key: false, ...request }, storage, [owner]);

  it("is never chosen by default", () => {
    expect(() => check({})).toThrow(refusal("NAME_TAKEN", "belongs to the client b"));
  });

  it("is shared with a warning if the operator names it", () => {
    expect(check({ image: "a" })).toEqual([expect.stringContaining("b also uses the image images/a")]);
    expect(check({ name: "b" })).toEqual([]);
  });
});
