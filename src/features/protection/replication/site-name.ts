// A mirror daemon identifies itself to the other site by Ceph's site name, which defaults to the fsid. If no peer there
// has that name, Ceph adds a second peer. The first peer then never reports, so the pool's health stays WARNING, and the
// daemon skips every mirror snapshot that was taken before the second peer existed.
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";

/** The key that `rbd mirror pool enable --site-name` sets. Another site's Ceph user may read it, but not change it. */
const siteNameKey = "rbd/mirror/site_name";

/** Sets Ceph's site name, unless the site already has one. */
export async function claimSiteName(ceph: CephCommands, name: string, call: CallOptions): Promise<void> {
  if (!(await ceph.secret(siteNameKey, call))) await ceph.setSecret(siteNameKey, name, call);
}

/** Removes Ceph's site name if it is `name`, so that the next import can choose another name. */
export async function releaseSiteName(ceph: CephCommands, name: string, call: CallOptions): Promise<void> {
  if ((await ceph.secret(siteNameKey, call)) === name) await ceph.removeSecret(siteNameKey, call);
}
