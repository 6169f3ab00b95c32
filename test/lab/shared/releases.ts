import { expect, it, onTestFinished } from "vitest";
import { sampleKey, signedSample } from "#test/support/release-repository.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("offers a signed release on every member", async () => {
    const { lab } = shared;
    onTestFinished(async () => {
      await lab.api("n1", "PUT", "/1.0/update/source", { source: null });
      await lab.api("n1", "PUT", "/1.0/update/policy", { channel: "stable" });
    });
    await lab.api("n1", "PUT", "/1.0/update/source", { source: signedSample, key: sampleKey() });
    await lab.api("n1", "PUT", "/1.0/update/policy", { channel: "edge" });
    await lab.api("n1", "POST", "/1.0/update/check", {});
    await expect
      .poll(() => lab.get("n3", "/1.0/update/offer"), { timeout: 30_000 })
      .toMatchObject({ checkError: null, available: { build: "9.1" } });
  });
}
