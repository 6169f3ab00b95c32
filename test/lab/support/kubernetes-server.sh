#!/bin/sh
# Runs a Kubernetes control plane without nodes, as PID 1 in a network of its own: kubernetes-server.sh DIRECTORY
# It writes DIRECTORY/kubeconfig, prints "ready", and ends when its standard input closes.
set -eu
cd "$1"
ip link set lo up
openssl req -x509 -newkey rsa:2048 -nodes -subj /O=system:masters/CN=admin -addext subjectAltName=IP:127.0.0.1 \
  -keyout key -out certificate 2>log
cat >kubeconfig <<EOF
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: certificate}}]
users: [{name: test, user: {client-certificate: certificate, client-key: key}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
EOF
etcd --unsafe-no-fsync --log-level error --listen-peer-urls http://127.0.0.1:2380 \
  --initial-advertise-peer-urls http://127.0.0.1:2380 --initial-cluster default=http://127.0.0.1:2380 \
  --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 >>log 2>&1 &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \
  --endpoint-reconciler-type none --service-cluster-ip-range 192.0.2.0/24 --disable-admission-plugins ServiceAccount \
  --tls-cert-file certificate --tls-private-key-file key --client-ca-file certificate \
  --service-account-issuer test --service-account-key-file key --service-account-signing-key-file key >>log 2>&1 &
deadline=$(($(date +%s) + 180))
until kubectl get --raw /readyz >/dev/null 2>&1; do
  if ! kill -0 $! || [ "$(date +%s)" -gt "$deadline" ]; then
    tail -n 20 log
    exit 1
  fi
  sleep 1
done
kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --pvclaimbinder-sync-period 2s \
  --controllers persistentvolume-binder,pv-protection,pvc-protection --flex-volume-plugin-dir plugins >>log 2>&1 &
echo ready
cat >/dev/null
