#!/bin/sh
# gateway.sh DIR: an S3 gateway on port 80 for the Ceph in DIR.
set -eu
D=$1
. "$(dirname "$0")/parts.sh"
ceph -c "$D/ceph.conf" auth get-or-create client.rgw mon 'allow rw' osd 'allow rwx' >>"$D/keyring"
start radosgw -n client.rgw '--rgw-frontends=beast port=80'
until ss -Hltn sport = 80 | grep -q .; do sleep 0.2; done
