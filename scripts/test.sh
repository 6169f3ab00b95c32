#!/bin/sh
# npm test [-- --project lint|types|unit|sim|lab|long|vm …] [-- vitest arguments]: see scripts/test.ts
# All run with the programs of a tree of Debian (scripts/lab/tree.sh), but what is for a virtual machine.
set -u
here=$(cd "$(dirname "$0")" && pwd)
stop() { # TEXT
  echo "$1; no test was run."
  echo "0 passed, 1 failed, 0 skipped"
  exit 1
}
set -- sh "$here/run.sh" "$here/test.ts" "$@"
case " $* " in
  *"--project vm "* | *"--project=vm "*)
    sh "$here/setup.sh" --quiet --with-vm || stop "The setup failed"
    exec "$@"
    ;;
  *"--project lab "* | *"--project=lab "* | *"--project long "* | *"--project=long "*) with=--with-clients ;;
  *" --project"*) with= ;;
  *) with=--with-clients ;;
esac
# On a new machine both take long: side by side.
sh "$here/lab/tree.sh" $with >/dev/null &
tree=$!
sh "$here/setup.sh" --quiet --without-packages || stop "The setup failed"
case " $* " in
  *"--project lint "* | *"--project=lint "*) lint=yes ;;
  *" --project"*) lint= ;;
  *) lint=yes ;;
esac
# If the linters are missing, their step fails, and the tests still run.
if [ -n "$lint" ]; then sh "$here/lint/tree.sh" >/dev/null || true; fi
wait $tree || stop "There are no programs of Ceph to test with"
if [ -n "$with" ]; then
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
if [ "$(id -u)" != 0 ]; then
  # Without a machine of one's own the lab's tests are skipped and say why.
  said=$(sh "$here/lab/in-tree.sh" true 2>&1) || {
    MICROCEPH_LAB_OBSTACLE=$(echo "$said" | sed -n 's/^Error: //p' | head -n 1)
    export MICROCEPH_LAB_OBSTACLE
    exec "$@"
  }
fi
exec sh "$here/lab/in-tree.sh" $with "$@"
