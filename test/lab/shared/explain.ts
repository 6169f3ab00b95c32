import { expect, it } from "vitest";
import type { Decision, Explanation } from "#features/monitoring/explain/contract.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("explains a monitor by the decision that created it", async () => {
    // The founder's monitor was created by the bootstrap, so a later decision is used.
    const created = (await shared.cluster.journal("n1")).find(
      ({ kind, state }) => kind === "ceph.mon" && state === "done",
    );
    const { members } = await shared.lab.mesh("n1");
    const monitor = `mon.${members.find(({ id }) => id === created?.agent)?.name}`;
    const history = await shared.json<Decision[]>("n2", "history", monitor);
    expect(history).toContainEqual(expect.objectContaining({ id: created?.id, reason: created?.reason }));
    const { reasons } = await shared.json<Explanation>("n3", "explain", monitor);
    expect(reasons.join("\n")).toContain(created?.reason);
  });
}
