import { automaticProfile, profileText, spreadOf } from "#ceph/plan/erasure.ts";
import { minDomains } from "#ceph/plan/failure-domain.ts";
import { fullSize } from "#ceph/plan/pool-profile.ts";
import { twoHostTarget } from "#ceph/plan/two-hosts.ts";
import type { ClassSpace } from "./contract.ts";
import { type Disk, totalBytes } from "./hardware.ts";

/** Ceph's default. */
const nearfullRatio = 0.85;

/**
 * The most bytes that each of `places` different failure domains can hold of the same data. A domain that is larger than
 * that cannot use its surplus. The disks that the advice is about do not exist in Ceph yet, and the balancer approaches
 * this bound, so the placement model is not asked.
 */
export function bytesPerPlace(capacities: readonly number[], places: number): number {
  if (capacities.length < places) return 0;
  const ascending = capacities.toSorted((a, b) => a - b);
  const bounds = Array.from({ length: places }, (_, capped) => {
    const others = ascending.slice(0, ascending.length - capped);
    return others.reduce((sum, bytes) => sum + bytes, 0) / (places - capped);
  });
  return Math.min(...bounds);
}

/** Estimates how much data one device class can store. `hosts` has one non-empty list of disks for each host. */
export function spaceOf(
  deviceClass: string,
  hosts: readonly (readonly Disk[])[],
  members: number,
): ClassSpace {
  const disks = hosts.flat();
  const counts = hosts.map(({ length }) => length);
  const capacities = hosts.map(totalBytes);
  const usable = (bytes: number): number => Math.floor(bytes * nearfullRatio);
  const isTwoHosts = members >= minDomains && hosts.length === 2 && counts.every((count) => count >= 2);
  const copies = isTwoHosts ? twoHostTarget.size : Math.min(fullSize, disks.length);
  const places = hosts.length >= minDomains ? capacities : disks.map(({ bytes }) => bytes);
  const replicated = isTwoHosts ? bytesPerPlace(capacities, 2) / 2 : bytesPerPlace(places, copies);
  const profile = automaticProfile(counts);
  const pairs = profile === null ? undefined : spreadOf(profile, counts)?.pairs;
  const shardBytes = (shards: number): number =>
    pairs === undefined ? bytesPerPlace(capacities, shards) : bytesPerPlace(capacities, pairs) / 2;
  return {
    class: deviceClass,
    hosts: hosts.length,
    disks: disks.length,
    raw_bytes: Math.floor(totalBytes(disks)),
    copies,
    replicated_bytes: usable(replicated),
    erasure: profile && {
      profile: profileText(profile),
      bytes: usable(profile.k * shardBytes(profile.k + profile.m)),
    },
  };
}
