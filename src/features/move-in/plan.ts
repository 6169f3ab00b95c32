import { readdir } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { z } from "zod";
import { answersAt } from "../../ceph/daemons/listens.ts";
import { readyMarker } from "../../ceph/daemons/osd.ts";
import { identifyStore } from "../../ceph/disks/store-identity.ts";
import { hostOf } from "../../ceph/plan/moves.ts";
import { isGuest } from "../../control/origin.ts";
import { readFileIfPresent } from "../../files/atomic-file.ts";
import { exists } from "../../files/exists.ts";
import { fsidOf } from "../../node/member/cluster-facts.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import type { PlannedMove } from "./contract.ts";
import { fencedMarker, type Homes, plainName, refusal, shareStore, storeObstacle } from "./folders.ts";

/** In the order in which they move best. */
const types = ["osd", "mgr", "mds", "mon"] as const;
const versions = z.object({ overall: z.record(z.string(), z.int()) });

/** A daemon that MicroCeph has, or had, on this host. */
export interface Mover extends Homes {
  readonly type: (typeof types)[number];
  readonly id: string;
  readonly name: string;
  readonly owner: PlannedMove["owner"];
  /** Its admin socket while MicroCeph runs it. */
  readonly socket: string;
}

/** Throws MOVE_REFUSED unless `from` holds the state of the Ceph that this cluster has adopted. */
export async function findMovers(cluster: MemberContext, from: string): Promise<Mover[]> {
  const entries = cluster.journal.entries();
  if (!isGuest(entries)) throw refusal("daemons move only between `cluster adopt` and `cluster take-over`");
  const conf = join(from, "current", "conf", "ceph.conf");
  if (/^\s*fsid\s*=\s*(\S+)/m.exec((await readFileIfPresent(conf)) ?? "")?.[1] !== fsidOf(entries)) {
    throw refusal(`${conf} is missing, or not that of Ceph ${fsidOf(entries)}`);
  }
  const found: Mover[] = [];
  for (const type of types) {
    const folder = join(from, "common", "data", type);
    const names = (await exists(folder)) ? await readdir(folder) : [];
    for (const one of new Set(names.map(plainName).sort())) {
      const id = (type === "osd" ? /^ceph-(\d{1,9})$/ : /^ceph-(.+)$/).exec(one)?.[1];
      if (id === undefined) continue;
      const [theirs, ours] = [join(folder, one), cluster.deps.cephNode.deps.paths.dataDir(type, id)];
      const has = (home: string): Promise<boolean> => exists(type === "osd" ? join(home, readyMarker) : home);
      const owner = (await has(theirs)) ? "microceph" : (await has(ours)) ? "mesh" : "interrupted";
      const name = `${type}.${id}`;
      found.push({
        type,
        id,
        name,
        theirs,
        ours,
        owner,
        socket: join(from, "current", "run", `ceph-${name}.asok`),
      });
    }
  }
  return found;
}

/** Whether MicroCeph's process may run: only a socket that is gone, or refuses, says no. */
export function runsThere({ socket: path }: Mover): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", ({ code }: NodeJS.ErrnoException) =>
      resolve(code !== "ENOENT" && code !== "ECONNREFUSED"),
    );
  });
}

/** Where the monitor map has this member's monitor: `10.0.0.1:3300`. */
export function monitorEndpoint({ deps, handle }: MemberContext): string | undefined {
  return deps.cephNode.access?.monitors.find(({ name }) => name === handle)?.addresses[0]?.address;
}

/** What keeps it from moving in; null when nothing does. */
export async function obstacleOf(
  cluster: MemberContext,
  mover: Mover,
  signal: AbortSignal,
): Promise<string | null> {
  const { type, id, owner } = mover;
  if (owner === "mesh") return null;
  // A newer release may convert the store, and there would be no way back.
  const installed = cluster.deps.versions.ceph.split(".")[0];
  const other = (await releasesOf(cluster, mover, signal)).find((release) => release !== installed);
  if (other !== undefined)
    return `MicroCeph runs Ceph ${other}, and this node has ${installed}: make them the same first`;
  if (type === "osd") return osdObstacle(cluster, mover, signal);
  if (id !== cluster.handle)
    return `Ceph knows this member as ${cluster.handle}: replace it with \`microceph enable ${type}\``;
  const stop = `stop it first: snap stop --disable microceph.${type}`;
  if (type === "mon") {
    const endpoint = monitorEndpoint(cluster);
    if (endpoint === undefined || !cluster.mayHaveMonitor) return "it was taken out of the monitor map";
    if (!cluster.deps.cephNode.deps.hasAddress(hostOf(endpoint))) return `${endpoint} is not on this host`;
    if (await answersAt(endpoint)) return stop;
  }
  return (await runsThere(mover)) ? stop : null;
}

async function releasesOf(
  cluster: MemberContext,
  { type, theirs }: Mover,
  signal: AbortSignal,
): Promise<string[]> {
  // While a monitor is stopped, the others may have no quorum to answer.
  if (type === "mon") return (await readFileIfPresent(join(theirs, "min_mon_release")))?.match(/\d+/g) ?? [];
  const { overall } = versions.parse(await commandsOf(cluster).run(["versions"], { signal }));
  return Object.keys(overall).flatMap((text) => /version (\d+)\./.exec(text)?.[1] ?? []);
}

async function osdObstacle(
  cluster: MemberContext,
  mover: Mover,
  signal: AbortSignal,
): Promise<string | null> {
  const { theirs, ours, owner } = mover;
  if (owner === "interrupted" && !(await exists(join(theirs, fencedMarker))))
    return "MicroCeph has not finished making it";
  const unfit = await storeObstacle(mover);
  if (unfit !== null) return unfit;
  if ((await exists(ours)) && !(await shareStore(mover))) return `${ours} holds something else`;
  const ceph = commandsOf(cluster);
  const [dump, tree, { label }] = await Promise.all([
    ceph.osdDump({ signal }),
    ceph.osdTree({ signal }),
    identifyStore(join(theirs, "block")),
  ]);
  const isIt = ({ id }: { readonly id: number }): boolean => String(id) === mover.id;
  if (label === null || label.osdUuid !== dump.osds.find(isIt)?.uuid)
    return "its disk does not hold the OSD that Ceph has under this number";
  const host = tree.osds.find(isIt)?.host;
  return host === cluster.handle
    ? null
    : `CRUSH has it below ${host}, not ${cluster.handle}: its data would move`;
}

export async function planMoves(
  cluster: MemberContext,
  from: string,
  signal: AbortSignal,
): Promise<PlannedMove[]> {
  const movers = await findMovers(cluster, from);
  return Promise.all(
    movers.map(async (one) => ({
      daemon: one.name,
      owner: one.owner,
      obstacle: await obstacleOf(cluster, one, signal),
    })),
  );
}
