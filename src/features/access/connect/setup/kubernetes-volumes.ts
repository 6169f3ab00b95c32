import { isV2Only, type KeyedClient, labelOf } from "./client.ts";
import { type DriverType, listing } from "./kubernetes-drivers.ts";

// ceph-csi finds a volume by its handle: 0001-LENGTH-CLUSTERID-LOCATION-UUID, where LOCATION is the ID of the pool or file
// system. A cluster that is rebuilt from a backup has other IDs. `cluster-mapping.json` can translate only those of RBD,
// and a PersistentVolume's handle cannot be edited, so each PersistentVolume is created again with a new handle.
// ceph-csi's journal is not needed: without an entry, ceph-csi looks for the image or subvolume `csi-vol-UUID`.

const columns = [
  ".metadata.name",
  ".spec.csi.volumeAttributes.clusterID",
  ".spec.csi.volumeHandle",
  ...["pool", "imageName", "fsName", "subvolumeName", "subvolumePath", "encrypted"].map(
    (name) => `.spec.csi.volumeAttributes.${name}`,
  ),
  ".status.phase",
  ".spec.persistentVolumeReclaimPolicy",
  ".spec.claimRef.namespace",
  ".spec.claimRef.name",
];
const variables = "name cluster handle pool image fs subvolume path encrypted phase policy space claim";

const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, "0");

/** A quoted list for the shell. A terminal limits the length of a pasted line. */
const quotedList = (uuids: readonly string[] = []): string =>
  `'${uuids.map((uuid, index) => `${uuid}${index % 20 === 19 ? "\n" : " "}`).join("")}'`;

/** The branches of a `case` on `$pool/$image/$fs/$subvolume/$path` that set the handle, driver, copies and options. */
function locationBranches(client: KeyedClient): string[] {
  const { pool, fs, folder, storageIds } = client;
  const label = labelOf(client);
  const branch = (
    type: DriverType,
    pattern: string,
    id: number | null,
    option: string,
    copies: string,
  ): string[] =>
    id === null
      ? []
      : [
          `${pattern}) moved=0001-${hex(label.length, 4)}-${label}-${hex(id, 16)}-$uuid driver=$${type}_driver copies=$${copies} options=${type === "rbd" || isV2Only(client) ? `\${volume_mode:+,\\"${option}\\":\\"$volume_mode\\"}` : ""} ;;`,
        ];
  return [
    ...branch("rbd", `"${pool}/csi-vol-$uuid/"*`, storageIds.pool, "mapOptions", "images"),
    ...branch(
      "cephfs",
      `*"/${fs}/csi-vol-$uuid//volumes/${folder}/"*`,
      storageIds.fs,
      "kernelMountOptions",
      "subvolumes",
    ),
  ];
}

/** A JSON merge patch, inside the shell's double quotes, that turns a PersistentVolume into its replacement. */
function replacementPatch(label: string): string {
  const secret = { name: label, namespace: "$namespace" };
  const annotation = "volume.kubernetes.io/provisioner-deletion-secret";
  const patch = {
    metadata: {
      ...{ uid: null, resourceVersion: null, creationTimestamp: null, managedFields: null },
      annotations: {
        [`${annotation}-name`]: label,
        [`${annotation}-namespace`]: "$namespace",
        "pv.kubernetes.io/provisioned-by": "$driver",
        "microceph-former-handle": "$handle",
      },
    },
    spec: {
      csi: {
        driver: "$driver",
        volumeHandle: "$moved",
        nodeStageSecretRef: secret,
        controllerExpandSecretRef: secret,
        controllerPublishSecretRef: secret,
        volumeAttributes: { clusterID: label },
      },
    },
    status: null,
  };
  return JSON.stringify(patch).replace(`"clusterID":"${label}"`, "$&$options").replaceAll('"', '\\"');
}

/**
 * The commands that point the PersistentVolumes of a lost cluster at their restored copies. They change nothing unless
 * the user names the lost cluster, because a cluster that has only rehearsed a restore must not take over live volumes.
 * Each replacement is first stored in a ConfigMap, so that running the script again completes an interrupted run.
 */
