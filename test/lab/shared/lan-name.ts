import { expect, it } from "vitest";
import type { NameReport } from "#features/access/lan-name/contract.ts";
import { askForAddress } from "../support/lan-client.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("answers for the cluster's name from one member, and follows a change of the name", async () => {
    const { lab } = shared;
    const { ip } = await lab.node("n1");
    const answers = (name: string) => expect.poll(() => askForAddress(lab, "n3", name), { timeout: 30_000 });
    await answers("microceph.local").toEqual([{ from: ip, type: "A", ttl: 10, address: ip }]);

    await shared.cluster.run("n2", "name", "set", "Attic");
    // The state is unknown whenever the announcing member takes more than 1.5 seconds to answer.
    await expect
      .poll(() => shared.json<NameReport>("n2", "name", "show"), { timeout: 30_000 })
      .toMatchObject({ state: "announced", name: "attic.local", address: ip, announcer: "n1" });
    await answers("attic.local").toMatchObject([{ address: ip }]);
    await answers("microceph.local").toEqual([]);
    await shared.cluster.run("n2", "name", "set", "microceph");
  });
}
