// The self-contained Debian package on stock Debian 13 machines, against the released package with Debian 13's Ceph 18.
// Every dependency is already in apt's cache, so no figure includes a download.
import { statSync } from "node:fs";
import { type StockMachine, StockNetwork } from "#test/package/support/stock-machines.ts";
import { builtPackage, releasedPackage, stockTree } from "#test/package/support/stock-tree.ts";
import type { Bench } from "./bench.ts";

const isFormed =
  "ceph health | grep -q HEALTH_OK && ceph osd stat | grep -q '3 up' && ceph mon stat | grep -q '3 mons'";

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return (performance.now() - start) / 1000;
}

export const bench: Bench = {
  name: "package",
  about: "installation and formation with the self-contained package, against the distribution's Ceph",
  runs: 3,
  warmUps: 0,
  async open(say) {
    const [ours, theirs] = [builtPackage(), await releasedPackage("d72783f")];
    const tree = await stockTree("trixie", [ours, theirs]);
    say(`the package has ${(statSync(ours).size / 1e6).toFixed(0)} MB`);

    async function onMachines(
      count: number,
      deb: string,
      measure: (machines: StockMachine[]) => Promise<number>,
    ): Promise<number> {
      const network = await StockNetwork.create();
      try {
        const machines = await Promise.all(Array.from({ length: count }, () => network.add(tree)));
        for (const machine of machines) machine.put(deb, "/root/package.deb");
        return await measure(machines);
      } finally {
        await network.remove();
      }
    }
    const install = (machine: StockMachine): Promise<string> =>
      machine.ok("apt-get install -y ./package.deb");
    const installation = (deb: string) => () =>
      onMachines(1, deb, (machines) => seconds(() => Promise.all(machines.map(install))));
    const formation = (deb: string) => () =>
      onMachines(3, deb, async (machines) => {
        const onAll = (line: string) => Promise.all(machines.map((machine) => machine.ok(line)));
        await onAll(
          `printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d`,
        );
        await Promise.all(machines.map(install));
        return seconds(async () => {
          await onAll(
            "systemctl start microcephd && microceph waitready --timeout 120 && microceph disk add loop,4G,1",
          );
          // The machines share one file system, which may be fuller than a monitor likes.
          await machines[0]?.until("ceph health mute MON_DISK_LOW --sticky");
          await machines[0]?.until(isFormed);
        });
      });
    const reference = "the package with the distribution's Ceph";
    return {
      comparisons: [
        {
          title: "apt-get install",
          unit: "s",
          reference,
          ours: installation(ours),
          theirs: installation(theirs),
        },
        {
          title: "three machines to HEALTH_OK",
          unit: "s",
          reference,
          ours: formation(ours),
          theirs: formation(theirs),
        },
      ],
      dispose: async () => undefined,
    };
  },
};
