# shellcheck shell=sh disable=SC2154
# Functions for the scripts that build Debian trees (tree.sh and those in ../vm). The caller sets $log to its log file,
# and $here to its own directory.
trees=${MICROCEPH_LAB_TREES:-/var/cache/microceph-lab}
PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
export PATH

say() { echo "setup: $*" >&2; }
fail() { # CODE EXIT TEXT
  echo "Error: $3 [$1]" >&2
  exit "$2"
}

recipe() { printf '%s' "$*" | cksum | cut -d ' ' -f 1; }

# Starts the script again with the machine's own programs and settings, if in-tree.sh has covered them. Needs root.
leave_tree() { # ARGUMENT…
  [ -n "${MICROCEPH_LAB_IN_TREE:-}" ] || return 0
  unset MICROCEPH_LAB_IN_TREE
  exec unshare --mount sh -c 'umount --lazy /etc /usr && exec sh "$@"' sh "$0" "$@"
}

# mmdebstrap, unpacked beside the trees with what it needs of Perl, where the machine lacks them, and Debian's keys.
tools=$trees/tools
bring_tools() {
  mmdebstrap=$(command -v mmdebstrap || echo "$tools/usr/bin/mmdebstrap")
  keyring=$tools/keyring.gpg
  sh "$here/../debian/keyring.sh" "$keyring"
  wanted=
  [ -x "$mmdebstrap" ] || wanted=mmdebstrap
  perl=$(perl -e 'printf "%vd", $^V' | cut -d . -f 1,2)
  if ! perl -MDigest::SHA -MMath::BigInt -MTerm::ANSIColor -e 1 2>/dev/null; then
    PERL5LIB=$(echo "$tools/usr/share/perl/$perl" "$tools"/usr/lib/*/perl/"$perl" | tr ' ' :)
    export PERL5LIB
    perl -MDigest::SHA -MMath::BigInt -MTerm::ANSIColor -e 1 2>/dev/null || wanted="$wanted perl-modules-$perl libperl$perl"
  fi
  [ -n "$wanted" ] || return 0
  mkdir -p "$tools/new"
  # shellcheck disable=SC2086
  (
    cd "$tools/new"
    apt-get -q -o APT::Sandbox::User=root download $wanted >"$log" 2>&1 ||
      { apt-get -q update >"$log" 2>&1 && apt-get -q -o APT::Sandbox::User=root download $wanted >"$log" 2>&1; }
  ) || stop_with_log "cannot download $wanted"
  for package in "$tools"/new/*.deb; do dpkg-deb -x "$package" "$tools"; done
  rm -rf "$tools/new"
  case "$wanted" in *libperl*) bring_tools ;; esac
}

stop_with_log() {
  tail -n 8 "$log" >&2
  fail PROGRAM_FAILED 1 "$1; the whole output is in $log"
}

mirror_of() { sh "$here/../debian/mirror.sh" "$1"; }

# Builds a tree of Debian 13 with mmdebstrap, unless the tree exists. $emulate is the command that runs mmdebstrap for
# another architecture.
emulate=
bootstrap() { # DIRECTORY OPTION…
  target=$1
  shift
  (
    flock 6
    [ ! -d "$target" ] || exit 0
    exec 8>"$trees/.lock-tools"
    flock 8
    bring_tools
    exec 8>&-
    say "building $target from Debian 13; nothing is installed on this machine"
    rm -rf --one-file-system "$target.new"
    # shellcheck disable=SC2086
    $emulate "$mmdebstrap" --mode=root --keyring="$keyring" --aptopt='Acquire::Check-Valid-Until "false"' \
      --dpkgopt=force-unsafe-io "$@" trixie "$target.new" "$(mirror_of trixie)" >>"$log" 2>&1 || stop_with_log "cannot build $target"
    mv "$target.new" "$target"
  ) 6>"$trees/.lock-${target##*/}"
}
