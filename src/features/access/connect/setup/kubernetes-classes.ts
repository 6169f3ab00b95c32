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

/** Sets `$map_options` to the class's present options with `$volume_mode`. A mode that the user has chosen is kept. */
const chooseMapOptions = (label: string): string =>
  `map_options=$(kubectl get storageclass ${label}-rbd --ignore-not-found -o 'jsonpath={.parameters.mapOptions}')
case $map_options in
  '' | ms_mode=prefer-crc | ms_mode=prefer-secure) map_options=$volume_mode ;;
  *ms_mode=*) ;;
  *krbd:*) map_options=\${map_options%%krbd:*}krbd:\${volume_mode:+$volume_mode,}\${map_options#*krbd:} ;;
  nbd:*) map_options="\${volume_mode:+$volume_mode;}$map_options" ;;
  *) map_options=\${volume_mode:+$volume_mode,}$map_options ;;
esac
if [ -n "$map_options" ]; then map_options="'$map_options'"; else map_options='~'; fi`;

function parameters(label: string, secretUses: readonly string[], others: readonly string[] = []): string {
  const secrets = secretUses.flatMap((use) => [
    `csi.storage.k8s.io/${use}-secret-name: ${label}`,
    `csi.storage.k8s.io/${use}-secret-namespace: '$namespace'`,
  ]);
  return ["parameters:", `clusterID: ${label}`, ...others, ...secrets].join("\n  ");
}

function storageClass(client: KeyedClient, type: DriverType): string {
  const label = labelOf(client);
  const storage =
    type === "rbd"
      ? [`pool: '${client.pool}'`, "mapOptions: $map_options"]
      : [`fsName: '${client.fs}'`, ...(isV2Only(client) ? ["kernelMountOptions: $volume_mode"] : [])];
  return `${type === "rbd" ? chooseMapOptions(label) : ""}
set_class storageclass ${label}-${type} "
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

/** Commands that set up the storage and snapshot classes. They read `$namespace`, `$snapshots`, `$volume_mode` and `$TYPE_driver`. */
export function setClasses(client: KeyedClient, types: readonly DriverType[]): string {
  const classes = types.flatMap((type) => [storageClass(client, type), snapshotClass(labelOf(client), type)]);
  return [setClass, ...classes].join("\n");
}
