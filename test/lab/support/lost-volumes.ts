import { randomUUID } from "node:crypto";
import { monitorAddresses } from "../../../src/ceph/config/monitor-address.ts";
import { setupScript } from "../../../src/features/access/connect/setup/scripts.ts";
import { type KubernetesObject, persistentVolume } from "./kubernetes.ts";

export const lostCluster = "prod-00000000";
export const uuid = "6e696bba-064f-11ec-a251-0242ac110002";

/** The setup script of a rebuilt cluster that has the image `uuid`, after 30 others. */
export const script = setupScript({
  ...{ name: "prod", kind: "kubernetes", fsid: "1a2b3c4d-0000-4000-8000-000000000000", key: "AQ==" },
  ...{ addresses: ["192.0.2.1"], endpoints: [monitorAddresses("192.0.2.1", true)], encryption: "off" },
  ...{ fs: "files", folder: "prod", mount: null, pool: "disks", image: null },
  storageIds: { pool: 26, fs: 1 },
  csiVolumes: { images: [...Array.from({ length: 30 }, () => randomUUID()), uuid], subvolumes: [] },
});

export const volume = (name: string, attributes: Record<string, string> = {}, id = uuid): KubernetesObject =>
  persistentVolume(name, {
    volumeHandle: `0001-000d-${lostCluster}-0000000000000003-${id}`,
    volumeAttributes: { clusterID: lostCluster, pool: "disks", imageName: `csi-vol-${id}`, ...attributes },
  });
