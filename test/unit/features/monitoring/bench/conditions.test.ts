import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { performanceConditions } from "#features/monitoring/bench/conditions.ts";
import { type LatencySample, latencyOutliers } from "#features/monitoring/bench/latency-outliers.ts";
import { slowLinks } from "#node/member/facts/slow-links.ts";

const samples = (count: number, ...latencies: number[]): LatencySample[] =>
  Array.from({ length: count }, () => new Map(latencies.entries()));

it.each<[string, LatencySample[], string, number[], number[]]>([
  [
    "is slow in eight of ten samples",
    [...samples(8, 2, 60, 3), ...samples(2, 2, 2, 2)],
    "ssd ssd ssd",
    [],
    [1],
  ],
  ["is slow in seven of ten", [...samples(7, 2, 60, 3), ...samples(3, 2, 2, 2)], "ssd ssd ssd", [], []],
  [
    "was named and is still slow in three",
    [...samples(3, 2, 60, 3), ...samples(7, 2, 2, 2)],
    "ssd ssd ssd",
    [1],
    [1],
  ],
  ["is slower than the others but fast enough", samples(10, 0.2, 8, 0.2), "ssd ssd ssd", [], []],
  ["is as slow as the others", samples(10, 300, 400, 350), "hdd hdd hdd", [], []],
  ["is the only hard disk", samples(10, 2, 300, 2), "ssd hdd ssd", [], []],
])("an OSD that %s", (_name, window, classes, before, named) => {
  const outliers = latencyOutliers(window, new Map(classes.split(" ").entries()), before);
  expect(outliers.map(({ osd }) => osd)).toEqual(named);
});

it("finds a card at 100 Mbit/s below a bridge in Ceph's network, and warns only on a host with disks", async () => {
  const directory = await mkdtemp(join(tmpdir(), "sys-class-net-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const card = (name: string, speed: string): string[][] => [
    [`${name}/device`, ""],
    [`${name}/speed`, speed],
  ];
  const files = [
    ...card("eno1", "100\n"),
    ...card("eno2", "100\n"),
    ...card("eno3", "1000\n"),
    ...card("virtio", "-1\n"),
    ["br0/speed", "10000\n"],
    ["br0/lower_eno1", ""],
    ["br0/lower_veth0", ""],
    ["veth0/speed", "10000\n"],
  ];
  for (const [path = "", text = ""] of files) {
    await mkdir(dirname(join(directory, path)), { recursive: true });
    await writeFile(join(directory, path), text);
  }
  const addresses = { br0: "10.0.0.1", eno2: "192.168.1.1", eno3: "10.1.0.1", virtio: "10.1.0.2" };
  const interfaces = Object.entries(addresses).map(([name, address]) => ({
    name,
    address,
    cidr: `${address}/24`,
    defaultRoute: false,
  }));
  const links = slowLinks(interfaces, "10.0.0.0/24,10.1.0.0/24", directory);
  const members = [
    { id: "n1", name: "n1", osds: [{ osd: 1, path: "/dev/sdb", uuid: "u" }], slowLinks: links },
    { id: "witness", name: "witness", osds: [], slowLinks: links },
  ];
  expect(performanceConditions(members, [])).toMatchObject([
    { code: "LINK_SLOW", text: expect.stringContaining("eno1 of n1 has negotiated only 100 Mbit/s") },
  ]);
});
