import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import type { KeyedClient } from "#features/access/connect/setup/client.ts";

/** What ceph-csi returns for a new volume. */
export interface CsiVolume {
  readonly driver?: string;
  readonly volumeHandle: string;
  readonly volumeAttributes: Readonly<Record<string, string>>;
}

export interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly [field: string]: unknown };
  readonly spec?: { readonly csi?: CsiVolume; readonly [field: string]: unknown };
  readonly [field: string]: unknown;
}

export const driverTypes = ["rbd", "cephfs"] as const;

/** A client with the label prod-1a2b3c4d, for the tests that need no Ceph. */
export const sampleClient: KeyedClient = {
  ...{ name: "prod", kind: "kubernetes", fsid: "1a2b3c4d-0000-4000-8000-000000000000", key: "AQ==" },
  ...{ addresses: ["192.0.2.1"], endpoints: [monitorAddresses("192.0.2.1", true)], encryption: "off" },
  ...{ fs: "files", folder: "prod", mount: null, pool: "disks", image: null },
  storageIds: { pool: 26, fs: 1 },
};

export const namespace = (name: string): KubernetesObject => ({
  apiVersion: "v1",
  kind: "Namespace",
  metadata: { name },
});

export const driver = (space: string, name: string): KubernetesObject => ({
  apiVersion: "csi.ceph.io/v1",
  kind: "Driver",
  metadata: { name, namespace: space },
});

/** A custom kind that accepts any fields. */
export function definition(group: string, scope: string, kind: string): KubernetesObject {
  const plural = `${kind.toLowerCase()}${kind.endsWith("s") ? "es" : "s"}`;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const version = { name: "v1", served: true, storage: true, schema, subresources: { status: {} } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}`, annotations: { "api-approved.kubernetes.io": "unapproved" } },
    spec: { group, scope, names: { kind, plural }, versions: [version] },
  };
}

/** What the operator deploys for a driver. As with Helm's defaults, only the CephFS driver takes snapshots. */
export function plugins(
  space: string,
  name: string,
  ready = { controllers: 1, nodes: 1 },
): KubernetesObject[] {
  const containers = [{ name: name.includes("cephfs") ? "csi-snapshotter" : "csi-rbdplugin", image: "none" }];
  const workload = (kind: string, app: string, status: object): KubernetesObject => ({
    ...{ apiVersion: "apps/v1", kind, metadata: { name: app, namespace: space }, status },
    spec: {
      selector: { matchLabels: { app } },
      template: { metadata: { labels: { app } }, spec: { containers } },
    },
  });
  return [
    workload("Deployment", `${name}-ctrlplugin`, { replicas: 2, readyReplicas: ready.controllers }),
    workload("DaemonSet", `${name}-nodeplugin`, {
      desiredNumberScheduled: 2,
      currentNumberScheduled: 2,
      numberMisscheduled: 0,
      numberReady: ready.nodes,
    }),
  ];
}

export function boundVolume(name: string, csi: CsiVolume): KubernetesObject[] {
  const [accessModes, capacity] = [["ReadWriteOnce"], { storage: "1Gi" }];
  const source = { driver: `${csi.volumeAttributes.fsName ? "cephfs" : "rbd"}.csi.ceph.com`, ...csi };
  return [
    {
      ...{ apiVersion: "v1", kind: "PersistentVolume", metadata: { name } },
      spec: { accessModes, capacity, csi: source, persistentVolumeReclaimPolicy: "Delete" },
    },
    {
      ...{ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name } },
      spec: { accessModes, resources: { requests: capacity }, volumeName: name, storageClassName: "" },
    },
  ];
}
