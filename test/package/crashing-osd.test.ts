// Under the Debian package each OSD is a service of systemd. test/long/failing-disks.test.ts has real OSDs.
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { StockNetwork } from "./support/stock-machines.ts";
import { stockTree } from "./support/stock-tree.ts";

let network: StockNetwork | undefined;
afterAll(() => network?.remove());

it("ends the service of an OSD that keeps crashing, and systemd does not start it again", async () => {
  const tree = await stockTree("trixie", ["libatomic1"]);
  network = await StockNetwork.create();
  const outfile = join(network.directory, "crashing-osd.cjs");
  const entryPoints = [join(import.meta.dirname, "support/crashing-osd.ts")];
  await build({ entryPoints, outfile, bundle: true, platform: "node", logLevel: "error" });
  const machine = await network.add(tree);
  await machine.ok("apt-get install -y libatomic1");
  machine.put(process.execPath, "/root/node");
  machine.put(outfile, "/root/crashing-osd.cjs");
  machine.put(join(checkout, "src/ceph/runner/supervise.sh"), "/root/supervise.sh");

  const service = "microceph-osd@3.service";
  const [reports] = await Promise.all([
    machine.ok("timeout 120 ./node crashing-osd.cjs /root/supervise.sh"),
    machine.until(`systemctl is-active ${service}`, 60),
  ]);
  expect(JSON.parse(reports)).toMatchObject([
    { state: "stopped", reason: expect.stringContaining("crashed or stalled 4 times") },
  ]);
  await machine.until(`systemctl show -p LoadState --value ${service} | grep -x not-found`, 10);
});
