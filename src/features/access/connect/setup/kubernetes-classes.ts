import { isV2Only, type KeyedClient, labelOf } from "./client.ts";
import type { DriverType } from "./kubernetes-drivers.ts";

export const snapshotClassKind = "volumesnapshotclasses.snapshot.storage.k8s.io";

/**
 * `set_class KIND NAME DEFAULTS REQUIRED` takes two YAML texts. Kubernetes refuses to edit a storage class, so a class
 * without the required fields is replaced, which does not affect its volumes. The user's other settings are kept.
 */
const setClass = `set_class() {
  present=$(kubectl get "$1" "$2" --ignore-not-found -o json)
  desired=$(printf %s "\${present:-$3}" | kubectl patch --local -f - -o json --type merge -p "$4")
  if [ -z "$present" ]; then printf %s "$desired" | kubectl create -f -
  elif [ "$desired" != "$present" ]; then printf %s "$desired" | kubectl replace --force -f -
  fi
}`;

function parameters(label: string, secretUses: readonly string[], others: readonly string[] = []): string {
  const secrets = secretUses.flatMap((use) => [
    `csi.storage.k8s.io/${use}-secret-name: ${label}`,
    `csi.storage.k8s.io/${use}-secret-namespace: '$namespace'`,
  ]);
  return ["parameters:", `clusterID: ${label}`, ...others, ...secrets].join("\n  ");
}

function storageClass(client: KeyedClient, type: DriverType): string {
  const label = labelOf(client);
  const storage = [
    type === "rbd" ? `pool: '${client.pool}'` : `fsName: '${client.fs}'`,
    ...(isV2Only(client)
      ? [`${type === "rbd" ? "mapOptions" : "kernelMountOptions"}: ms_mode=prefer-crc`]
      : []),
  ];
  return `set_class storageclass ${label}-${type} "
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: ${label}-${type}}
${type === "rbd" ? "parameters: {imageFeatures: layering, csi.storage.k8s.io/fstype: ext4}" : ""}
allowVolumeExpansion: true
reclaimPolicy: Delete" "
provisioner: $${type}_driver
${parameters(label, ["provisioner", "controller-expand", "controller-publish", "node-stage"], storage)}"`;
}

function snapshotClass(label: string, type: DriverType): string {
  return `[ -z "$snapshots" ] || set_class ${snapshotClassKind} ${label}-${type} "
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: ${label}-${type}}
deletionPolicy: Delete" "
driver: $${type}_driver
${parameters(label, ["snapshotter"])}"`;
}

/** Commands that set up the storage and snapshot classes. They read `$namespace`, `$snapshots` and `$TYPE_driver`. */
export function setClasses(client: KeyedClient, types: readonly DriverType[]): string {
  const classes = types.flatMap((type) => [storageClass(client, type), snapshotClass(labelOf(client), type)]);
  return [setClass, ...classes].join("\n");
}
