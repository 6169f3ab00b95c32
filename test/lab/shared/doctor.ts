import { expect, it } from "vitest";
import type { Examination } from "../../../src/features/doctor/contract.ts";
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
}
