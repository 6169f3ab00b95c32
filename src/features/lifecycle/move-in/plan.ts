import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { isUnanswered } from "#ceph/command/arguments.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { answersAt } from "#ceph/daemons/listens.ts";
import { readyMarker } from "#ceph/daemons/osd/osd.ts";
import { identifyStore } from "#ceph/disks/store-identity.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { readFileIfPresent } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, ReadsJournal, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf, daemonDepsOf, pathsOf } from "#node/runtime-of.ts";
import type { PlannedMove } from "./contract.ts";
import { fencedMarker, type Homes, plainName, refusal, shareStore, storeObstacle } from "./folders.ts";
import { runsThere } from "./their-process.ts";
import { requireTrustedPath, requireTrustedTree } from "./trusted-directory.ts";

/** In the order in which they move best. */
const types = ["osd", "mgr", "mds", "mon"] as const;
/** Milliseconds that the plan waits for each answer: it is needed, too, while the only monitor is stopped. */
const planMs = 8_000;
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

/** Throws MOVE_REFUSED. */
export function requireGuest({ journal }: ReadsJournal): void {
  if (!isGuest(journal.entries()))
    throw refusal("daemons can be moved only after `cluster adopt` and before `cluster take-over`");
}

/** Throws MOVE_REFUSED unless `from` holds the state of the Ceph that this cluster has adopted. */
export async function findMovers(
  cluster: ReadsJournal & Pick<MemberContext, "deps">,
  from: string,
): Promise<Mover[]> {
  const entries = cluster.journal.entries();
  requireGuest(cluster);
  const conf = join(from, "current", "conf", "ceph.conf");
  await requireTrustedPath(conf);
  await requireTrustedPath(join(from, "current", "run"));
  await requireTrustedTree(join(from, "common", "data"));
  if (/^\s*fsid\s*=\s*(\S+)/m.exec((await readFileIfPresent(conf)) ?? "")?.[1] !== fsidOf(entries)) {
    throw refusal(`${conf} is missing, or does not belong to Ceph cluster ${fsidOf(entries)}`);
  }
  const found: Mover[] = [];
  for (const type of types) {
    const folder = join(from, "common", "data", type);
    const names = (await exists(folder)) ? await readdir(folder) : [];
    for (const one of new Set(names.map(plainName).sort())) {
      const id = (type === "osd" ? /^ceph-(\d{1,9})$/ : /^ceph-(.+)$/).exec(one)?.[1];
      if (id === undefined) continue;
      const [theirs, ours] = [join(folder, one), pathsOf(cluster).dataDir(type, id)];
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

/** Where the monitor map has this member's monitor: `10.0.0.1:3300`. */
export function monitorEndpoint({
  deps,
  handle,
}: Pick<MemberContext, "deps" | "handle">): string | undefined {
  return deps.cephNode.access?.monitors.find(({ name }) => name === handle)?.addresses[0]?.address;
}

/** What keeps it from moving in; null when nothing does. */
export async function obstacleOf(
  cluster: Pick<MemberContext, "deps" | "handle" | "mayHaveMonitor">,
  mover: Mover,
  call: CallOptions,
): Promise<string | null> {
  const { type, id, owner } = mover;
  if (owner === "mesh") return null;
  // A newer release may convert the store, and there would be no way back.
  const installed = cluster.deps.versions.ceph.split(".")[0];
  const other = (await releasesOf(cluster, mover, call)).find((release) => release !== installed);
  if (other !== undefined)
    return `the MicroCeph snap runs Ceph ${other}, but MicroCeph Mesh on this node has ${installed}: install the same release first`;
  if (type === "osd") return osdObstacle(cluster, mover, call);
  if (id !== cluster.handle)
    return `the daemon's name differs from this member's name in Ceph, ${cluster.handle}, so the daemon must be replaced: ${type === "mon" ? "once other hosts have monitors, stop this monitor, remove it with `ceph mon remove`, and" : "stop it and"} run \`microceph enable ${type}\``;
  const stop = `stop the daemon first: snap stop --disable microceph.${type}`;
  if (type === "mon") {
    const endpoint = monitorEndpoint(cluster);
    if (endpoint === undefined || !cluster.mayHaveMonitor)
      return "the monitor was removed from the monitor map";
    if (!daemonDepsOf(cluster).hasAddress(hostOf(endpoint))) return `${endpoint} is not on this host`;
    const isNeeded = (cluster.deps.cephNode.access?.monitors.length ?? 0) < 3;
    if (await answersAt(endpoint))
      return isNeeded ? `${stop} (Ceph then has no quorum until this monitor has moved)` : stop;
  }
  return (await runsThere(mover)) ? stop : null;
}

async function releasesOf(
  cluster: RunsCephCommands,
  { type, theirs }: Mover,
  call: CallOptions,
): Promise<string[]> {
  // While a monitor is stopped, the others may have no quorum to answer.
  if (type === "mon") return (await readFileIfPresent(join(theirs, "min_mon_release")))?.match(/\d+/g) ?? [];
  const { overall } = versions.parse(await commandsOf(cluster).run(["versions"], call));
  return Object.keys(overall).flatMap((text) => /version (\d+)\./.exec(text)?.[1] ?? []);
}

async function osdObstacle(
  cluster: RunsCephCommands & Pick<MemberContext, "handle">,
  mover: Mover,
  call: CallOptions,
): Promise<string | null> {
  const { theirs, ours, owner } = mover;
  if (owner === "interrupted" && !(await exists(join(theirs, fencedMarker))))
    return "the MicroCeph snap has not finished creating the OSD";
  const unfit = await storeObstacle(mover);
  if (unfit !== null) return unfit;
  if ((await exists(ours)) && !(await shareStore(mover))) return `${ours} contains other data`;
  const ceph = commandsOf(cluster);
  const [dump, tree, { label }] = await Promise.all([
    ceph.osdDump(call),
    ceph.osdTree(call),
    identifyStore(join(theirs, "block")),
  ]);
  const isIt = ({ id }: { readonly id: number }): boolean => String(id) === mover.id;
  if (label === null || label.osdUuid !== dump.osds.find(isIt)?.uuid)
    return "the data on the disk does not belong to the OSD that Ceph knows under this ID";
  const host = tree.osds.find(isIt)?.host;
  return host === cluster.handle
    ? null
    : `the CRUSH map lists the OSD under host ${host}, not ${cluster.handle}, so its data would move. If both names refer to this host, run: ceph osd crush rename-bucket ${host} ${cluster.handle}`;
}

export async function planMoves(
  cluster: KnowsMembers & Pick<MemberContext, "deps" | "mayHaveMonitor">,
  from: string,
  signal: AbortSignal,
): Promise<PlannedMove[]> {
  const movers = await findMovers(cluster, from);
  return Promise.all(
    movers.map(async (one) => ({
      daemon: one.name,
      owner: one.owner,
      obstacle: await obstacleOf(cluster, one, { signal, deadlineMs: planMs }).catch((error: unknown) => {
        if (!isUnanswered(error)) throw error;
        return "the Ceph monitors do not respond: start the stopped monitors, or move them with `microceph cluster move-in`";
      }),
    })),
  );
}
