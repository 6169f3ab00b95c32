import { counted } from "#ids/counted.ts";
import { minDomains } from "./failure-domain.ts";
import type { RuleShape } from "./rule-names.ts";

/** Each object is split into `k` data shards and `m` parity shards. Any `k` of them restore it. */
export interface ErasureProfile {
  readonly k: number;
  readonly m: number;
}

export type Spread = Pick<RuleShape, "domain" | "pairs">;

/**
 * The highest `k` of an automatically chosen erasure-coding profile. More data shards would save little additional
 * space, and would make every write and repair slower.
 */
const mostAutomaticDataShards = 4;

export function profileText({ k, m }: ErasureProfile): string {
  return `${k}+${m}`;
}

/** Ceph's `min_size`: writes need one shard more than reads, unless there is only one parity shard. */
export function minShards({ k, m }: ErasureProfile): number {
  return k + Math.min(1, m - 1);
}

/**
 * The most economical profile that keeps I/O running, with redundancy left, when one host is lost; null if there is
 * none. `disks` is the number of disks of each host.
 */
export function automaticProfile(disks: readonly number[]): ErasureProfile | null {
  if (disks.length > minDomains) return { k: Math.min(mostAutomaticDataShards, disks.length - 2), m: 2 };
  const paired = { k: 3, m: 3 };
  return spreadOf(paired, disks)?.pairs === undefined ? null : paired;
}

/** How the shards of a profile are spread over these hosts; null if the hosts cannot hold them safely. */
export function spreadOf({ k, m }: ErasureProfile, disks: readonly number[]): Spread | null {
  const shards = k + m;
  if (disks.length >= shards) return { domain: "host" };
  if (disks.length < minDomains) {
    return disks.reduce((sum, count) => sum + count, 0) >= shards ? { domain: "osd" } : null;
  }
  // There are fewer hosts than shards, so each host must store two shards. Every host then needs two disks, because
  // CRUSH may choose any host. At least three parity shards are needed: a failed host makes two shards unavailable, and
  // Ceph accepts writes only while one spare shard remains.
  const fitsPairs =
    shards % 2 === 0 && m >= 3 && disks.length >= shards / 2 && disks.every((count) => count >= 2);
  return fitsPairs ? { domain: "host", pairs: shards / 2 } : null;
}

/**
 * Explains to the user why these hosts cannot hold the profile's shards, for when `spreadOf` returns null. `kind` names
 * the disks, such as "hdd disks".
 */
export function shortageText(profile: ErasureProfile, disks: readonly number[], kind: string): string {
  const shards = profile.k + profile.m;
  const total = disks.reduce((sum, count) => sum + count, 0);
  return disks.length < minDomains
    ? `erasure coding ${profileText(profile)} needs ${shards} ${kind}, but the cluster has ${total}`
    : `erasure coding ${profileText(profile)} needs ${kind} on ${shards} hosts to keep working when one host fails, but the cluster has ${kind} on only ${counted(disks.length, "host")}`;
}

/**
 * Whether a new pool may use `allow_ec_optimizations`, which can never be turned off. The option crashed OSDs before
 * Ceph 20.2.3. `versions` are those of all OSDs, such as `20.2.4`.
 */
export function allowsOptimizations(requiredRelease: string, versions: readonly string[]): boolean {
  const isFixed = (version: string): boolean => {
    const [major = 0, minor = 0, patch = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
    return major > 20 || (major === 20 && minor >= 2 && patch >= 3);
  };
  // Ceph names its releases in alphabetical order.
  const isRequired = requiredRelease !== "unknown" && requiredRelease >= "tentacle";
  return isRequired && versions.length > 0 && versions.every(isFixed);
}
