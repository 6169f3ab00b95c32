import { runningBuild } from "#version/build.ts";
import { shortBuild, whatIsNew } from "#version/build-text.ts";

/** What a build changes in comparison with the build on this host; empty if that is unknown. */
export function newsText(build: string): string {
  const lines = whatIsNew(runningBuild, build).map((sentence) => `- ${sentence}\n`);
  return lines.length === 0 ? "" : `New in ${shortBuild(build)}:\n${lines.join("")}`;
}
