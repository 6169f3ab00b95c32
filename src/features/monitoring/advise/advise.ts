import { minDomains } from "#ceph/plan/failure-domain.ts";
import { daemonsOf, planMemory } from "#ceph/plan/memory-budget.ts";
import { fullSize } from "#ceph/plan/pool-profile.ts";
import { rootPool } from "#features/access/s3/gateway-pools.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { Advice, ClassSpace, Recommendation } from "./contract.ts";
import { diskRecommendations, type HostPlan, planDisks } from "./disk-advice.ts";
import { type Disk, type Hardware, totalBytes } from "./hardware.ts";
import { spaceOf } from "./space.ts";

/** Less unusable space than this share is not worth a sentence. */
const notableLoss = 0.1;
/** Erasure coding is slower than replication, so it must yield clearly more space. */
export const worthwhileGain = 1.2;

interface HostDisks {
  readonly name: string;
  readonly disks: readonly Disk[];
}

/** What to do with the hardware. The figures assume that the recommended disks are added. */
export function advise(hardware: Hardware): Advice {
  const plans = planDisks(hardware.hosts);
  const hosts = plans.map(({ host, added }) => ({ name: host.name, disks: [...host.osds, ...added] }));
  const classes = new Set(hosts.flatMap(({ disks }) => disks.map(({ deviceClass }) => deviceClass)));
  const space = [...classes]
    .map((name) =>
      spaceOf(
        name,
        hostsWith(hosts, name).map(({ disks }) => disks),
        hosts.length,
      ),
    )
    .sort((a, b) => b.raw_bytes - a.raw_bytes);
  const [main] = space;
  if (main === undefined) {
    const text = "No member has an available disk. `microceph disk list` shows why each disk is unavailable.";
    return { space, recommendations: [{ topic: "limit", text, commands: ["microceph disk list"] }] };
  }
  const limits = [
    ...redundancyLimits(main, hosts),
    ...space.flatMap((one) => sizeLimits(one, hosts)),
    ...memoryLimits(plans),
  ];
  return {
    space,
    recommendations: [
      ...diskRecommendations(plans),
      ...separationRecommendations(hardware, main),
      ...metadataRecommendations(hardware, space),
      ...poolRecommendations(hardware, space),
      ...limits.map((text): Recommendation => ({ topic: "limit", text, commands: [] })),
    ],
  };
}

function hostsWith(hosts: readonly HostDisks[], deviceClass: string): HostDisks[] {
  return hosts
    .map(({ name, disks }) => ({ name, disks: disks.filter((disk) => disk.deviceClass === deviceClass) }))
    .filter(({ disks }) => disks.length > 0);
}

function separationRecommendations({ hosts, pools }: Hardware, main: ClassSpace): Recommendation[] {
  const present = new Set(hosts.flatMap(({ osds }) => osds.map(({ deviceClass }) => deviceClass)));
  const isMixed = present.size > 1 && pools.some(({ deviceClass }) => deviceClass === null);
  if (!isMixed || main.hosts < Math.min(minDomains, hosts.filter(({ osds }) => osds.length > 0).length))
    return [];
  return [
    {
      topic: "classes",
      text: `Existing pools use both fast and slow disks, so every write waits for a slow disk. Move these pools to the ${main.class} disks, which frees the other disks for separate pools. The command shows an estimate first.`,
      commands: [`microceph pool set-class --default --class ${main.class}`],
    },
  ];
}

/** Most of the time for a small file is spent on its metadata (docs/benchmarks.md#shares). */
function metadataRecommendations({ pools, hosts }: Hardware, space: readonly ClassSpace[]): Recommendation[] {
  const [main] = space;
  const slow = pools.filter(
    ({ holdsMetadata, deviceClass }) => holdsMetadata && (deviceClass ?? "hdd") === "hdd",
  );
  // An OSD stores file metadata in its database. If every hard disk has a DB device, that metadata is already on flash.
  const hasSlowDatabase = hosts.some(({ osds }) =>
    osds.some(({ deviceClass, hasDb }) => deviceClass === "hdd" && !hasDb),
  );
  if (main?.class !== "hdd" || slow.length === 0 || !hasSlowDatabase) return [];
  const gain =
    "Shares and file systems would then create small files up to twice as fast, and resume sooner after a host fails.";
  const needed = Math.min(minDomains, hosts.filter(({ osds }) => osds.length > 0).length);
  const flash = space.find((one) => (one.class === "ssd" || one.class === "nvme") && one.hosts >= needed);
  if (flash === undefined) {
    const where = needed > 1 ? `each of ${needed} hosts` : "the host";
    return [
      {
        topic: "limit",
        text: `A small SSD in ${where} could hold the metadata of your files. ${gain}`,
        commands: [],
      },
    ];
  }
  return [
    {
      topic: "classes",
      text: `Move the metadata of your files to the ${flash.class} disks. ${gain}`,
      commands: slow.map(({ name }) => `microceph pool set-class ${shellWord(name)} --class ${flash.class}`),
    },
  ];
}

