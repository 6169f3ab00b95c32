import { expect, it } from "vitest";
import { readHostMemory } from "#features/cluster/memory/host-memory.ts";

const ram = 16_000;
const service = "0::/system.slice/microcephd.service\n";

it.each<[string, string | null, string, Record<string, string>, number]>([
  ["no control group files", null, "", {}, ram],
  ["no limit", null, service, { "system.slice/microcephd.service/memory.max": "max\n" }, ram],
  [
    "a limit above the RAM",
    null,
    "4:memory:/\n",
    { "memory/memory.limit_in_bytes": "9223372036854771712\n" },
    ram,
  ],
  [
    "a lower limit on a parent",
    null,
    service,
    { "system.slice/microcephd.service/memory.max": "9000\n", "system.slice/memory.high": "5000\n" },
    5000,
  ],
  ["a container with a cgroup namespace", null, "0::/\n", { "memory.max": "4000\n" }, 4000],
  [
    "a version 1 container",
    null,
    "4:cpu,memory:/docker/1a\n0::/\n",
    { "memory/memory.limit_in_bytes": "3000\n" },
    3000,
  ],
  [
    "daemons in a slice of their own, to which the limit of microcephd does not apply",
    "/microceph.slice",
    service,
    { "system.slice/microcephd.service/memory.max": "500\n", "microceph.slice/memory.max": "6000\n" },
    6000,
  ],
])("reads the memory of a host with %s", async (_, cgroup, own, files, totalBytes) => {
  const read = async (path: string): Promise<string> =>
    path === "/proc/self/cgroup" ? own : (files[path.replace("/sys/fs/cgroup/", "")] ?? "");
  expect(await readHostMemory(cgroup, { ramBytes: () => ram, read })).toEqual({
    totalBytes,
    limitedByCgroup: totalBytes < ram,
  });
});
