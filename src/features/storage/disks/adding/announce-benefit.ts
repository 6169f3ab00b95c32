import type { ApiClient } from "#api/client.ts";
import type { InventoryDisk } from "#api/contract/disks.ts";
import { line } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { DiskReport } from "../contract.ts";
import type { DiskRequest } from "./disk-request.ts";
import { parseDiskSpec } from "./disk-spec.ts";

/** A cluster in trouble needs its new disk more than a prediction. */
const probeTimeoutMs = 10_000;

/**
 * Says what the requested disks will add, before they are added. It says nothing if the cluster has no data yet, or if
 * the size of a disk is unknown. `target` is a node, `all`, or undefined for this node.
 */
export async function announceBenefit(
  session: Session,
  request: DiskRequest,
  target: string | undefined,
): Promise<void> {
  const client = session.client.withoutTarget();
  try {
    if ((await client.disks()).length === 0) return;
    const pools = await client.within(probeTimeoutMs).pools();
    if (pools.every(({ pool }) => pool === ".mgr")) return;
    const add = await requestedDisks(client, request, target);
    if (add.length === 0) return;
    // During an update, the daemon may still be 0.4.0, which lacks the field.
    const { adds } = await client.planCapacity({ add });
    if (adds !== undefined) session.tell(adds.text, line);
  } catch (error) {
    if (!isMicrocephError(error)) throw error;
    // The request that adds the disks fails with the same error next, so the error is not printed twice.
    if (error.code === "NOT_INITIALIZED" || error.code === "DAEMON_NOT_RUNNING") return;
    session.tell(`It is unknown what the new disks add: ${error.message}`, line);
  }
}

/** The disks as `NODE=SIZE[:CLASS]`; empty if one of them is unknown. */
async function requestedDisks(
  client: ApiClient,
  request: DiskRequest,
  target: string | undefined,
): Promise<string[]> {
  const [inventories, { self, members }, osds] = await Promise.all([
    client.diskInventory(),
    client.mesh(),
    client.disks(),
  ]);
  const nodes = members
    .map(({ name }) => name)
    .filter((name) => target === "all" || name === (target ?? self.name));
  const found = await Promise.all(
    nodes.map(async (location) => {
      const { disks = [], partitions = [] } = inventories.find((one) => one.location === location) ?? {};
      // A file or a partition may share its device with an OSD of the host, which the prediction cannot know.
      const isFirst = !osds.some((osd) => osd.location === location);
      const usable = [...disks, ...(isFirst ? partitions : [])].filter(
        ({ available, wipeable }) => available || (wipeable && request.wipe),
      );
      const paths =
        request.osd_match === undefined
          ? [request.path ?? []].flat()
          : await matchedPaths(client.withTarget(location), request);
      const described = (disk: InventoryDisk): string =>
        `${location}=${disk.sizeBytes}:${request.class ?? (disk.rotational ? "hdd" : "ssd")}`;
      if (request.all_available) return usable.filter((disk) => disks.includes(disk)).map(described);
      return paths.map(parseDiskSpec).map((spec) => {
        if (spec.kind === "loop")
          return isFirst
            ? `${location}=${spec.sizeBytes * spec.count}${request.class ? `:${request.class}` : ""}`
            : undefined;
        const disk = usable.find(({ path, device, byId, byPath }) =>
          [path, device, byId, byPath].includes(spec.path),
        );
        return disk && described(disk);
      });
    }),
  );
  const all = found.flat();
  return all.every((disk) => disk !== undefined) ? all : [];
}

async function matchedPaths(client: ApiClient, request: DiskRequest): Promise<string[]> {
  const started = await client.addDisks({ ...request, dry_run: true });
  const job = await client.finishJob(started, { signal: AbortSignal.timeout(probeTimeoutMs) });
  return (job.result as DiskReport | null)?.dryRun?.devices.map(({ path }) => path) ?? [];
}
