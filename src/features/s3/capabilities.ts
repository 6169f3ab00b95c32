import { z } from "zod";
import { adminConnection } from "../../ceph/command/rbd.ts";
import type { Cephx } from "../../control/services/daemon-kind.ts";
import { hostUser } from "../../control/services/key-only-daemon.ts";
import { messageOf } from "../../errors/microceph-error.ts";

const zoneList = z.object({ zones: z.array(z.string()) });

/** The pools that the output of `radosgw-admin zone get` names, each as `POOL` or `POOL:NAMESPACE`. */
export function poolsOfZone(zone: unknown): string[] {
  if (typeof zone !== "object" || zone === null) return [];
  return Object.entries(zone).flatMap(([field, value]) => {
    const namesPool = typeof value === "string" && (field.endsWith("_pool") || field === "domain_root");
    return namesPool ? [value.split(":")[0] ?? ""] : poolsOfZone(value);
  });
}

/** An operator may have given a zone a pool without tagging it, which the former capabilities allowed. */
const poolObstacle: Cephx["poolObstacle"] = async ({ paths, run }, ceph, call) => {
  const untagged = (await ceph.pools(call)).filter(({ applications }) => !applications.includes("rgw"));
  const ask = async (...args: string[]): Promise<unknown> => {
    const options = { deadlineMs: 60_000, ...(call.signal && { signal: call.signal }) };
    const { stdout } = await run("radosgw-admin", [...args, ...adminConnection(paths)], options);
    return JSON.parse(stdout);
  };
  const used: string[] = [];
  try {
    for (const zone of zoneList.parse(await ask("zone", "list")).zones) {
      used.push(...poolsOfZone(await ask("zone", "get", `--rgw-zone=${zone}`)));
    }
  } catch (error) {
    call.signal?.throwIfAborted();
    return `The zones could not be read: ${messageOf(error)}`;
  }
  const pool = untagged.find(({ name }) => used.includes(name))?.name;
  return pool === undefined ? null : `The pool ${pool} holds S3 data, but lacks the application tag rgw.`;
};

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
  poolObstacle,
};
