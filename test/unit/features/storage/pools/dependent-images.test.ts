import { execFileSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import type { Pool } from "#ceph/command/commands.ts";
import { judgeImageLinks, type MaySkip } from "#features/storage/pools/dependent-images.ts";
import type { ImageLinks } from "#features/storage/pools/image-links.ts";
import { pythonDirectory } from "#python/task.ts";

const doomed = [{ id: 1, name: "templates" } as Pool];
const unreadable = ["a", "b"].map((pool) => ({ pool, reason: "timed out" }));
const [unforced, forced] = [(): boolean => false, (): boolean => true];
const judge = (links: Partial<ImageLinks>, maySkip: MaySkip) =>
  judgeImageLinks(
    { subject: "the pool templates", doomed, maySkip },
    { images: [], mirrored: [], open: [], unreadable: [], ...links },
  );

describe("the removal of a pool", () => {
  it("names every pool that could not be checked, and skips them only if it is forced", () => {
    expect(() => judge({ unreadable }, unforced)).toThrow("a (timed out), b (timed out)");
    expect(judge({ unreadable }, forced).unchecked).toEqual(["a", "b"]);
  });

  it("does not skip a pool that became unreadable after the request", () => {
    expect(() => judge({ unreadable }, (pool) => pool === "a")).toThrow("could not be checked");
  });

  it("is refused for a clone or a primary image even if it is forced", () => {
    const images = [{ name: "a/web", inTrash: false, dataPoolId: 2, parentPools: ["templates"] }];
    expect(() => judge({ unreadable, images }, forced)).toThrow("a/web (clone)");
    const mirrored = [{ name: "templates/disk", isPrimary: true }];
    expect(() => judge({ unreadable, mirrored }, forced)).toThrow("templates/disk");
  });

  it("is accepted if its mirrored images are copies of another site's", () => {
    const mirrored = [{ name: "templates/disk", isPrimary: false }];
    const open = [{ name: "templates/disk", hosts: ["192.0.2.1"] }];
    expect(judge({ mirrored, open }, unforced)).toEqual({
      unchecked: [],
      copies: ["templates/disk"],
      open: [],
    });
  });

  it("names the images that clients have open, and deletes them only if it is forced", () => {
    const open = [{ name: "templates/disk", hosts: ["192.0.2.7"] }];
    expect(() => judge({ open }, unforced)).toThrow("templates/disk (on 192.0.2.7)");
    expect(judge({ open }, forced).open).toEqual(["templates/disk"]);
  });
});

/** Replaces Ceph's bindings. Every pool has the clone `web`, and its name says what else happens in it. */
const program = `import sys, threading, types
class Error(Exception): pass
class ImageNotFound(Error): pass
class Rados:
    def __init__(self, **options): pass
    def connect(self): pass
    def open_ioctx(self, pool): return pool
class RBD:
    def namespace_list(self, pool): return []
    def trash_list(self, pool): return []
    def mirror_peer_list(self, pool): return ["west"]
    def mirror_image_status_list(self, pool): return [{"name": "copy"}, {"name": "web"}]
    def list2(self, pool):
        if pool == "lost": raise Error("timed out")
        return [{"name": name} for name in {"damaged": ["bad"], "hanging": ["stuck"]}.get(pool, []) + ["web"]]
class Image:
    def __init__(self, pool, name, read_only):
        if name == "bad": raise Error("I/O error")
        if name == "stuck": threading.Event().wait()
        self.name = name
    def __enter__(self): return self
    def __exit__(self, *error): pass
    def features(self): return 2
    def data_pool_id(self): return 2
    def get_parent_image_spec(self): return {"pool_name": "templates"}
    def mirror_image_get_info(self): return {"primary": self.name == "web"}
sys.modules["rados"] = sys.modules["rbd"] = types.SimpleNamespace(
    **globals(), Ioctx=str, RBD_FEATURE_MIGRATING=1, RBD_FEATURE_DEEP_FLATTEN=2)
from microceph_tasks import runner
runner.channel = 1
runner.run("ceph.image_links:read_links", input())`;

it("the scan finds the clones beside and after images that cannot be read", () => {
  const linksIn = ["lost", "hanging", "damaged", "guests"];
  const request = { conf: "", keyring: "", seconds: 1, linksIn, doomed: ["templates"] };
  const output = execFileSync("/usr/bin/python3", ["-B", "-c", program], {
    env: { PYTHONPATH: pythonDirectory },
    input: JSON.stringify(request),
    encoding: "utf8",
    timeout: 20_000,
  });
  expect(JSON.parse(output).result).toMatchObject({
    images: [{ name: "hanging/web" }, { name: "damaged/web" }, { name: "guests/web" }],
    mirrored: [
      { name: "templates/copy", isPrimary: false },
      { name: "templates/web", isPrimary: true },
    ],
    unreadable: [
      { pool: "lost" },
      { pool: "hanging" },
      { pool: "damaged", reason: "damaged/bad: I/O error" },
    ],
  });
});
