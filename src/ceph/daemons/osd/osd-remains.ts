import { z } from "zod";
import type { OsdId } from "#ids/ids.ts";
import type { DaemonDeps } from "../deps.ts";
import { runBound } from "../run-bound.ts";

/** Opening a large store takes minutes. */
const toolMs = 1_800_000;
const listedObject = z.tuple([z.string(), z.looseObject({ snapid: z.number(), namespace: z.string() })]);
const nameIn = (line: string): string => /"oid":("(?:[^"\\]|\\.)*")/.exec(line)?.[1] ?? "";
const dumpSchema = z.object({ SnapSet: z.object({ clones: z.array(z.object({ snap: z.number() })) }) });

/**
 * `mark_unfound_lost` deletes one version of an object, and leaves clones without a head, or a head that lists a missing
 * clone. Nothing can read those, but they fail every scrub and stop the deletion of snapshots. Only the offline tool can
 * remove them, so the OSD must be stopped. Idempotent.
 */
export async function removeRemains(
  deps: DaemonDeps,
  osd: OsdId,
  objects: readonly { readonly name: string; readonly group: string }[],
  { signal, onProgress }: { readonly signal: AbortSignal; onProgress(text: string): void },
): Promise<void> {
  const tool = async (args: readonly string[], onLine?: (line: string) => void): Promise<string> => {
    signal.throwIfAborted();
    const store = ["--no-mon-config", "--data-path", deps.paths.dataDir("osd", osd)];
    const options = {
      deadlineMs: toolMs,
      env: { CEPH_CONF: deps.paths.cephConf },
      ...(onLine && { onLine }),
    };
    return (await runBound(deps, "ceph-objectstore-tool", [...store, ...args], options)).stdout.trim();
  };
  // The shard of an erasure-coded group has a suffix such as `s2`.
  const stored = objects.length === 0 ? [] : (await tool(["--op", "list-pgs"])).split("\n");
  for (const [group, lost] of Map.groupBy(objects, (one) => one.group)) {
    const shard = stored.find((id) => id.split("s")[0] === group);
    if (shard === undefined) continue;
    const names = new Set(lost.map(({ name }) => JSON.stringify(name)));
    const lines: string[] = [];
    onProgress(`searching the placement group ${group} for the remains of lost data`);
    await tool(["--pgid", shard, "--op", "list"], (line) => names.has(nameIn(line)) && lines.push(line));
    const all = lines.map((line) => ({ ...listedObject.parse(JSON.parse(line))[1], line }));
    for (const versions of Map.groupBy(all, ({ line, namespace }) => nameIn(line) + namespace).values()) {
      const head = versions.find(({ snapid }) => snapid < 0);
      const dump = head && dumpSchema.parse(JSON.parse(await tool([head.line, "dump"])));
      const expected = dump?.SnapSet.clones ?? [];
      for (const { snapid, line } of versions)
        if (snapid >= 0 && !expected.some(({ snap }) => snap === snapid)) await tool([line, "remove"]);
      for (const { snap } of expected)
        if (head && !versions.some(({ snapid }) => snapid === snap))
          await tool([head.line, "remove-clone-metadata", String(snap)]);
    }
  }
}
