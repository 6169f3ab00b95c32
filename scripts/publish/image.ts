// The S3 image in the registry. It has one tag for each build, and one for each channel.
import { channels } from "#features/lifecycle/releases/channels.ts";
import { run } from "../package/run.ts";
import { plainName } from "../release/releases.ts";
import type { Repository } from "../release/repository.ts";
import { type Github, workflowVariable } from "./github.ts";

/** A registry accepts only lower-case names. */
export function imageOf({ repository }: Github, tag: string): string {
  return `${workflowVariable("REGISTRY")}/${repository.toLowerCase()}/microceph-s3:${plainName(tag)}`;
}

function copy(from: string, to: string): void {
  run("skopeo", ["copy", "--quiet", "--retry-times=3", from, `docker://${to}`]);
}

export function pushImage(github: Github, archive: string, build: string): void {
  copy(`docker-archive:${archive}`, imageOf(github, build));
}

export function tagChannelImages(github: Github, repository: Repository): void {
  for (const channel of channels) {
    const build = repository.newest(channel)?.version;
    if (build !== undefined) copy(`docker://${imageOf(github, build)}`, imageOf(github, channel));
  }
}
