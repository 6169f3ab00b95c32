// What the job with the signing key does. Every run ends with the same idempotent steps, which complete an interrupted run.
import { globSync } from "node:fs";
import { basename, join } from "node:path";
import { channels } from "#features/lifecycle/releases/channels.ts";
import { sha256Of } from "../release/package-file.ts";
import { ReleaseError } from "../release/release-error.ts";
import { plainName } from "../release/releases.ts";
import type { SigningKey } from "../release/signing-key.ts";
import { builtPackages } from "./built-files.ts";
import type { Github } from "./github.ts";
import { HostedRepository } from "./hosted-repository.ts";
import { pushImage, tagChannelImages } from "./image.ts";
import { updateNotes } from "./notes.ts";
import { ReleaseFiles } from "./release-files.ts";
import { reportWaitingFix } from "./waiting-fix.ts";

export type Change =
  | { readonly type: "add"; readonly directory: string; readonly tag: string }
  | { readonly type: "promote"; readonly build: string }
  | { readonly type: "none" };

export async function publish(github: Github, key: SigningKey, change: Change, work: string): Promise<void> {
  const hosted = await HostedRepository.open(github, key, work);
  if (change.type === "add") await addBuild(github, hosted, change.directory, change.tag);
  if (change.type === "promote") await promote(hosted, change.build);
  await hosted.upload().catch(async (error: unknown) => {
    // The failed request may have left an index half replaced. Opening the repository completes the replacement.
    await HostedRepository.open(github, key, join(work, "again")).catch(() => undefined);
    throw error;
  });
  await reportWaitingFix(github, hosted.local);
  tagChannelImages(github, hosted.local);
  await updateNotes(github, hosted.local, sha256Of(key.keyring));
  for (const channel of channels)
    console.log(`${channel}: ${hosted.local.newest(channel)?.version ?? "no release"}`);
}

/** The sources become public before any binary does. */
async function addBuild(
  github: Github,
  hosted: HostedRepository,
  directory: string,
  tag: string,
): Promise<void> {
  const packages = builtPackages(directory, tag);
  const find = (pattern: string): string[] => {
    const paths = globSync(join(directory, pattern)).sort();
    if (paths.length > 0) return paths;
    throw new ReleaseError("PACKAGE_INVALID", `The build has left no file ${pattern}. Run all jobs again.`);
  };
  // Only a tag's first build has a stick. Its checksum is uploaded before the image.
  const stick = globSync(join(directory, "microceph-stick_*.img")).flatMap((path) => [
    `${path}.sha256`,
    path,
  ]);
  const attachments = [...find("sources_*.tar.*"), ...find("*.cdx.json"), ...stick];
  const [image = ""] = find("microceph-s3_*.tar");
  hosted.local.add(packages);
  const files = await ReleaseFiles.open(github, tag);
  for (const path of attachments) await files.put(plainName(basename(path)), path);
  pushImage(github, image, packages[0].version);
}

/** The maintainer names the build, because a scheduled run may have added a newer one since the maintainer tried it. */
async function promote(hosted: HostedRepository, build: string): Promise<void> {
  const releases = hosted.local.releases("edge");
  const release = releases.find(({ version }) => version === build);
  if (release === undefined) {
    const known = releases.map(({ version }) => version).join(", ") || "none";
    throw new ReleaseError(
      "USAGE",
      `The channel edge has no build "${build}". Run the workflow again with one of its builds: ${known}`,
    );
  }
  await hosted.downloadPackages(release);
  for (const channel of ["candidate", "stable"] as const) hosted.local.promote("edge", channel, release);
}
