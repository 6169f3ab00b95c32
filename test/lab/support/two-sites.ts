import type { ReplicatedPool } from "../../../src/features/protection/replication/contract.ts";
import { type LabCluster, minutes } from "./cluster.ts";

/** Each site is a cluster of one host. */
export const sites = ["n1", "n2"] as const;
export type Site = (typeof sites)[number];
export const siteNames = { n1: "simple", n2: "magical" } as const;
export const otherSite = (site: Site): Site => (site === "n1" ? "n2" : "n1");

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
