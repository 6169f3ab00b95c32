import { readFile } from "node:fs/promises";
import { totalmem } from "node:os";
import { dirname, join } from "node:path";

export interface HostMemory {
  /** The RAM, or the limit of the control group if that is lower. */
  readonly totalBytes: number;
  readonly limitedByCgroup: boolean;
}

export interface HostSources {
  readonly ramBytes: () => number;
  /** Resolves with an empty string if the file cannot be read. */
  readonly read: (path: string) => Promise<string>;
}

const system: HostSources = {
  ramBytes: totalmem,
  read: (path) => readFile(path, "utf8").catch(() => ""),
};

/**
 * The memory that Ceph's daemons can use together. `cgroup` is the control group that contains them; with null, they
 * share the group of this process. The limit of every enclosing group applies too (cgroups(7)).
 */
export async function readHostMemory(
  cgroup: string | null,
  { ramBytes, read }: HostSources = system,
): Promise<HostMemory> {
  const own = await read("/proc/self/cgroup");
  const v2 = cgroup ?? /^0::(\/.*)$/m.exec(own)?.[1] ?? "/";
  const v1 = cgroup ?? /^\d+:(?:\w+,)*memory(?:,\w+)*:(\/.*)$/m.exec(own)?.[1] ?? "/";
  const files = [
    ...withAncestors(v2).flatMap((path) =>
      ["memory.max", "memory.high"].map((name) => join("/sys/fs/cgroup", path, name)),
    ),
    ...withAncestors(v1).map((path) => join("/sys/fs/cgroup/memory", path, "memory.limit_in_bytes")),
  ];
  const texts = await Promise.all(files.map((file) => read(file)));
  const limit = Math.min(...texts.filter((text) => /^\d+\s*$/.test(text)).map(Number));
  const ram = ramBytes();
  return { totalBytes: Math.min(ram, limit), limitedByCgroup: limit < ram };
}

/** The root is included because a container sees its own group there. */
function withAncestors(path: string): string[] {
  return path === "/" ? [path] : [path, ...withAncestors(dirname(path))];
}
