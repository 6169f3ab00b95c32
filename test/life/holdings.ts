// The data and the snapshot policies that the owner has, and the check that no step has cost any of them.
import { type Observation, outageWithout } from "./observation.ts";
import type { Owner } from "./owner.ts";
import { Violation } from "./world.ts";

export interface HeldImage {
  readonly pool: string;
  readonly dataPool: string;
  /** `POOL/NAME` of the image from which this one was cloned; null for a flattened clone and for any other image. */
  parent: string | null;
  checksum: string | null;
  /** The checksum of each snapshot, without the scheduled ones. */
  readonly snapshots: Map<string, string | null>;
}

/** The newest backup, with the checksums that its images had at that time. */
export interface HeldBackup {
  readonly host: string;
  readonly url: string;
  readonly id: string;
  readonly images: readonly {
    readonly spec: string;
    readonly pool: string;
    readonly checksum: string | null;
  }[];
}

export class Holdings {
  /** By `POOL/NAME`. */
  readonly images = new Map<string, HeldImage>();
  /** Each bucket holds one object. */
  readonly buckets = new Map<string, { readonly user: string; readonly isLocked: boolean }>();
  /** The targets that have a snapshot policy. */
  readonly policies = new Set<string>();
  backup: HeldBackup | null = null;

  /** The images in other pools that need this pool. */
  dependentsOf(pool: string): string[] {
    return [...this.images].flatMap(([spec, image]) =>
      image.pool !== pool && (image.dataPool === pool || image.parent?.startsWith(`${pool}/`)) ? spec : [],
    );
  }

  /** The removal of a pool names the pool's own images, and nothing else. */
  forgetPool(pool: string): void {
    for (const [spec, image] of this.images) {
      if (image.pool !== pool) continue;
      this.images.delete(spec);
      this.policies.delete(`image:${spec}`);
    }
  }
}

/** The owner works with data only while the cluster has no fault. On real Ceph, a blocked read would never return. */
export function isServing(owner: Owner, seen: Observation): boolean {
  return !owner.hasFault && outageWithout(seen, []) === null;
}

export async function checkPolicies(owner: Owner): Promise<void> {
  const listed = (await owner.read<{ target: string }[]>("snapshotPolicies")).map(({ target }) => target);
  const ended = [...owner.holdings.policies].find((target) => !listed.includes(target));
  if (ended !== undefined)
    throw new Violation("protection ended without a removal", `the policy of ${ended}`);
  const left = listed.find((target) => !owner.holdings.policies.has(target));
  if (left !== undefined) throw new Violation("a policy outlives its removal", `the policy of ${left}`);
}

/** Reads all data as a client does. */
export async function checkHoldings(owner: Owner): Promise<void> {
  const { world, holdings } = owner;
  const rule = "data was destroyed that no command named";
  for (const [spec, { checksum, snapshots }] of holdings.images) {
    const states = [[spec, checksum], ...[...snapshots].map(([name, sum]) => [`${spec}@${name}`, sum])];
    for (const [name, expected] of states) {
      const found = await world.checksum(name ?? "");
      if (found === null || found !== expected)
        throw new Violation(
          rule,
          `the image ${name} ${found === null ? "cannot be read" : "has other contents"}`,
        );
    }
  }
  for (const [bucket, { isLocked }] of holdings.buckets) {
    if (world.simulator?.hasObject(bucket)) continue;
    throw new Violation(
      isLocked ? "a locked object was deleted" : rule,
      `the object in the bucket ${bucket}`,
    );
  }
  await checkPolicies(owner);
}
