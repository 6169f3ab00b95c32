import { CephConnection } from "./ceph-connection.ts";
import { type LabCluster, minutes } from "./cluster.ts";

const mib = 2 ** 20;
/** How long the usage must not have risen before the next step, depending on whether it has grown as expected. */
const steadyMs = { grown: 2_000, short: 15_000 };

interface OsdUsage {
  readonly kb: number;
  readonly kb_used: number;
}

/**
 * Writes until an OSD reaches `ratio`, by default Ceph's full ratio, and returns the bytes that were written. OSDs report their
 * usage only every few seconds, and a small OSD that is written to without pause runs out of space and aborts. So each
 * step writes no more than the tightest OSD has left, and waits until the OSDs have reported it. Space that
 * Ceph frees in the meantime hides a part of that growth, so a step also ends when the usage has stopped rising.
 *
 * @param write stores about this many bytes in a pool with three replicas, and returns the bytes that were acknowledged
 */
export async function fillUp(
  cluster: LabCluster,
  node: string,
  write: (bytes: number) => Promise<number>,
  ratio = 0.95,
): Promise<number> {
  await using connection = new CephConnection(cluster.lab.hosts.node(node).holder);
  const read = async (): Promise<{ free: number; used: number }> => {
    const { nodes } = await connection.query<{ nodes: OsdUsage[] }>("osd", "df");
    return {
      free: Math.min(...nodes.map(({ kb, kb_used }) => (kb * ratio - kb_used) * 1024)),
      used: nodes.reduce((sum, { kb_used }) => sum + kb_used * 1024, 0),
    };
  };
  let written = 0;
  for (let usage = await read(); usage.free > 0;) {
    const step = await write(Math.max(3, Math.floor((0.9 * usage.free) / mib)) * mib);
    if (step === 0) break;
    written += step;
    const expected = usage.used + 3 * step * 0.9;
    let previous = usage.used;
    let roseAt = performance.now();
    usage = await cluster.lab.waitFor(
      "the OSDs to report the new data",
      async (note) => {
        const now = await read();
        note({ now, expected });
        if (now.used > previous + mib) roseAt = performance.now();
        previous = now.used;
        return performance.now() - roseAt >= (now.used >= expected ? steadyMs.grown : steadyMs.short) && now;
      },
      { ...minutes(1), everyMs: 500 },
    );
  }
  return written;
}
