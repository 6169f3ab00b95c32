#!/bin/sh
# npm test [-- --rest | --project lint|types|unit|sim|lab|long|vm …] [-- vitest arguments]: see scripts/test.ts
# All run with the programs of a tree of Debian (scripts/lab/tree.sh), but what is for a virtual machine.
set -u
here=$(cd "$(dirname "$0")" && pwd)
stop() { # TEXT
  echo "$1; no test was run."
  echo "0 passed, 1 failed, 0 skipped"
  exit 1
}
sh "$here/require-node.sh" || exit
arguments=$*
set -- node "$here/test.ts" "$@"
case " $* " in
  *"--project vm "* | *"--project=vm "*)
    sh "$here/setup.sh" --quiet --with-vm || stop "The setup failed"
    PATH=$(sh "$here/lab/copy-node.sh"):$PATH
    exec "$@"
    ;;
  *"--project lab "* | *"--project=lab "* | *"--project long "* | *"--project=long "*) with=--with-clients ;;
  *" --project"*) with= ;;
  *) with=--with-clients ;;
esac
# The lab's tree has no git, so the tests of imports get a copy, and the commit is read here.
if command -v git >/dev/null; then install -C -D "$(git --exec-path)/git" "$here/../node_modules/.cache/git/git"; fi
MICROCEPH_TEST_COMMIT=$(git -C "$here" rev-parse HEAD 2>/dev/null | cut -c 1-7)
[ -z "$(git --no-optional-locks -C "$here" status --porcelain 2>/dev/null)" ] || MICROCEPH_TEST_COMMIT=$MICROCEPH_TEST_COMMIT+
export MICROCEPH_TEST_COMMIT

# Why this machine can have no lab. Most containers forbid namespaces, even to root.
obstacle=
if [ "$(id -u)" != 0 ]; then
  said=$(sh "$here/lab/in-tree.sh" $with true 2>&1) ||
    obstacle=$(echo "${said:-the lab cannot start}" | tail -n 1 | sed 's/^Error: //')
elif ! said=$(unshare --mount --net --pid --fork --mount-proc true 2>&1); then
  obstacle="this machine forbids the namespaces that the lab needs: $said"
fi
# The resolver needs the npm packages. The tree and the product are then built side by side.
sh "$here/setup.sh" --quiet --without-packages --without-build || stop "The setup failed"
{ [ -n "$obstacle" ] || sh "$here/lab/tree.sh" $with >/dev/null; } &
tree=$!
sh "$here/setup.sh" --quiet --without-packages || stop "The setup failed"
case " $* " in
  *"--project lint "* | *"--project=lint "*) lint=yes ;;
  *" --project"* | *" --rest "*) lint= ;;
  *) lint=yes ;;
esac
# Without the linters, their step is skipped, or fails with CI=true.
if [ -n "$lint" ] && ! sh "$here/lint/tree.sh" >/dev/null && [ "${CI:-}" != true ]; then
  export MICROCEPH_LINT_OBSTACLE="the linters could not be unpacked; as root, run: sh scripts/lint/tree.sh"
fi
if [ -n "$obstacle" ]; then
  if programs=$(sh "$here/test/tree-programs.sh"); then PATH=$programs:$PATH; fi
  echo "The tests on real Ceph are skipped, because $obstacle"
  export MICROCEPH_LAB_OBSTACLE="$obstacle"
  exec "$@"
fi
wait $tree || stop "There are no programs of Ceph to test with"
if [ -n "$with" ] && [ -n "$arguments" ]; then
  # If these builds are missing, the upgrade tests fail, and the other tests still run.
  case " $* " in
    *"--project long "* | *"--project=long "*) sh "$here/lab/released.sh" || true ;;
    *) sh "$here/lab/released.sh" --latest || true ;;
  esac
fi
# The Incus test installs the package. It is built here, because the lab's tree has neither git nor apt.
case "$*" in
  *incus* | *"--project long" | *"--project=long") [ -n "${MICROCEPH_TRIAL_DEB:-}" ] || sh "$here/package/build-for-tests.sh" || true ;;
esac
exec sh "$here/lab/in-tree.sh" $with "$@"