export function moveRestoredVolumes(client: KeyedClient): string {
  const label = labelOf(client);
  const pending = `microceph-moving=${label}`;
  return `former=\${CSI_LOST_CLUSTER:-}
images=${quotedList(client.csiVolumes?.images)}
subvolumes=${quotedList(client.csiVolumes?.subvolumes)}
volumes=$(kubectl get persistentvolumes ${listing(columns)})
[ -n "$former" ] || echo "$volumes" | awk '$2 ~ /^${client.name}-[0-9a-f]+$/ && length($2) == ${label.length} && $2 != "${label}" && !seen[$2]++ {
  print "Some persistent volumes belong to " $2 ". If that cluster is lost and you have restored its backup to this cluster, export CSI_LOST_CLUSTER=" $2 " and paste this script again." }'
left=$(echo "$volumes" | while read -r ${variables}; do
  [ -n "$former" ] && [ "$cluster" = "$former" ] && { [ "$phase" = Bound ] || [ "$policy" = Retain ]; } || continue
  uuid=\${handle#"\${handle%${"?".repeat(36)}}"} moved=
  case "$pool/$image/$fs/$subvolume/$path" in
${locationBranches(client)
  .map((line) => `    ${line}`)
  .join("\n")}
  esac
  [ "$moved" != "$handle" ] || continue
  if [ -z "$moved" ] || [ "$encrypted" = true ]; then
    echo "$name is encrypted, has a custom name, or is outside the pool and the folder of ${client.name}."; continue
  fi
  case "$copies" in *"$uuid"*) ;; *)
    echo "$name is not in this cluster: csi-vol-$uuid was not found when this script was printed. Restore that volume, run microceph connect again, and paste the new script."; continue ;;
  esac
  pods=$(kubectl -n "$space" get pods ${listing([".status.phase", ".spec.volumes[*].persistentVolumeClaim.claimName"])})
  if echo "$pods" | grep -v '^Succeeded\\|^Failed' | tr ' ,' '\\n\\n' | grep -qxF "$claim" && [ "$phase" = Bound ]; then
    echo "$name is in use. Stop the pods that use the claim $space/$claim, and paste this script again."; continue
  fi
  kubectl -n "$namespace" get configmap "${label}-$name" >/dev/null 2>&1 && continue
  present=$(kubectl get persistentvolume "$name" -o json)
  replacement=$(printf %s "$present" | kubectl patch --local -f - -o json --type merge -p "${replacementPatch(label)}")
  kubectl -n "$namespace" create configmap "${label}-$name" --from-literal="volume=$replacement" --dry-run=client -o json |
    kubectl label --local -f - -o json ${pending} | kubectl create -f - >/dev/null
done)
stored=$(kubectl -n "$namespace" get configmaps -l ${pending} ${listing([".metadata.name"])})
for map in $stored; do
  name=\${map#${label}-}
  replacement=$(kubectl -n "$namespace" get configmap "$map" -o 'jsonpath={.data.volume}')
  handle=$(kubectl get persistentvolume "$name" --ignore-not-found -o 'jsonpath={.spec.csi.volumeHandle}')
  case "$handle" in
    "") printf %s "$replacement" | kubectl create -f - >/dev/null ;;
    *) if ! printf %s "$replacement" | grep -q "\\"volumeHandle\\": *\\"$handle\\""; then
      kubectl patch persistentvolume "$name" --type merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' >/dev/null
      kubectl delete persistentvolume "$name" --wait=false >/dev/null
      kubectl patch persistentvolume "$name" --type merge -p '{"metadata":{"finalizers":[]}}' >/dev/null 2>&1 || true
      printf %s "$replacement" | kubectl create -f - >/dev/null
    fi ;;
  esac
  kubectl -n "$namespace" delete configmap "$map" >/dev/null
  echo "Moved the persistent volume $name to this cluster."
done
[ -z "$left" ] || fail "These persistent volumes were not moved:
$left"`;
}
