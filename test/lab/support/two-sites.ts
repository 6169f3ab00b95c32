import { vi } from "vitest";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { ReplicatedPool } from "#features/protection/replication/contract.ts";
import { type LabCluster, minutes } from "./cluster.ts";
import { LabIncidents } from "./incidents.ts";
import { type ManualLab, manualLab } from "./manual-lab.ts";

/** Each site is a cluster of one host. */
export const sites = ["n1", "n2"] as const;
export type Site = (typeof sites)[number];
export const siteNames = { n1: "simple", n2: "magical" } as const;
export const otherSite = (site: Site): Site => (site === "n1" ? "n2" : "n1");

/** Starts both sites with short intervals for the mirror daemons and their checks. They do not know each other yet. */
export async function twoSites(purpose: string, disks: string): Promise<ManualLab> {
  vi.stubEnv("MICROCEPH_LAB_DELAYS", "always-short");
  const made = await manualLab(purpose, { nodes: 2, admission: "closed" }).finally(() => vi.unstubAllEnvs());
  const script = `microceph cluster bootstrap
    microceph disk add ${disks}
    ceph config set global rbd_mirror_pool_replayers_refresh_interval 3
    ceph config set global rbd_mirror_image_state_check_interval 5
    ceph config set global cephfs_mirror_directory_scan_interval 1
    ceph config set global cephfs_mirror_retry_failed_directories_interval 3
    microceph enable rbd-mirror`;
  try {
    await Promise.all(sites.map((site) => made.lab.run(site, ["sh", "-ec", script], minutes(5))));
  } catch (error) {
    await made.end();
    throw error;
  }
  return made;
}

/** Imports a new token of the other site. */
export async function importOtherSite(cluster: LabCluster, site: Site): Promise<void> {
  const other = otherSite(site);
  const token = (await cluster.run(other, "cluster", "export", siteNames[site])).trim();
  await cluster.run(site, "remote", "import", siteNames[other], token, "--local-name", siteNames[site]);
}

/** Waits for an incident with this code whose title or evidence contains the text. */
export function mirrorIncident(
  cluster: LabCluster,
  site: Site,
  code: string,
  text: string,
): Promise<Incident> {
  return cluster.lab.waitFor(
    `${code} at ${site}, with: ${text}`,
    async (note) => {
      const all = await new LabIncidents(cluster).list(site);
      note(all.map((one) => [one.code, one.title, ...one.evidence]));
      return all.find((one) => one.code === code && [one.title, ...one.evidence].join().includes(text));
    },
    { ...minutes(code === "MIRROR_STALE" ? 3 : 1.5), everyMs: 1000 },
  );
}

/** Waits until the site knows the age of every copy, and reports no problem with any mirror, except the known one. */
export async function mirrorsInOrder(cluster: LabCluster, site: Site, known?: RegExp): Promise<void> {
  await cluster.lab.waitFor(
    `the mirrors of ${site} to be in order`,
    async (note) => {
      const { mirrors, conditions } = await cluster.lab.cephStatus(site);
      const problems = conditions.filter(
        ({ code, text }) => code.startsWith("MIRROR_") && !known?.test(text),
      );
      note([mirrors, problems.map(({ text }) => text)]);
      return problems.length === 0 && mirrors?.every(({ copied_at: at }) => at !== null);
    },
    { ...minutes(2), everyMs: 1000 },
  );
}

/** Writes and compares RBD images that are mirrored between the two sites. An image is named `POOL/IMAGE`. */
export class MirroredImages {
  readonly #cluster: LabCluster;

  constructor(cluster: LabCluster) {
    this.#cluster = cluster;
  }

  rbd(site: Site, ...args: string[]): Promise<string> {
    return this.#cluster.lab.run(site, ["rbd", ...args], minutes(2));
  }

  /** Writes one mebibyte at random offsets. */
  async write(site: Site, image: string): Promise<void> {
    await this.rbd(
      site,
      ..."bench --io-type write --io-pattern rand --io-size 4096 --io-total 1M".split(" "),
      image,
    );
  }

  digest(site: Site, image: string): Promise<string> {
    const line = `rbd export --no-progress ${image} - | sha256sum`;
    return this.#cluster.lab.run(site, ["bash", "-o", "pipefail", "-c", line], minutes(2));
  }

  async pools(site: Site): Promise<ReplicatedPool[]> {
    return JSON.parse(await this.#cluster.run(site, "replication", "list", "rbd", "--format", "json"));
  }

  /** Returns whether the image is primary on the site, and its state. Returns null if the image is not mirrored. */
  async state(site: Site, image: string): Promise<[boolean, string] | null> {
    const [pool, name] = image.split("/");
    const found = (await this.pools(site))
      .find((one) => one.pool === pool)
      ?.images.find((one) => one.image === name);
    return found === undefined ? null : [found.is_primary, found.state];
  }

  /** Waits until Ceph reports every mirrored pool of the site as healthy. */
  async healthy(site: Site): Promise<void> {
    await this.#cluster.lab.waitFor(
      `the mirrored pools of ${site} to be healthy`,
      async (note) => {
        const pools = await this.pools(site);
        note(pools);
        return pools.length > 0 && pools.every(({ health }) => health.replication === "OK");
      },
      { ...minutes(2), everyMs: 2000 },
    );
  }

  /** Waits until the other site has everything that was written on `from`, and returns the image's digest. */
  copied(from: Site, image: string): Promise<string> {
    let wanted: string | undefined;
    return this.#cluster.lab.waitFor(
      `${image} to be the same on both sites`,
      async (note) => {
        wanted ??= await this.digest(from, image);
        const found = await this.digest(otherSite(from), image).catch(String);
        if (found === wanted) return found;
        note({ wanted, found, state: await this.state(otherSite(from), image) });
        return undefined;
      },
      { ...minutes(4), everyMs: 2000 },
    );
  }
}
