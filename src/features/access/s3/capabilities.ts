import type { Cephx } from "../../../control/services/daemon-kind.ts";
import { hostUser } from "../../../control/services/key-only-daemon.ts";
import { tagZonePools } from "./zone-pools.ts";

/**
 * Besides reading the maps, radosgw writes to the cluster log, and it creates, tags and tunes a zone's pools when it
 * first needs them (rgw_init_ioctx). The monitors allow that only with write access to the whole `osd` service
 * (OSDMonitor::enforce_pool_op_caps). Registering in the manager's service map needs no capability.
 */
export const gatewayUser: Cephx = {
  ...hostUser({
    mon: "profile simple-rados-client, allow service osd rw, allow command log",
    osd: "allow rwx tag rgw *=*",
  }),
  formerCapabilities: { mon: "allow rw", osd: "allow rwx", mgr: "allow rw" },
  tagPools: tagZonePools,
};
