// Connects the product's calls of `rbd` and `radosgw-admin` to the simulated cluster whose configuration file they name.
import { vi } from "vitest";
import { adminConnection } from "#ceph/command/rbd.ts";
import * as radosgwAdmin from "#features/access/s3/radosgw-admin.ts";
import * as imageLinks from "#features/storage/pools/image-links.ts";
import * as fileTasks from "#features/storage/snapshots/file-task.ts";
import * as programs from "#process/run-program.ts";
import type { SimBuckets } from "./buckets.ts";
import type { SimImages } from "./images.ts";

/** By the path of each cluster's `ceph.conf`. */
export const simulatedData = new Map<string, { readonly images: SimImages; readonly s3: SimBuckets }>();

/** Replaces the functions that start programs for images, buckets and files, until `vi.restoreAllMocks()`. */
export function simulatePrograms(): void {
  const { runProgram } = programs;
  vi.spyOn(programs, "runProgram").mockImplementation(async (program, args, options) => {
    const start = args.indexOf("-c");
    const data = simulatedData.get(args[start + 1] ?? "");
    if (data === undefined) return runProgram(program, args, options);
    if (args.includes("getomapval")) return data.images.lookUp(args);
    const end = args.indexOf("--keyring") + 2;
    const words = args.slice(end).filter((_, index, all) => all[index - 1] !== "--format");
    const answer = program === "radosgw-admin" ? data.s3.run(args.slice(0, start)) : data.images.run(words);
    return { stdout: JSON.stringify(answer) ?? "", stderr: "" } as Awaited<ReturnType<typeof runProgram>>;
  });
  // No gateway is placed, which the real function requires.
  vi.spyOn(radosgwAdmin, "radosgwAdminOf").mockImplementation(
    ({ cluster, signal }) =>
      (args, deadlineMs) =>
        radosgwAdmin.runRadosgwAdmin([...args, ...adminConnection(cluster.deps.cephNode.deps.paths)], {
          deadlineMs,
          signal,
        }),
  );
  vi.spyOn(imageLinks, "readImageLinks").mockImplementation(async ({ cephConf }, { linksIn }) => {
    const data = simulatedData.get(cephConf);
    if (data === undefined) throw new Error(`${cephConf} belongs to no simulated cluster`);
    return data.images.links(linksIn);
  });
  // A simulated file system has no files, and forgets its snapshots.
  vi.spyOn(fileTasks, "runFileTask").mockResolvedValue([]);
}
