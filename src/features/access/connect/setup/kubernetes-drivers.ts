// The ceph-csi operator runs each Driver object as the Deployment NAME-ctrlplugin and the DaemonSet NAME-nodeplugin in
// the Driver's namespace. A Driver has no status, and the operator ignores a Driver whose name is taken elsewhere.

export type DriverType = "rbd" | "cephfs";

/** The options with which `kubectl get` prints one line of these fields for each object. */
export const listing = (paths: readonly string[]): string =>
  `--no-headers -o 'custom-columns=${paths.map((path, index) => `C${index}:${path}`).join(",")}'`;

const identity = [".metadata.namespace", ".metadata.name"];

/**
 * Commands that set `$TYPE_driver` and `$TYPE_namespace` for each type, and change nothing. They read `$classes`.
 *
 * Any running driver can serve. The order of preference is: the client's volumes use the driver, the operator has
 * deployed it, it is in `CSI_NAMESPACE`, it is ready, the client's storage class names it. A missing driver belongs
 * beside its service account. That account is read from the cluster role bindings, because any tenant could create
 * an account of that name, and would then receive the key.
 */
export function findDrivers(label: string, types: readonly DriverType[]): string {
  return `drivers=$(kubectl get drivers.csi.ceph.io -A ${listing(identity)})
plugins=$(kubectl get deployments -A ${listing([...identity, ".status.readyReplicas"])})
used=$(kubectl get persistentvolumes ${listing([".spec.csi.volumeAttributes.clusterID", ".spec.csi.driver"])})
rank() { if echo "$1" | grep -qE "^$2( |\\$)"; then printf 0; else printf 1; fi; }
find_driver() {
  found=$(echo "$drivers" | grep -E "[ .]$1.csi.ceph.com *\\$" | while read -r space name; do
    rank "$used" "${label} +$name"
    rank "$plugins" "$space +$name-ctrlplugin"
    rank "\${CSI_NAMESPACE:-}" "$space"
    rank "$plugins" "$space +$name-ctrlplugin +[1-9][0-9]*"
    rank "$classes" "${label}-$1 +$name"
    echo " $space $name"
  done)
  if [ -z "$found" ]; then
    accounts=$(kubectl get clusterrolebindings -o 'jsonpath={range .items[*].subjects[*]}{.namespace} {.name}{"\\n"}{end}')
    found=$(echo "$accounts" | grep "^[^ ].*$1-ctrlplugin-sa\\$" | while read -r space name; do
      rank "\${CSI_NAMESPACE:-}" "$space"
      echo " $space $1.csi.ceph.com"
    done)
  fi
  [ -n "$found" ] || fail "Kubernetes has no $1 driver of ceph-csi, and no service account for such a driver. Install the operator's Helm chart ceph-csi-drivers with that driver enabled, and paste this script again."
  set -- $(echo "$found" | sort | sed -n 1p)
  space=$2 name=$3
  for other in $(echo "$drivers" | awk -v space="$space" -v name="$name" '$2 == name && $1 != space { print $1 }'); do
    echo "Warning: The driver $name exists in the namespaces $space and $other, but only one driver of that name can run. Delete the driver that you did not install: kubectl -n NAMESPACE delete drivers.csi.ceph.io $name"
  done
}
${types.map((type) => `find_driver ${type}; ${type}_namespace=$space ${type}_driver=$name`).join("\n")}`;
}

/** A driver serves all Ceph clusters, and the user may have configured it, so an existing driver is left unchanged. */
export function createDriver(type: DriverType): string {
  return `echo "$drivers" | grep -qF " $${type}_driver" || kubectl create -f - <<EOF
apiVersion: csi.ceph.io/v1
kind: Driver
metadata: {name: "$${type}_driver", namespace: "$${type}_namespace"}
EOF`;
}

/**
 * Commands that wait for one ready pod of each plugin. A complete rollout would be too strict, because it never ends
 * while a node is down. They read `$snapshots`.
 */
export function awaitDrivers(types: readonly DriverType[]): string {
  const fields = [".status.readyReplicas", ".status.numberReady", ".spec.template.spec.containers[*].name"];
  return `await_driver() {
  echo "Waiting for the driver $2 in the namespace $1."
  deadline=$(($(date +%s) + 300))
  while :; do
    plugins=$(kubectl -n "$1" get "deployment/$2-ctrlplugin" "daemonset/$2-nodeplugin" --ignore-not-found ${listing(fields)})
    [ "$(echo "$plugins" | grep -cE '(^| )[1-9]')" != 2 ] || break
    [ "$(date +%s)" -lt "$deadline" ] || fail "The driver $2 is not ready after 5 minutes, so Kubernetes cannot use the storage yet. Find the cause with 'kubectl -n $1 get pods,events' or in the operator's log, and paste this script again."
    sleep 2
  done
  [ -z "$snapshots" ] || echo "$plugins" | grep -q csi-snapshotter ||
    echo "Warning: Snapshots are turned off in the driver $2. To take snapshots, set its snapshotPolicy to volumeSnapshot."
}
${types.map((type) => `await_driver "$${type}_namespace" "$${type}_driver"`).join("\n")}`;
}
