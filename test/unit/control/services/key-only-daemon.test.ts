import { stat } from "node:fs/promises";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { metadataServerKind } from "#control/services/core-kinds.ts";
import type { LocalDaemon } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { imageMirrorKind } from "#features/protection/replication/kinds.ts";
import { handle } from "#ids/ids.ts";
import { type FakeNode, fakeNode } from "../../ceph/daemons/fake-node.ts";
import { registeredKinds } from "../registered.ts";
import { emptyCluster, localNode } from "./local-node.ts";

const key = makeCephKey((size) => new Uint8Array(size), 0);
const number = (revision: number) => ({ generation: 1, revision });
const { signal } = new AbortController();
const order = {
  config: {},
  key,
  secrets: {},
  cluster: emptyCluster,
  by: number(5),
  confirm: async () => undefined,
  signal,
};
let fake: FakeNode;
let lacking = false;
let mds: LocalDaemon;
let mirror: LocalDaemon;

beforeEach(async () => {
  fake = await fakeNode();
  mds = metadataServerKind.daemon(localNode(fake.deps));
  mirror = imageMirrorKind.daemon({
    ...localNode(fake.deps),
    run: async (program) => {
      if (lacking) throw new MicrocephError("MISSING_PROGRAM", `${program} is not installed`);
      return { exitCode: 0, stdout: "", stderr: "" };
    },
  });
  lacking = false;
});
afterEach(() => fake.remove());

const place = (revision: number): Promise<void> =>
  mds.deploy({ ...order, by: number(revision), confirm: async () => undefined });

describe("a metadata server that decisions place and take off", () => {
  it("runs, and leaves nothing behind when it is taken off", async () => {
    await place(5);
    expect([...fake.units.keys()]).toEqual(["mds.n1"]);
    expect(await mds.remove(number(6))).toBe(true);
    expect([...fake.units.keys()]).toEqual([]);
    await expect(stat(fake.deps.paths.dataDir("mds", "n1"))).rejects.toThrow("ENOENT");
    expect(await mds.remove(number(6))).toBe(false);
  });

  it("stays for a decision that a later one has overtaken", async () => {
    await place(7);
    expect(await mds.remove(number(6))).toBe(false);
    expect([...fake.units.keys()]).toEqual(["mds.n1"]);
  });

  it("is not begun when the decision is withdrawn at the last moment", async () => {
    const refused = mds.deploy({
      ...order,
      by: number(5),
      confirm: () => Promise.reject(new Error("withdrawn")),
    });
    await expect(refused).rejects.toThrow("withdrawn");
    expect(fake.units.size).toBe(0);
    expect(await mds.remove(number(6))).toBe(false);
  });
});

describe("what copies images of other sites", () => {
  it("runs under a name of its own, again after a boot, and not after it was taken off", async () => {
    await mirror.deploy(order);
    const { argv = [] } = fake.units.get("rbd-mirror.n1") ?? {};
    expect(argv.slice(0, 2)).toEqual(["rbd-mirror", "-f"]);
    expect(argv).toContain("client.rbd-mirror.n1");
    fake.units.clear();
    await mirror.start(signal);
    expect([...fake.units.keys()]).toEqual(["rbd-mirror.n1"]);
    expect(await mirror.remove(number(6))).toBe(true);
    await mirror.start(signal);
    expect(fake.units.size).toBe(0);
  });

  it.each([
    // "/run/ceph-cephfs-mirror." and ".asok": 24 and 5 bytes; "/run/ceph-client.rbd-mirror." and ".4194304.asok": 28, 13.
    ["cephfs-mirror", 18, 60, true],
    ["cephfs-mirror", 18, 61, false],
    ["rbd-mirror", 18, 48, true],
    ["rbd-mirror", 18, 49, false],
  ] as const)(
    "%s in a state directory of %i bytes with a handle of %i: fits %s",
    async (type, length, size, fits) => {
      const node = localNode(fake.deps, {
        handle: handle("a".repeat(size)),
        paths: cephPaths(`/${"d".repeat(length - 1)}`),
      });
      const confirm = () => Promise.reject(new Error("accepted"));
      const deployment = registeredKinds
        .service(type)
        .daemon(node)
        .deploy({ ...order, confirm });
      await expect(deployment).rejects.toMatchObject(
        fits ? { message: "accepted" } : { code: "PATH_TOO_LONG" },
      );
    },
  );

  it("is refused before anything is changed where its program is not installed", async () => {
    lacking = true;
    await expect(mirror.deploy(order)).rejects.toMatchObject({ code: "MISSING_PROGRAM" });
    lacking = false;
    await mirror.start(signal);
    expect(fake.units.size).toBe(0);
    expect(await mirror.remove(number(6))).toBe(false);
  });
});
