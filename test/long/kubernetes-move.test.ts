// It needs no lab, but runs the stand-in for kubectl several hundred times.
import { expect, it } from "vitest";
import { pasteIntoKubernetes } from "../lab/support/kubernetes.ts";
import { lostCluster, script, volume } from "../lab/support/lost-volumes.ts";

it("completes the move of a persistent volume that was interrupted after any request", () => {
  const volumes = [volume("data")];
  const { objects: moved } = pasteIntoKubernetes(script, volumes, { lostCluster });
  expect(moved).toMatchObject([{ spec: { csi: { volumeAttributes: { clusterID: "prod-1a2b3c4d" } } } }]);
  for (let calls = 0; ; calls += 1) {
    const interrupted = pasteIntoKubernetes(script, volumes, { lostCluster, calls });
    if (!interrupted.hasFailed) break;
    const { objects } = pasteIntoKubernetes(script, interrupted.objects, { lostCluster });
    expect(objects, `interrupted after ${calls} requests`).toEqual(moved);
  }
});
