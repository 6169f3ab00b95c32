/** Crash reports are read with `ceph crash ls`, so this feature has no route of its own. */
export const routes = {};