function poolRecommendations({ pools }: Hardware, space: readonly ClassSpace[]): Recommendation[] {
  const unusedName = (name: string): string => (pools.some((pool) => pool.name === name) ? "NAME" : name);
  return space.flatMap(
    ({ class: name, hosts, erasure, replicated_bytes: replicated }, index): Recommendation[] => {
      const option = space.length > 1 ? ` --class ${name}` : "";
      const isFlash = name === "ssd" || name === "nvme";
      const hasErasure = erasure !== null && erasure.bytes >= replicated * worthwhileGain;
      const images: Recommendation = {
        topic: "pools",
        text: `Store virtual machine images in a replicated pool on the ${name} disks.${index > 0 ? " The metadata of new file systems and of S3 is placed on these disks automatically." : ""}`,
        commands: [`microceph pool create ${unusedName("images")}${option}`],
      };
      // The options do not change existing storage, and the data in it takes space.
      const commands = [
        ...(pools.some((pool) => pool.holdsMetadata)
          ? []
          : [`microceph fs create NAME${option} --erasure auto`]),
        ...(pools.some((pool) => pool.name === rootPool)
          ? []
          : [`microceph enable rgw${option} --erasure auto --https`]),
      ];
      const gain =
        pools.length === 0
          ? `holds ${formatBytes(erasure?.bytes ?? 0)} instead of ${formatBytes(replicated)} with replicas`
          : "needs less space than replicas";
      const files: Recommendation = {
        topic: "pools",
        text: `For new storage, erasure coding ${erasure?.profile} on the ${name} disks ${gain}, and keeps working when a host fails. Small writes are slower.`,
        commands,
      };
      const isUnused = !pools.some(({ deviceClass }) => deviceClass === name);
      return [
        ...(isFlash && space.length > 1 && hosts >= minDomains && isUnused ? [images] : []),
        ...(hasErasure && commands.length > 0 && index === 0 && (isFlash || name === "hdd") ? [files] : []),
      ];
    },
  );
}

function redundancyLimits(main: ClassSpace, hosts: readonly HostDisks[]): string[] {
  const storageHosts = hosts.filter(({ disks }) => disks.length > 0).length;
  const kind = `${main.class} disks`;
  if (main.copies > fullSize)
    return [
      `Two hosts have ${kind}, so pools keep four copies. With a third host, three copies would be enough.`,
    ];
  if (storageHosts < minDomains) {
    return [
      `Disks are in only ${counted(storageHosts, "host")}, so the cluster does not survive the failure of a host. To survive a host failure, the cluster needs disks in three hosts.`,
    ];
  }
  if (main.hosts < minDomains) {
    return [
      `The device class with the most space is on fewer than three hosts. To survive the failure of a host, pools must therefore use the disks of all device classes.`,
    ];
  }
  if (main.hosts > minDomains) return [];
  const erasure = main.erasure === null ? ", and no erasure code is safe" : "";
  return [
    `With ${kind} in only three hosts, the copies on a failed host cannot be restored elsewhere${erasure}. A fourth host would solve this.`,
  ];
}

function sizeLimits(space: ClassSpace, hosts: readonly HostDisks[]): string[] {
  const members = hostsWith(hosts, space.class).sort((a, b) => totalBytes(a.disks) - totalBytes(b.disks));
  const [smallest] = members;
  const even = spaceOf(
    space.class,
    members.map(() => [{ deviceClass: space.class, bytes: space.raw_bytes / members.length }]),
    hosts.length,
  );
  if (smallest === undefined || members.length < minDomains) return [];
  if (space.replicated_bytes > even.replicated_bytes * (1 - notableLoss)) return [];
  return [
    `${smallest.name} has the least ${space.class} space (${formatBytes(totalBytes(smallest.disks))}), so the disks of the other hosts cannot be used fully. If the same space were spread evenly over the hosts, it would hold ${formatBytes(even.replicated_bytes)} instead of ${formatBytes(space.replicated_bytes)}.`,
  ];
}

function memoryLimits(plans: readonly HostPlan[]): string[] {
  const hosts = plans.flatMap(({ host: { name, memory }, added }) => {
    if (memory === undefined) return [];
    const plan = planMemory(memory.budgetBytes, [
      ...daemonsOf(memory),
      ...added.map(() => ({ type: "osd" })),
    ]);
    return [{ name, state: plan.state, missingBytes: plan.recommendedBytes - memory.budgetBytes }];
  });
  const effects = {
    overcommitted: "cannot run an OSD for every disk without running out of memory",
    tight: "can give the OSDs only small caches",
  } as const;
  return Object.entries(effects).flatMap(([state, effect]) => {
    const short = hosts.filter((host) => host.state === state);
    if (short.length === 0) return [];
    const missing = formatBytes(Math.max(...short.map(({ missingBytes }) => missingBytes)));
    return [
      `${listed(short.map(({ name }) => name))} ${effect}. Add ${missing} of memory to meet Ceph's recommendation.`,
    ];
  });
}
