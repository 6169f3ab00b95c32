import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { CephClient } from "#ceph/command/ceph-client.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { writeAdminKeyring, writeCephConf } from "#ceph/config/write-conf.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import type { CephAccess } from "#control/decisions.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { NodeWork } from "#node/define-job.ts";
import { runProgram } from "#process/run-program.ts";
import type { AdoptRequest } from "./contract.ts";

const callMs = 30_000;
const keyed = z.object({ key: z.string().max(200) });
const addresses = z.object({ addrvec: z.array(z.object({ addr: z.string().max(64) })).max(8) });
const osdMap = z.object({ osds: z.array(z.object({ up: z.int(), cluster_addrs: addresses })).max(100_000) });

/** What a Ceph that somebody else made says of itself. */
export interface Survey extends Pick<CephAccess, "fsid" | "monitors"> {
  readonly monKey: string;
  /** As the monitors' database has them. */
  readonly publicNetwork: string | undefined;
  readonly clusterNetwork: string | undefined;
  /** Addresses at which its OSDs replicate. */
  readonly replication: readonly string[];
}

/** Only reads, and leaves nothing on this node. Throws ADOPTION_REFUSED. */
export async function survey(
  { monHosts, adminKey }: AdoptRequest,
  { daemon, signal, id }: NodeWork,
): Promise<Survey> {
  const paths = cephPaths(join(daemon.settings.stateDir, "run", `adopt-${id}`));
  const ceph = new CephClient({ paths }, { log: daemon.log, run: runProgram });
  const call = { deadlineMs: callMs, signal };
  const setting = async (who: string, key: string): Promise<string | undefined> =>
    ((await ceph.configGet(who, key, call)) ?? (await ceph.configGet("global", key, call))) || undefined;
  try {
    await mkdir(paths.run, { recursive: true });
    await writeCephConf(paths, `[global]\nmon host = ${monHosts}\nkeyring = ${paths.adminKeyring}\n`);
    await writeAdminKeyring(paths, adminKey);
    const { fsid, monitors } = await ceph.monMap(call);
    const { osds } = osdMap.parse(await ceph.run(["osd", "dump"], call));
    return {
      fsid,
      monitors: monitors.map(({ name, addresses }) => ({ name, addresses: [...addresses] })),
      monKey: keyed.parse(await ceph.run(["auth", "get-key", "mon."], call)).key,
      publicNetwork: await setting("mon", "public_network"),
      clusterNetwork: await setting("osd", "cluster_network"),
      replication: osds
        .flatMap(({ up, cluster_addrs }) => (up ? cluster_addrs.addrvec : []))
        .map(({ addr }) => hostOf(addr)),
    };
  } catch (error) {
    if (signal.aborted) throw error;
    const text = `cannot query the Ceph cluster at ${monHosts} with this key: ${messageOf(error)}`;
    throw new MicrocephError("ADOPTION_REFUSED", text, { cause: error });
  } finally {
    await ceph.stop();
    await rm(paths.state, { recursive: true, force: true });
  }
}
