# shellcheck shell=sh
# The steps that turn one node into an S3 server. The container image and the GitHub Action both source this file.
# Each step can be repeated, also after it was killed.
state=${MICROCEPH_STATE_DIR:-/var/lib/microceph}
access=${MICROCEPH_ACCESS_KEY:-}
secret=${MICROCEPH_SECRET_KEY:-}
size=$(printf '%s' "${MICROCEPH_OSD_SIZE:-10G}" | sed -E 's/^([0-9]+) ?([mgt])i?b?$/\1\U\2/I')
# Earlier versions of MicroCeph's action took the bucket as a URL.
buckets=$(printf '%s' "${MICROCEPH_BUCKET:-}" | sed 's|s3://||g; s/,/ /g')
export MICROCEPH_STATE_DIR="$state" CEPH_CONF="$state/conf/ceph.conf"

say() { echo "microceph: $*"; }
fail() { # CODE EXIT TEXT
  echo "Error: $3 [$1]" >&2
  exit "$2"
}
matches() { printf '%s' "$1" | LC_ALL=C grep -zqxE "$2"; }

# Prints a JavaScript expression, in which `input` is the JSON from standard input.
# shellcheck disable=SC2211 # The directory is named after the architecture.
json() { /usr/lib/microceph-mesh/node_modules/node-linux-*/bin/node -p "const input = JSON.parse(fs.readFileSync(0)); $1"; }
api() { curl -fsS --noproxy '*' --max-time 60 --unix-socket "$state/control.socket" "http://localhost/1.0/$1"; }

# Prints the HTTP status of a signed request, which is 000 if there was no answer.
s3_status() { # URL [CURL_OPTION…]
  echo "user = \"$access:$secret\"" | curl --config - --silent --noproxy '*' --max-time 60 --output /dev/null \
    --write-out '%{http_code}' --aws-sigv4 aws:amz:default:s3 --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@" || true
}

check_settings() {
  if [ -z "$access" ] || [ -z "$secret" ] || ! matches "$buckets" '.*[^[:space:]].*'; then
    fail USAGE 2 "The S3 keys and the bucket have no defaults. Set MICROCEPH_ACCESS_KEY, MICROCEPH_SECRET_KEY and MICROCEPH_BUCKET."
  fi
  label='[a-z0-9]([a-z0-9-]*[a-z0-9])?'
  set -f
  for bucket in $buckets; do
    if ! matches "$bucket" '.{3,63}' || ! matches "$bucket" "$label(\\.$label)*" || matches "$bucket" '([0-9]+\.){3}[0-9]+'; then
      fail USAGE 2 "\"$bucket\" is not a valid bucket name. Use 3 to 63 lower-case letters, digits, dots and hyphens, as in a host name."
    fi
  done
  set +f
  matches "$size" '[1-9][0-9]{0,4}[MGT]' || fail USAGE 2 "\"$size\" is not a valid OSD size. Use a number followed by M, G or T, such as 5G."
  matches "$access" '[A-Za-z0-9/+_=.-]{3,128}' ||
    fail USAGE 2 "The access key must have 3 to 128 characters, which are letters, digits or any of / + _ = . -"
  matches "$secret" '[A-Za-z0-9/+_=.!@#%^&*?~-]{3,128}' ||
    fail USAGE 2 "The secret key must have 3 to 128 characters, which are letters, digits or any of / + _ = . ! @ # % ^ & * ? ~ -"
}

# Starts microcephd in the background, and sets `daemon` to its PID. Nodes that share a network must not join each other.
start_daemon() { # [OPTION…]
  setsid microcephd --window-shut --admission closed "$@" </dev/null &
  daemon=$!
}

# Fails if microcephd has exited, or does not answer within five minutes.
wait_for_daemon() {
  deadline=$(($(date +%s) + 300))
  until [ -S "$state/control.socket" ] && api jobs >/dev/null 2>&1; do
    kill -0 "$daemon" 2>/dev/null && [ "$(date +%s)" -lt $deadline ] || return 1
    sleep 0.05
  done
}

# microcephd resumes a job that an earlier start left unfinished. A second request would, for example, add a second disk.
wait_for_jobs() { # KIND
  while :; do
    jobs=$(api jobs)
    case $jobs in *'"running"'*) ;; *) return ;; esac
    is_running=$(printf '%s' "$jobs" | json "String(input.metadata.some((job) => job.kind === '$1' && job.state === 'running'))")
    [ "$is_running" = true ] || return 0
    sleep 0.5
  done
}

ensure_cluster() { # [BOOTSTRAP_OPTION…]
  wait_for_jobs cluster.bootstrap
  if [ -e "$CEPH_CONF" ]; then
    microceph waitready --timeout 300 >/dev/null
  else
    say "creating a single-node cluster"
    microceph cluster bootstrap "$@" >/dev/null
  fi
}

ensure_osds() { # COUNT
  wait_for_jobs disk.add
  for osd in "$state"/data/osd/ceph-*; do
    if [ -e "$osd" ]; then return; fi
  done
  say "creating the storage"
  # The cluster would choose the same size, but only after it has waited for further disks.
  if [ "$1" = 1 ]; then microceph pool set-rf --size 1 "" --yes-i-really-mean-it >/dev/null; fi
  microceph disk add "loop,$size,$1" >/dev/null
}

# Creates the user, or replaces its keys if the gateway does not accept the configured ones.
ensure_user() { # URL NAME
  deadline=$(($(date +%s) + 300))
  while :; do
    case $(s3_status "$1/") in 200) return ;; 403) break ;; esac
    [ "$(date +%s)" -lt $deadline ] || fail DEADLINE_EXCEEDED 1 "The S3 gateway does not answer. Ceph's logs are in $state/logs."
    sleep 0.2
  done
  if refusal=$(radosgw-admin user create --uid="$2" --display-name="$2" --access-key="$access" --secret="$secret" 2>&1); then return; fi
  user=$(radosgw-admin user info --uid="$2") || fail PROGRAM_FAILED 1 "The S3 user $2 could not be created: $refusal"
  say "replacing the keys of the S3 user $2"
  # The old keys are removed first, so that an interrupted replacement is repeated at the next start.
  keys=$(printf '%s' "$user" | json 'input.keys.map((key) => key.access_key).join(" ")')
  for key in $keys; do radosgw-admin key rm --uid="$2" --key-type=s3 --access-key="$key" >/dev/null; done
  radosgw-admin key create --uid="$2" --key-type=s3 --access-key="$access" --secret="$secret" >/dev/null
}

ensure_buckets() { # URL
  for bucket in $buckets; do
    # A second PUT could reset the bucket's access rules.
    status=$(s3_status "$1/$bucket?max-keys=1" --retry 3)
    if [ "$status" = 404 ]; then status=$(s3_status "$1/$bucket" --retry 3 --request PUT --header 'Content-Length: 0'); fi
    if [ "$status" = 403 ] && [ "$(s3_status "$1/")" = 200 ]; then
      # The user needs a running gateway to correct a policy.
      say "warning: the keys cannot list the bucket $bucket. It belongs to another user, or its policy denies access."
    elif [ "$status" != 200 ]; then
      fail SERVICE_REFUSED 1 "The bucket $bucket could not be listed or created (HTTP status $status). Ceph's logs are in $state/logs."
    fi
  done
}
