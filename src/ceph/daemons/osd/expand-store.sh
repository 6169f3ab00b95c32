#!/bin/sh
# Expands an OSD's store to the size of its device, and then executes the OSD:
#   expand-store.sh DIRECTORY LEAST_BYTES TESTED_VERSIONS PROGRAM ARGUMENT...
# It runs before every start, as the OSD's user. The OSD starts even if the expansion fails.
# docs/design/ceph.md, "Enlarged disks", explains why `bluefs-bdev-expand` alone is not safe.
set -u
home=$1 least_bytes=$2 tested_versions=$3
shift 3

# This option makes BlueStore ignore its allocation file, and derive the free space from the objects.
from_objects=--bluestore-debug-inject-allocation-from-file-failure=1

tool() {
  setpriv --pdeathsig KILL ceph-bluestore-tool "$@" --bdev-aio-poll-ms=1
}

device_bytes() {
  [ -b "$home/block" ] || { stat -L -c %s "$home/block"; return; }
  numbers=$(stat -L -c '0x%t:0x%T' "$home/block") &&
    read -r sectors <"/sys/dev/block/$((${numbers%:*})):$((${numbers#*:}))/size" && echo $((sectors * 512))
}

label_value() {
  printf '%s\n' "$label" | sed -n "s/^ *\"$1\": \"\([0-9]*\)\".*/\1/p"
}

# Sets `store` and `unit` to the size of the store and of its allocation unit. The file `bfm_size` is Ceph's own copy of
# that size, which the directory of an adopted OSD lacks.
read_label() {
  label=$(tool show-label --dev "$home/block") || return
  store=$(label_value bfm_size) unit=$(label_value bfm_bytes_per_block)
  [ -n "$store" ] && [ -n "$unit" ] && echo "$store" >"$home/bfm_size"
}

# Prints the tool's errors and the last free extents. The whole dump can have millions of lines.
last_free_extents() {
  { tool free-dump --path "$home" --allocator block --bluestore-allocator=avl "$from_objects" && echo complete; } |
    tail -n 12
}

last_value() {
  printf '%s\n' "$dump" | sed -n "s/^ *\"$1\": \"\(0x[0-9a-f]*\)\".*/\1/p" | tail -n 1
}

# Fails unless the store has nothing beyond its recorded end. Sets `has_allocation_file`.
check_added_space() {
  dump=$(last_free_extents 2>&1)
  case $dump in *complete) ;; *) echo "$dump" && return 1 ;; esac
  offset=$(last_value offset) length=$(last_value length)
  end=$((${offset:-0} + ${length:-0}))
  case $dump in
    *"failure injected"*)
      has_allocation_file=true
      [ $((${offset:-0})) -le "$store" ] && [ $((device - end)) -lt "$unit" ] && return
      ;;
    *)
      has_allocation_file=false
      [ "$end" -le "$store" ] && return
      ;;
  esac
  echo "The store already has data beyond its recorded end, which an expansion would destroy." |
    tee "$home/expansion-refused"
  return 1
}

set_label() {
  tool set-label-key --dev "$home/block" --key "$1" --value "$2"
}

# An interrupted expansion leaves copies of the label that differ, or an allocation file without the added space. The
# new sizes are recorded first, because the repair itself may allocate from the added space.
repair() {
  # The tool has not started if the file is incomplete.
  if read -r has_allocation_file <"$home/expanding"; then
    per_key=$(label_value bfm_blocks_per_key) blocks=$((device / unit))
    [ -n "$per_key" ] && [ "$device" -ge "$store" ] || return
    set_label bfm_blocks $(((blocks + per_key - 1) / per_key * per_key)) &&
      set_label bfm_size $((blocks * unit)) && set_label size "$device" &&
      tool repair --path "$home" "$from_objects" --bluestore-allocation-from-file="$has_allocation_file" \
        --bluestore-bdev-label-multi-upgrade=false && read_label || return
  fi
  rm "$home/expanding" && sync "$home"
}

expand() {
  echo "$has_allocation_file" >"$home/expanding" && sync "$home/expanding" "$home" || return
  # After a power cut, the tool frees the added space twice. Only the bitmap allocator tolerates that.
  if tool bluefs-bdev-expand --path "$home" --bluestore-allocator=bitmap \
    --bluestore-allocation-from-file="$has_allocation_file"; then
    rm "$home/expanding" && sync "$home"
  else
    read_label && repair
  fi
}

is_enlarged() {
  [ $((device - ${store:-0})) -ge "$least_bytes" ] && ! [ -e "$home/expansion-refused" ]
}

is_tested() {
  version=$(ceph-osd --version | sed -n 's/^ceph version \([0-9.]*\).*/\1/p')
  case " $tested_versions " in *" $version "*) ;; *) return 1 ;; esac
}

prepare() {
  device=$(device_bytes) || return
  store=
  if [ -r "$home/bfm_size" ]; then read -r store <"$home/bfm_size"; fi
  case $store in 0* | *[!0-9]*) store= ;; esac
  [ -e "$home/expanding" ] || is_enlarged || return
  read_label && is_tested || return
  if [ -e "$home/expanding" ]; then repair || return; fi
  is_enlarged && check_added_space && [ -z "$stopping" ] && expand
}

# The shell runs a trap only after the current command, so a request to stop does not interrupt the tool.
stopping=
trap 'stopping=1' TERM
prepare
trap - TERM
[ -z "$stopping" ] || exit 0
exec "$@"
