import { expect, it } from "vitest";
import { parseMatch } from "#ceph/disks/match/parse.ts";
import { adviceText } from "#features/monitoring/advise/advice-text.ts";
import { advise } from "#features/monitoring/advise/advise.ts";
import type { Recommendation } from "#features/monitoring/advise/contract.ts";
import type { Hardware, HostHardware } from "#features/monitoring/advise/hardware.ts";
import { bytesPerPlace } from "#features/monitoring/advise/space.ts";

const gib = 2 ** 30;
const tib = 2 ** 40;
const hardDisk = (name: string, size = 4) => ({
  path: `/dev/${name}`,
  sizeBytes: size * tib,
  type: "sata",
  rotational: true,
});
const flash = (size: number) => ({
  path: "/dev/nvme0n1",
  sizeBytes: size * tib,
  type: "nvme",
  rotational: false,
});

function hosts(count: number, hardware: Partial<HostHardware>): HostHardware[] {
  return Array.from({ length: count }, (_, index) => ({
    name: `n${index + 1}`,
    osds: [],
    free: [],
    ...hardware,
  }));
}

const textFor = (members: HostHardware[]): string => adviceText(advise({ hosts: members, pools: [] }));

it("makes a small flash disk the DB device of the hard disks, with a command that disk add accepts", () => {
  const { recommendations, space } = advise({
    hosts: hosts(3, { free: [hardDisk("sda"), hardDisk("sdb"), flash(0.25)] }),
    pools: [],
  });
  const [command = ""] = recommendations[0]?.commands ?? [];
  expect(command).toBe(
    `microceph disk add --target n1 --osd-match "in(@devnode,'/dev/sda','/dev/sdb')" --db-match "eq(@devnode,'/dev/nvme0n1')" --db-size 126GiB`,
  );
  for (const [, expression = ""] of command.matchAll(/"([^"]+)"/g))
    expect(() => parseMatch(expression)).not.toThrow();
  // 24 TiB, filled to 85 %.
  expect(space).toMatchObject([
    {
      replicated_bytes: Math.floor(8 * tib * 0.85),
      erasure: { profile: "3+3", bytes: Math.floor(12 * tib * 0.85) },
    },
  ]);
});

it("makes large flash disks on three or more hosts a class of their own", () => {
  const text = textFor(hosts(5, { free: [hardDisk("sda"), flash(1)] }));
  expect(text).not.toContain("--db-match");
  expect(text).toContain("microceph disk add --target n5 /dev/sda /dev/nvme0n1\n");
  expect(text).toContain("microceph pool create images --class ssd");
  expect(text).toContain("erasure coding 3+2 on the hdd disks holds 10.20 TiB instead of 5.67 TiB");
});

it("names the host that limits the space, and the missing fourth host", () => {
  const text = textFor(
    hosts(3, {}).map((host, index) => ({ ...host, free: [hardDisk("sda", index === 1 ? 1 : 4)] })),
  );
  expect(text).toMatch(/n2 has the least hdd space .* 2.55 TiB instead of 870.40 GiB/);
  expect(text).toContain("no erasure code is safe");
  expect(text).not.toContain("--erasure");
});

it("counts the recommended disks against the memory", () => {
  const memory = { budgetBytes: 3 * gib, daemons: [{ type: "mon", count: 1, bytes: gib, source: "budget" }] };
  expect(textFor(hosts(3, { memory, free: ["a", "b", "c"].map((name) => hardDisk(name)) }))).toContain(
    "n1, n2 and n3 cannot run an OSD for every disk",
  );
});

it("offers to separate the classes of pools that use all disks", () => {
  const osds = [
    { deviceClass: "hdd", bytes: 4 * tib },
    { deviceClass: "ssd", bytes: tib },
  ];
  const advice = advise({ hosts: hosts(3, { osds }), pools: [{ name: "old", deviceClass: null }] });
  expect(advice.recommendations[0]?.commands).toEqual(["microceph pool set-class --default --class hdd"]);
});

it("recommends neither USB disks nor paths that a shell would interpret", () => {
  const free = [{ ...hardDisk("sda"), type: "usb" }, hardDisk("a$(b)")];
  expect(textFor(hosts(1, { free }))).toContain("No member has an available disk");
});

it.each([
  [[2, 4, 8], 3, 2],
  [[1, 1, 1, 9], 3, 1.5],
  [[3, 3, 3, 3], 3, 4],
  [[3, 3], 3, 0],
])("fills hosts of %j with %i copies", (capacities, places, expected) => {
  expect(bytesPerPlace(capacities, places)).toBe(expected);
});

it("recommends flash for the metadata of files on hard disks, with one command once three hosts have it", () => {
  const disk = (deviceClass: string, size: number) => ({ deviceClass, bytes: size * tib });
  const metadataAdvice = (deviceClass: string, host: Partial<HostHardware>) =>
    advise({ hosts: hosts(3, host), pools: [{ name: "meta", deviceClass, holdsMetadata: true }] })
      .recommendations.filter(({ text }) => text.includes("metadata of your files"))
      .map(({ commands }) => commands);
  const mixed = { osds: [disk("hdd", 4), disk("ssd", 0.25)] };
  expect(metadataAdvice("hdd", { osds: [disk("hdd", 4)] })).toEqual([[]]);
  expect(metadataAdvice("hdd", mixed)).toEqual([["microceph pool set-class meta --class ssd"]]);
  expect(metadataAdvice("ssd", mixed)).toEqual([]);
  expect(metadataAdvice("hdd", { osds: [{ ...disk("hdd", 4), hasDb: true }] })).toEqual([]);
});

it("offers erasure coding only for storage that does not exist yet, without the figures of empty disks", () => {
  const members = hosts(4, { free: [hardDisk("sda")] });
  const files = { name: "cephfs.shares.meta", deviceClass: null, holdsMetadata: true } as const;
  const forPools = (...pools: Hardware["pools"]): Recommendation[] =>
    advise({ hosts: members, pools }).recommendations.filter(({ topic }) => topic === "pools");
  expect(forPools(files)).toEqual([
    {
      topic: "pools",
      text: expect.not.stringContaining("TiB"),
      commands: ["microceph enable rgw --erasure auto --https"],
    },
  ]);
  expect(forPools(files, { name: ".rgw.root", deviceClass: null })).toEqual([]);
});
