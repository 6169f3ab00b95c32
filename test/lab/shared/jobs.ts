import { expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("lists and shows the job that added another member's disk", async () => {
    const jobs = await shared.json<Job[]>("n1", "jobs", "list", "--target", "n2");
    const added = jobs.find(({ kind }) => kind === "disk.add") ?? expect.unreachable(JSON.stringify(jobs));
    expect(added.state).toBe("success");
    expect(await shared.json("n2", "jobs", "show", added.id.slice(0, 8))).toMatchObject({ id: added.id });
  });
}
