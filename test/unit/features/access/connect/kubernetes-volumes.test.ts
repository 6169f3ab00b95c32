import { randomUUID } from "node:crypto";
import { expect, it } from "vitest";
import { pasteIntoKubernetes } from "../../../../lab/support/kubernetes.ts";
import { lostCluster, script, uuid, volume } from "../../../../lab/support/lost-volumes.ts";

it("moves only the volumes that ceph-csi will find and that no pod uses, and names the others", () => {
  const kept = [
    volume("used"),
    volume("secret", { encrypted: "true" }),
    volume("renamed", { imageName: `db-${uuid}` }),
    volume("elsewhere", { pool: "other" }),
    volume("newer", {}, randomUUID()),
    volume("files", {
      imageName: "",
      fsName: "files",
      subvolumeName: `csi-vol-${uuid}`,
      subvolumePath: `/volumes/prod/csi-vol-${uuid}/data`,
    }),
    volume("foreign", { clusterID: "lab-00000000" }),
    {
      kind: "Pod",
      metadata: { name: "app" },
      spec: { volumes: [{ name: "config" }, { persistentVolumeClaim: { claimName: "used" } }] },
      status: { phase: "Running" },
    },
  ];
  const { objects, output, hasFailed } = pasteIntoKubernetes(script, [...kept, volume("idle")], {
    lostCluster,
  });
  expect(objects.slice(0, -1)).toEqual(kept);
  expect(objects.at(-1)?.spec.csi).toMatchObject({
    volumeHandle: `0001-000d-prod-1a2b3c4d-000000000000001a-${uuid}`,
    volumeAttributes: { clusterID: "prod-1a2b3c4d", mapOptions: "ms_mode=prefer-crc" },
  });
  expect(hasFailed).toBe(true);
  expect(output.match(/^\w+(?= is )/gm)).toEqual([
    "used",
    "secret",
    "renamed",
    "elsewhere",
    "newer",
    "files",
  ]);
  expect(output.match(/^\w+(?= is not in this cluster)/gm)).toEqual(["newer", "files"]);
  expect(objects.at(-1)?.metadata.annotations).toMatchObject({
    "microceph-former-handle": volume("idle").spec.csi?.volumeHandle,
  });
  expect(Math.max(...script.map((line) => line.length))).toBeLessThan(1000);
});
