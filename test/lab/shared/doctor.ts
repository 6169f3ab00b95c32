import { expect, it } from "vitest";
import type { Examination } from "#features/monitoring/doctor/contract.ts";
import { rootTest } from "../support/lab-suite.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("finds that another member has a different MTU", async () => {
    const findings = async (): Promise<string[]> => {
      const { examined, findings } = await shared.json<Examination>("n1", "doctor");
      expect(examined.toSorted()).toEqual(["n1", "n2", "n3"]);
      return findings.filter(({ code }) => code === "MTU_DIFFERS").map(({ text }) => text);
    };
    const setMtu = (mtu: string) => shared.lab.run("n2", ["ip", "link", "set", "eth0", "mtu", mtu]);
    expect(await findings()).toEqual([]);
    // A larger MTU does not disturb Ceph, because TCP uses the smaller segment size of the two ends.
    await setMtu("9000");
    expect(await findings().finally(() => setMtu("1500"))).toEqual([expect.stringContaining("n2 9000")]);
  });

  rootTest("finds no daemon that runs as root", "other users", async () => {
    const { findings } = await shared.json<Examination>("n1", "doctor");
    const asRoot = findings.filter(({ code }) => code === "DAEMONS_RUN_AS_ROOT");
    expect(asRoot, asRoot.map(({ text }) => text).join("; ")).toEqual([]);
    const users = await shared.lab.run("n2", ["ps", "-o", "user:20=", "-C", "ceph-mon,ceph-osd"]);
    expect(new Set(users.trim().split(/\s+/))).toEqual(new Set(["microceph-daemon"]));
  });
}
