import { expect, it } from "vitest";
import { monitorAddresses } from "../../../../../src/ceph/config/monitor-address.ts";
import { setupScript } from "../../../../../src/features/access/connect/setup/scripts.ts";
import { pasteIntoKubernetes, persistentVolume } from "../../../../lab/support/kubernetes.ts";

const lostCluster = "prod-00000000";
const uuid = "6e696bba-064f-11ec-a251-0242ac110002";

const script = setupScript({
  ...{ name: "prod", kind: "kubernetes", fsid: "1a2b3c4d-0000-4000-8000-000000000000", key: "AQ==" },
  ...{ addresses: ["192.0.2.1"], endpoints: [monitorAddresses("192.0.2.1", true)], encryption: "off" },
  ...{ fs: "files", folder: "prod", mount: null, pool: "disks", image: null },
  storageIds: { pool: 26, fs: 1 },
});

const volume = (name: string, attributes: Record<string, string> = {}) =>
  persistentVolume(name, {
    volumeHandle: `0001-000d-${lostCluster}-0000000000000003-${uuid}`,
    volumeAttributes: { clusterID: lostCluster, pool: "disks", imageName: `csi-vol-${uuid}`, ...attributes },
  });

it("moves only the volumes that ceph-csi will find and that no pod uses, and names the others", () => {
  const kept = [
    volume("used"),
    volume("secret", { encrypted: "true" }),
    volume("renamed", { imageName: `db-${uuid}` }),
    volume("elsewhere", { pool: "other" }),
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
  expect(output.match(/^\w+(?= is )/gm)).toEqual(["used", "secret", "renamed", "elsewhere"]);
});
