#!/bin/sh
# What action.yml runs, as root. Builds and installs the Debian package, and creates a cluster of this machine alone with
# three OSDs, an S3 gateway with TLS, a user and a bucket. Writes microceph.source into the working directory, and its
# path to $GITHUB_OUTPUT if that is set.
#   MICROCEPH_CHANNEL, MICROCEPH_ACCESS_KEY, MICROCEPH_SECRET_KEY, MICROCEPH_BUCKET, MICROCEPH_OSD_SIZE: see action.yml
#   MICROCEPH_STATE_DIR: the state directory (/var/lib/microceph)
#   MICROCEPH_PACKAGE_DIR: see action-package.sh
# Exit 0 ready, 1 a step failed, 2 usage, 3 something is needed first.
set -eu
root=$(cd "$(dirname "$0")/.." && pwd)
: "${MICROCEPH_ACCESS_KEY:=access_key}" "${MICROCEPH_SECRET_KEY:=secret_key}"
: "${MICROCEPH_BUCKET:=testbucket}" "${MICROCEPH_OSD_SIZE:=5G}"
. "$root/packaging/s3/steps.sh"

check_settings
matches "$buckets" '[^[:space:]]+' || fail USAGE 2 "\"$MICROCEPH_BUCKET\" is not a valid bucket name. The action creates one bucket."
[ "$(id -u)" = 0 ] || fail MISSING_ROOT 3 "This script must run as root."

# The installation would replace the programs of a cluster that this machine belongs to.
for directory in "$state" /var/lib/microceph; do
  [ ! -e "$directory/conf/ceph.conf" ] ||
    fail ALREADY_INITIALIZED 3 "This machine already belongs to the cluster in $directory. Run the action once, on a fresh machine."
done

# The package's service is not used, because a container has no systemd and the state directory can be another one.
policy=/usr/sbin/policy-rc.d
install_packages() {
  (
    if [ ! -e $policy ]; then
      trap 'rm -f $policy' EXIT
      trap 'exit 1' HUP INT TERM
      printf '#!/bin/sh\nexit 101\n' >$policy
      chmod 755 $policy
    fi
    export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
    apt-get install -y -qq --no-install-recommends --allow-downgrades -o DPkg::Lock::Timeout=600 "$@" >/dev/null
  ) || fail PROGRAM_FAILED 1 "apt-get could not install $*. Its messages above give the reason."
}
# Runners have many package sources, and the failure of one of them need not matter.
apt-get update -qq || true
package=$(sh "$root/scripts/action-package.sh") ||
  fail PROGRAM_FAILED 1 "The package could not be built. The messages above give the reason."
say "installing ${package##*/}"
install_packages "$package" curl openssl
systemctl --quiet disable --now microcephd 2>/dev/null || true

version=$(ceph --version)
say "$version"
channel=${MICROCEPH_CHANNEL:-}
case ${channel%%/*} in
  '' | latest | stable | candidate | beta | edge) ;;
  *)
    case $version in
      *" ${channel%%/*} "*) ;;
      *) echo "::warning::The channel $channel is not available. This version of the action always runs $version." ;;
    esac
    ;;
esac

PATH=/usr/sbin:/usr/bin:$PATH
mkdir -p "$state"
say "starting microcephd"
start_daemon >>"$state/microcephd.log" 2>&1
wait_for_daemon || fail DAEMON_NOT_RUNNING 1 "microcephd did not start: $(tail -5 "$state/microcephd.log")"
ensure_cluster
ensure_osds 3
microceph waitready --storage --timeout 300

# The only member is this one; the certificate is for all its addresses, and the gateway says at which it is.
names=$(microceph mesh status --format json |
  json 'input.members[0].addresses.map((one) => `IP:${one}`).join()')
bundle=$state/s3-ca.pem
openssl req -x509 -newkey rsa:2048 -nodes -days 365 -subj "/CN=microceph" -addext "subjectAltName=$names" \
  -keyout "$state/s3-key.pem" -out "$bundle" 2>/dev/null
chmod 600 "$state/s3-key.pem"
say "an S3 gateway with TLS"
url=$(microceph enable rgw --ssl-certificate "$bundle" --ssl-private-key "$state/s3-key.pem" --format json |
  json 'new URL(input.nodes[0].url).origin')
export CURL_CA_BUNDLE="$bundle"
ensure_user "$url" action
ensure_buckets "$url"

# Workflows also append this file to GITHUB_ENV, which keeps quotes, so they are added only where a shell needs them.
case $secret in *'&'* | '~'*) secret="'$secret'" ;; esac
umask 077
cat >microceph.source <<EOF
S3_SERVER_URL=$url
S3_ACCESS_KEY=$access
S3_SECRET_KEY=$secret
S3_BUCKET=$buckets
S3_REGION=default
S3_CA_BUNDLE_PATH=$bundle
EOF
# A runner's later steps are another user's.
if [ -n "${SUDO_UID:-}" ]; then chown "$SUDO_UID" microceph.source; fi
if [ -n "${GITHUB_OUTPUT:-}" ]; then echo "s3config=$PWD/microceph.source" >>"$GITHUB_OUTPUT"; fi
say "ready: $PWD/microceph.source"
