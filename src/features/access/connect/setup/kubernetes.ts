import {
  type Client,
  type ClientSetup,
  type KeyedClient,
  kernelMode,
  labelOf,
  needsV2,
  oldKernels,
  plainEndpoints,
  prefersV2,
  userOf,
} from "./client.ts";
import { setClasses, snapshotClassKind } from "./kubernetes-classes.ts";
import { awaitDrivers, createDriver, type DriverType, findDrivers, listing } from "./kubernetes-drivers.ts";
import { moveRestoredVolumes } from "./kubernetes-volumes.ts";

/** `$operator` and `$snapshots` are empty if Kubernetes does not know those kinds. A failed request ends the script. */
const preamble = `have kubectl || fail "kubectl is not installed on this machine."
operator=$(kubectl get crd clientprofiles.csi.ceph.io --ignore-not-found -o name)
snapshots=$(kubectl get crd ${snapshotClassKind} --ignore-not-found -o name)`;

const apply = "kubectl apply --server-side --field-manager microceph -f -";
const secretNamespaceField = ".parameters.csi\\.storage\\.k8s\\.io/provisioner-secret-namespace";

function driverTypesOf({ pool, fs }: Client): DriverType[] {
  return [...(pool === null ? [] : ["rbd" as const]), ...(fs === null ? [] : ["cephfs" as const])];
}

/**
 * Sets `$monitors`, `$mount_options` for the profile, and `$volume_mode` for classes and volumes. Volumes keep their
 * option for good, so it is never `secure`, which only strict mode needs.
 */
function chooseProtocol(client: KeyedClient): string {
  const { encryption } = client;
  const monitors = (usesV2: boolean): string =>
    `monitors='${JSON.stringify(plainEndpoints(client, usesV2))}'`;
  const plain = `${monitors(false)} mount_options= volume_mode=`;
  if (!prefersV2(client)) return plain;
  const mountOptions =
    encryption === "off" ? "" : `', kernelMountOptions: {${kernelMode(client).replace("=", ": ")}}'`;
  const volumeMode = kernelMode({ ...client, encryption: encryption === "off" ? "off" : "prefer" });
  const chosen = `${monitors(true)} mount_options=${mountOptions} volume_mode=${volumeMode}`;
  if (needsV2(client)) return chosen;
  return `${chosen}
kernels=$(kubectl get nodes ${listing([".status.nodeInfo.kernelVersion"])})
if echo "$kernels" | grep -qE '${oldKernels}'; then
  ${plain}
  echo "Warning: The traffic to Ceph is not encrypted, because a node runs Linux before 5.11."
fi`;
}

/** A driver reads only the profiles in its own namespace. The name of the profile is the `clusterID` of the classes. */
function applyProfiles(client: KeyedClient, types: readonly DriverType[]): string {
  const label = labelOf(client);
  const metadata = `metadata: {name: ${label}, namespace: "$space"}`;
  // The profile's mount option also applies to existing volumes, and overrides that of their storage class.
  return `for space in $(printf '%s\\n' ${types.map((type) => `"$${type}_namespace"`).join(" ")} | uniq); do ${apply} <<EOF
apiVersion: csi.ceph.io/v1
kind: CephConnection
${metadata}
spec:
  monitors: $monitors
---
apiVersion: csi.ceph.io/v1
kind: ClientProfile
${metadata}
spec:
  cephConnectionRef: {name: ${label}}
${client.fs === null ? "" : `  cephFs: {subVolumeGroup: "${client.folder}"$mount_options}`}
EOF
done`;
}

/**
 * Stores the key, and sets `$namespace` to the Secret's namespace. The Secret never moves, because volumes refer to it
 * and drivers can read it anywhere. Older releases of ceph-csi read `adminID` and `adminKey` for CephFS.
 */
function applySecret(client: KeyedClient, types: readonly DriverType[]): string {
  const label = labelOf(client);
  return `namespace=$(echo "$classes" | awk '$1 ~ /^${label}-(rbd|cephfs)$/ { space = $3 } END { print space }')
[ -z "$namespace" ] || namespace=$(kubectl get namespace "$namespace" --ignore-not-found -o 'jsonpath={.metadata.name}')
namespace=\${namespace:-$${types[0]}_namespace}
${apply} <<EOF
apiVersion: v1
kind: Secret
metadata: {name: ${label}, namespace: "$namespace"}
stringData:
  userID: ${userOf(client)}
  userKey: "${client.key}"
  adminID: ${userOf(client)}
  adminKey: "${client.key}"
EOF`;
}

/** Objects for the ceph-csi operator, which Rook also uses. */
export const kubernetes: ClientSetup = {
  install(client) {
    const label = labelOf(client);
    const types = driverTypesOf(client);
    return `${preamble}
[ -n "$operator" ] || fail "Install the ceph-csi operator first (https://github.com/ceph/ceph-csi-operator)."
classes=$(kubectl get storageclasses ${listing([".metadata.name", ".provisioner", secretNamespaceField])})
${findDrivers(label, types)}
${chooseProtocol(client)}
${types.map(createDriver).join("\n")}
${applyProfiles(client, types)}
${applySecret(client, types)}
${setClasses(client, types)}
${awaitDrivers(types)}
echo "Use this storageClassName in your claims: ${types.map((type) => `${label}-${type}`).join(" or ")}"
[ -z "$snapshots" ] || echo "Use the same name as the volumeSnapshotClassName of your snapshots."
${moveRestoredVolumes(client)}`;
  },

  // The operator cannot finalize a profile without its connection, so the connection is deleted last.
  undo(client) {
    const label = labelOf(client);
    const classes = driverTypesOf(client).map((type) => `${label}-${type}`);
    return `${preamble}
used=$(kubectl get persistentvolumes -o 'jsonpath={.items[?(@.spec.csi.volumeAttributes.clusterID=="${label}")].metadata.name}')
[ -z "$used" ] || fail "These persistent volumes still use the cluster: $used"
if [ -n "$snapshots" ]; then
  contents=$(kubectl get volumesnapshotcontents.snapshot.storage.k8s.io ${listing([".metadata.name", ".status.snapshotHandle"])})
  used=$(echo "$contents" | awk '$2 ~ /^0001-....-${label}-/ { printf " %s", $1 }')
  [ -z "$used" ] || fail "These volume snapshot contents still use the cluster:$used"
  kubectl delete --ignore-not-found ${snapshotClassKind} ${classes.join(" ")}
fi
spaces=$(kubectl get storageclass ${classes.join(" ")} --ignore-not-found ${listing([secretNamespaceField])})
kinds=secrets
if [ -n "$operator" ]; then
  spaces="$spaces $(kubectl get cephconnections.csi.ceph.io -A --field-selector metadata.name=${label} ${listing([".metadata.namespace"])})"
  kinds="secrets clientprofiles.csi.ceph.io cephconnections.csi.ceph.io"
fi
for space in $(printf '%s\\n' $spaces | sort -u); do
  for kind in $kinds; do kubectl -n "$space" delete --ignore-not-found "$kind" ${label}; done
done
kubectl delete --ignore-not-found storageclass ${classes.join(" ")}
echo "The setup is removed. The drivers are kept, because other Ceph clusters might use them."`;
  },
};
