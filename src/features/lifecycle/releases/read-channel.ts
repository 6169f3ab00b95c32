import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { packagedRuntime } from "#process/runtime.ts";
import { runningBuild } from "#version/build.ts";
import { compareBuilds, isEarlierBuild } from "#version/build-order.ts";
import { addedFixes, type Channel, listPaths } from "./channels.ts";
import type { ChannelState, TrustedSource } from "./contract.ts";
import { FileStore } from "./file-store.ts";
import { originAt } from "./origins.ts";
import { type Release, releaseList, type SecurityFixes, securityFixes } from "./release-list.ts";
import { verifyIndex } from "./signature.ts";

/** An index has about 1.5 KB. It is stored in the document, whose entries end at 64 KiB. */
const maxIndexBytes = 12 * 1024;
const maxReleases = 32;

/** Reads a channel from the repository, and stores its list. Throws UPDATE_UNREACHABLE, UPDATE_UNVERIFIED or DISK_FULL. */
export async function readReleases(
  { location, key }: TrustedSource,
  channel: Channel,
  stateDir: string,
  signal: AbortSignal,
): Promise<Omit<ChannelState, "releases"> & { readonly releases: Release[] }> {
  const inRelease = await readIndex(`${location}/dists/${channel}/InRelease`, signal);
  const { list, signedAt } = await verifyIndex({ channel, inRelease }, key, stateDir, signal);
  const origins = listPaths(channel, list.sha256).map((path) => originAt(`${location}/${path}`));
  const path = await new FileStore(stateDir).obtain({ type: "json", ...list }, async () => origins, signal);
  return { index: { channel, inRelease, list: list.sha256 }, signedAt, releases: await readList(path) };
}

/** Like `readReleases`, with the summaries that the document stores. */
export async function readChannel(
  source: TrustedSource,
  channel: Channel,
  stateDir: string,
  signal: AbortSignal,
): Promise<ChannelState> {
  const { index, signedAt, releases } = await readReleases(source, channel, stateDir, signal);
  const installed = await installedFixes();
  return {
    index,
    signedAt,
    releases: releases.slice(0, maxReleases).map((release) => ({
      build: release.version,
      ceph: release.ceph,
      etcd: release.etcd,
      packages: release.packages.map(({ architecture, size, sha256 }) => ({ architecture, size, sha256 })),
      securityFixes: countFixes(release, releases, runningBuild, installed),
    })),
  };
}

/** Parses a verified list, newest release first. Throws UPDATE_UNVERIFIED. */
export async function readList(path: string): Promise<Release[]> {
  const text = await readFile(path, "utf8");
  try {
    return releaseList.parse(JSON.parse(text)).sort((a, b) => compareBuilds(b.version, a.version));
  } catch (cause) {
    throw new MicrocephError(
      "UPDATE_UNVERIFIED",
      "this version cannot read the repository's list of releases",
      {
        cause,
        hint: "Install the newest package with apt on each member.",
      },
    );
  }
}

async function readIndex(location: string, signal: AbortSignal): Promise<string> {
  let text = "";
  try {
    for await (const chunk of originAt(location).read(0, signal)) {
      text += Buffer.from(chunk).toString("latin1");
      if (text.length > maxIndexBytes) throw new Error("the file is too large to be the index of a channel");
    }
  } catch (error) {
    throw new MicrocephError("UPDATE_UNREACHABLE", `cannot read ${location}: ${messageOf(error)}`);
  }
  return text;
}

/** Empty if the package has no runtime, or was built before runtimes listed their fixes. */
async function installedFixes(): Promise<SecurityFixes> {
  const runtime = packagedRuntime();
  if (runtime === null) return {};
  return readFile(join(runtime.prefix, "security-fixes.json"), "utf8")
    .then((text) => securityFixes.parse(JSON.parse(text)))
    .catch(() => ({}));
}

/**
 * The number of CVE IDs that a release fixes and the installed build does not. The installed list of fixes also covers
 * the releases in between that the channel no longer has.
 */
export function countFixes(
  release: Release,
  releases: readonly Release[],
  build: string | null,
  installed: SecurityFixes,
): number {
  const isNew = ({ version }: Release): boolean => build === null || isEarlierBuild(build, version);
  if (!isNew(release)) return 0;
  const fixes: SecurityFixes[] = [
    ...release.packages.map(({ knownFixes }) => addedFixes(installed, knownFixes)),
    ...releases
      .filter((one) => isNew(one) && !isEarlierBuild(release.version, one.version))
      .flatMap(({ packages }) => packages.map(({ newFixes }) => newFixes ?? {})),
  ];
  return new Set(fixes.flatMap((bySource) => Object.values(bySource).flat())).size;
}
