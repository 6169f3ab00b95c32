import { expect, it } from "vitest";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { removeRemains } from "#ceph/daemons/osd/osd-remains.ts";
import { osdId } from "#ids/ids.ts";
import type { RunOptions } from "#process/run-program.ts";
import { partial } from "#test/support/partial-member.ts";

const line = (oid: string, snapid: number): string => JSON.stringify(["3.0", { oid, snapid, namespace: "" }]);
const stored = [line("lost-1", 4), line("lost-2", -2), line("other", 4)];
const lost = Array.from({ length: 50 }, (_, index) => ({ name: `lost-${index}`, group: "3.0" }));

/** Returns the arguments of each call of the tool. */
async function callsFor(signal: AbortSignal): Promise<string[]> {
  const calls: string[] = [];
  const run = async (_: string, args: readonly string[], { onLine }: RunOptions) => {
    calls.push(args.slice(args.indexOf("/osd") + 1).join(" "));
    for (const one of stored) onLine?.(one, "stdout");
    const answers: Record<string, string> = {
      "list-pgs": "3.0",
      dump: '{"SnapSet":{"clones":[{"snap":7}]}}',
    };
    return { exitCode: 0, stdout: answers[args.at(-1) ?? ""] ?? "", stderr: "" };
  };
  const deps = partial<DaemonDeps>({ run, paths: { dataDir: () => "/osd" } });
  await removeRemains(deps, osdId(1), lost, { signal, onProgress: () => {} });
  return calls;
}

it("lists a group once, and removes only the remains of the lost objects", async () => {
  expect(await callsFor(new AbortController().signal)).toEqual([
    "--op list-pgs",
    "--pgid 3.0 --op list",
    `${stored[0]} remove`,
    `${stored[1]} dump`,
    `${stored[1]} remove-clone-metadata 7`,
  ]);
});

it("stops when its job is cancelled", async () => {
  await expect(callsFor(AbortSignal.abort())).rejects.toThrow(/aborted/);
});
