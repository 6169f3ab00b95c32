import {
  type Client,
  type ClientSetup,
  isV2Only,
  type KeyedClient,
  labelOf,
  plainEndpoints,
  userOf,
} from "./client.ts";
import { moveRestoredVolumes } from "./kubernetes-volumes.ts";

type Driver = "rbd" | "cephfs";

/** The operator's default namespace; `CSI_NAMESPACE` in the user's environment overrides it. */
const preamble = `have kubectl || fail "kubectl is not installed on this machine."
namespace=\${CSI_NAMESPACE:-ceph-csi-operator-system}`;

const secretUses = ["provisioner", "controller-expand", "controller-publish", "node-stage"];

function driversOf({ pool, fs }: Client): Driver[] {
  return [...(pool === null ? [] : ["rbd" as const]), ...(fs === null ? [] : ["cephfs" as const])];
}

/** A driver serves all Ceph clusters, and the user may have configured it, so an existing driver is left unchanged. */
function createDriver(driver: Driver): string {
  return `kubectl -n "$namespace" get drivers.csi.ceph.io ${driver}.csi.ceph.com >/dev/null 2>&1 || kubectl create -f - <<EOF
apiVersion: csi.ceph.io/v1
kind: Driver
metadata: {name: ${driver}.csi.ceph.com, namespace: "$namespace"}
EOF`;
}

function storageClass(client: KeyedClient, driver: Driver): string {
  const label = labelOf(client);
  const parameters =
    driver === "rbd"
      ? { pool: client.pool, imageFeatures: "layering", "csi.storage.k8s.io/fstype": "ext4" }
      : { fsName: client.fs };
  const protocol = driver === "rbd" ? "mapOptions" : "kernelMountOptions";
  const lines = [
    ...Object.entries({ clusterID: label, ...parameters }).map(([key, value]) => `${key}: "${value}"`),
    ...(isV2Only(client) ? [`${protocol}: ms_mode=prefer-crc`] : []),
    ...secretUses.flatMap((use) => [
      `csi.storage.k8s.io/${use}-secret-name: ${label}`,
      `csi.storage.k8s.io/${use}-secret-namespace: "$namespace"`,
    ]),
  ];
  return `---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: ${label}-${driver}}
provisioner: ${driver}.csi.ceph.com
allowVolumeExpansion: true
reclaimPolicy: Delete
parameters:
${lines.map((line) => `  ${line}`).join("\n")}`;
}

/**
 * Objects for the ceph-csi operator. The name of the ClientProfile is the `clusterID` of the storage classes. Older
 * releases of ceph-csi read the key of a CephFS provisioner from `adminID` and `adminKey`.
 */
export const kubernetes: ClientSetup = {
  install(client) {
    const label = labelOf(client);
    const drivers = driversOf(client);
    const metadata = `metadata: {name: ${label}, namespace: "$namespace"}`;
    // A storage class cannot be changed, so the profile holds this option. `rbd map` gets its own from the monitors.
    const mountOptions = client.encryption === "strict" ? ", kernelMountOptions: {ms_mode: secure}" : "";
    return `${preamble}
kubectl get crd clientprofiles.csi.ceph.io >/dev/null && kubectl get namespace "$namespace" >/dev/null ||
  fail "Install the ceph-csi operator first (https://github.com/ceph/ceph-csi-operator). If the operator is not in the namespace $namespace, export CSI_NAMESPACE with its namespace."
${drivers.map(createDriver).join("\n")}
kubectl apply --server-side --field-manager microceph -f - <<EOF
apiVersion: v1
kind: Secret
${metadata}
stringData:
  userID: ${userOf(client)}
  userKey: "${client.key}"
  adminID: ${userOf(client)}
  adminKey: "${client.key}"
---
apiVersion: csi.ceph.io/v1
kind: CephConnection
${metadata}
spec:
  monitors: ${JSON.stringify(plainEndpoints(client))}
---
apiVersion: csi.ceph.io/v1
kind: ClientProfile
${metadata}
spec:
  cephConnectionRef: {name: ${label}}
${client.fs === null ? "" : `  cephFs: {subVolumeGroup: "${client.folder}"${mountOptions}}`}
${drivers.map((driver) => storageClass(client, driver)).join("\n")}
EOF
echo "Use this storageClassName in your claims: ${drivers.map((driver) => `${label}-${driver}`).join(" or ")}"
${moveRestoredVolumes(client)}`;
  },

  undo(client) {
    const label = labelOf(client);
    const classes = driversOf(client).map((driver) => `${label}-${driver}`);
    return `${preamble}
used=$(kubectl get persistentvolumes -o 'jsonpath={.items[?(@.spec.csi.volumeAttributes.clusterID=="${label}")].metadata.name}')
[ -z "$used" ] || fail "These persistent volumes still use the cluster: $used"
kubectl delete --ignore-not-found storageclass ${classes.join(" ")}
kubectl -n "$namespace" delete --ignore-not-found clientprofiles.csi.ceph.io,cephconnections.csi.ceph.io,secrets ${label}
echo "The setup is removed. The drivers are kept, because other Ceph clusters might use them."`;
  },
};
