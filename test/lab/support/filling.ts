import { type LabCluster, minutes } from "./cluster.ts";

const mib = 2 ** 20;

interface OsdUsage {
  readonly kb: number;
  readonly kb_used: number;
}

/**
 * Writes until an OSD reaches Ceph's default full ratio, and returns the bytes that were written. OSDs report their
 * usage only every few seconds, and a small OSD that is written to without pause runs out of space and aborts. So each
 * step writes no more than the tightest OSD has left, and waits until the OSDs have reported it.
 *
 * @param write stores about this many bytes in a pool with three replicas, and returns the bytes that were acknowledged
 */
export async function fillUp(
  cluster: LabCluster,
  node: string,
  write: (bytes: number) => Promise<number>,
): Promise<number> {
  const read = async (): Promise<{ free: number; used: number }> => {
    const { nodes } = await cluster.cephJson<{ nodes: OsdUsage[] }>(node, "osd", "df");
    return {
      free: Math.min(...nodes.map(({ kb, kb_used }) => (kb * 0.95 - kb_used) * 1024)),
      used: nodes.reduce((sum, { kb_used }) => sum + kb_used * 1024, 0),
    };
  };
  let written = 0;
  for (let usage = await read(); usage.free > 0; ) {
    const step = await write(Math.max(3, Math.floor((0.9 * usage.free) / mib)) * mib);
    if (step === 0) break;
    written += step;
    const expected = usage.used + 3 * step * 0.9;
    usage = await cluster.lab.waitFor(
      "the OSDs to report the new data",
      async (note) => {
        const now = await read();
        note({ now, expected });
        return now.used >= expected && now;
      },
      { ...minutes(1), everyMs: 1500 },
    );
  }
  return written;
}
