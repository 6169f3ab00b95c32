import { z } from "zod";
import type { CallOptions, CephCommands } from "./commands.ts";
import { query } from "./schemas.ts";

/** An endpoint at which Ceph's maps tell clients and other daemons to reach a daemon. */
export interface PublishedAddress {
  readonly type: "mon" | "osd" | "mgr" | "mds";
  /** The number of an OSD, or the name of another daemon. */
  readonly id: string;
  /** For example `192.0.2.1:6800`. */
  readonly address: string;
}

/** The first endpoint of one of Ceph's address vectors; empty if the daemon has none. */
export const firstAddress = z
  .object({ addrvec: z.array(z.object({ addr: z.string().max(64) })).max(8) })
  .transform(({ addrvec }) => addrvec[0]?.addr ?? "");

const name = z.string().max(256);
const osd = z.object({ osd: z.int(), up: z.int(), public_addrs: firstAddress, cluster_addrs: firstAddress });
export type OsdAddresses = z.infer<typeof osd>;
const osdDump = z.object({ osds: z.array(osd) });
const mds = z.object({ name, addrs: firstAddress });
const fsDump = z.object({
  standbys: z.array(mds),
  filesystems: z.array(z.object({ mdsmap: z.object({ info: z.record(z.string(), mds) }) })),
});
const mgrDump = z.object({ active_name: name, active_addrs: firstAddress });

type Ceph = Pick<CephCommands, "run">;

export async function readOsdAddresses(ceph: Ceph, call: CallOptions): Promise<OsdAddresses[]> {
  return (await query(ceph, ["osd", "dump"], osdDump, call)).osds;
}

/** The addresses of the active manager and of all metadata servers. A standby manager does not listen. */
export async function readServerAddresses(ceph: Ceph, call: CallOptions): Promise<PublishedAddress[]> {
  const manager = await query(ceph, ["mgr", "dump"], mgrDump, call);
  const { standbys, filesystems } = await query(ceph, ["fs", "dump"], fsDump, call);
  const servers = [...filesystems.flatMap(({ mdsmap }) => Object.values(mdsmap.info)), ...standbys];
  const all: PublishedAddress[] = [
    { type: "mgr", id: manager.active_name, address: manager.active_addrs },
    ...servers.map((one): PublishedAddress => ({ type: "mds", id: one.name, address: one.addrs })),
  ];
  return all.filter(({ address }) => address !== "");
}
