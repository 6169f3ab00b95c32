// The README's steps on three stock machines give a share whose files survive being duplicated, deleted and restored.

import { afterAll, beforeAll, expect, it } from "vitest";
import { isHealthy } from "./support/clients.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";

const vip = `${stockSubnet}.100`;
const files = [
  "empty",
  "note.txt",
  "Grüße aus Köln.txt",
  "._orphan.jpg",
  "code/.__init__.py.Ab12Cd",
  "code/deep/er/small.bin",
  "video.bin",
  "sparse.img",
];

let network: StockNetwork;
let n1: StockMachine;
let client: StockMachine;

const smb = async (commands: string): Promise<string> => {
  const output = await client.ok(
    `LANG=C.UTF-8 smbclient //${vip}/photos -U 'alice%a good password' -c '${commands}' 2>&1`,
  );
  expect(output).not.toContain("NT_STATUS_");
  return output;
};
const checksums = (directory: string): Promise<string> =>
  client.ok(`cd '${directory}' && find . -type f -exec sha256sum {} + | sort -k 2`);

/** The checksums of the files in a directory of the share, as a client reads them. */
async function readBack(directory: string): Promise<string> {
  await client.ok("rm -rf /root/read && mkdir /root/read");
  await smb(`lcd /root/read; cd "${directory}"; recurse; prompt; mget *`);
  return checksums("/root/read");
}

beforeAll(async () => {
  const tree = await stockTree("trixie", [builtPackage(), "smbclient"]);
  network = await StockNetwork.create();
  const machines = [await network.add(tree), await network.add(tree), await network.add(tree)] as const;
  [n1, , client] = machines;
  await Promise.all(
    machines.map(async (machine) => {
      machine.put(builtPackage(), "/root/microceph-mesh.deb");
      await machine.ok("apt-get install -y ./microceph-mesh.deb");
    }),
  );
  for (const machine of machines) {
    await machine.until("microceph waitready --timeout 120");
    await machine.ok("microceph disk add loop,4G,1");
  }
  // The machines share one file system, which may be fuller than a monitor likes.
  await n1.ok("ceph config set mon mon_data_avail_warn 1");
  await n1.until(isHealthy);
  await n1.ok("echo 'a good password' | microceph user add alice");
  await n1.ok(`microceph share create photos --vip ${vip}/24`);
  await client.ok("apt-get install -y --no-install-recommends smbclient");
});
afterAll(() => network?.remove());

it("keeps the checksums of a folder that is copied in, duplicated, deleted and restored", async () => {
  await client.ok(`set -e; mkdir -p /root/mixed/code/deep/er; cd /root/mixed
    for file in ${files.map((file) => `'${file}'`).join(" ")}; do head -c 3001 /dev/urandom >"$file"; done
    : >empty; head -c 20000001 /dev/urandom >video.bin
    dd if=/dev/urandom of=sparse.img bs=16K seek=832 count=1 conv=notrunc status=none`);
  const original = await checksums("/root/mixed");
  expect(original.trim().split("\n")).toHaveLength(files.length);

  await smb("lcd /root; recurse; prompt; mput mixed");
  expect(await readBack("mixed")).toBe(original);

  const directories = ["", "/code", "/code/deep", "/code/deep/er"].map((path) => `mkdir copy${path}`);
  const copies = files.map((file) => `open held; scopy "mixed/${file}" "copy/${file}"`);
  await smb(["put /etc/hostname held", ...directories, ...copies].join("; "));
  expect(await readBack("copy")).toBe(original);

  await n1.ok("microceph snapshot create photos before");
  await smb("deltree mixed");
  expect(await smb("ls")).not.toContain("mixed");
  const versions = (await smb("allinfo copy")).match(/^@GMT-[\d.-]+$/gm) ?? [];
  await client.ok("rm -rf /root/read && mkdir /root/read");
  await smb(`get ${versions.toSorted().at(-1)}/mixed/code/deep/er/small.bin /root/read/small.bin`);
  await client.ok("cmp /root/read/small.bin /root/mixed/code/deep/er/small.bin");

  await n1.ok("microceph snapshot restore photos before mixed --in-place");
  expect(await readBack("mixed")).toBe(original);
});
