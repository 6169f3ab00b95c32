import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { clusterStateUnder } from "#installer/old-system.ts";

async function stateWith(...files: string[]) {
  using root = mkdtempDisposableSync(join(tmpdir(), "old-system-"));
  for (const file of files.map((one) => join(root.path, one))) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, "");
  }
  return await clusterStateUnder(root.path);
}

it.each(["var/lib/microceph", "lib/microceph", "var/snap/microceph/common", "."])(
  "finds a cluster's state in %s",
  async (state) => {
    const files = [
      "data/mon/ceph-n1/keyring",
      "data/osd/ceph-3/osd-backing.img",
      "data/osd/ceph-4/keyring",
      "conf/ceph.conf",
    ];
    expect(await stateWith(...files.map((file) => join(state, file)))).toEqual([
      expect.stringMatching(/monitor.*keys/),
      "osd.3, whose data is in a file",
      "the identity of a cluster's member",
    ]);
  },
);

it("finds a monitor of Ceph's own packages", async () => {
  expect(await stateWith("var/lib/ceph/mon/ceph-a/keyring")).toEqual([expect.stringContaining("monitor")]);
});

it("finds nothing on a node that never joined a cluster", async () => {
  expect(await stateWith("var/lib/microceph/node.key", "etc/hostname")).toEqual([]);
});
