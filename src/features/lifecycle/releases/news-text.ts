import { execFile } from "node:child_process";
import { runningBuild } from "../../../version/build.ts";
import { buildPattern } from "../../../version/build-order.ts";
import { shortBuild, whatIsNew } from "../../../version/build-text.ts";

/** What a build changes in comparison with the build on this host; empty if that is unknown. */
export function newsText(build: string, present: string | null = runningBuild): string {
  const lines = whatIsNew(present, build).map((sentence) => `- ${sentence}\n`);
  return lines.length === 0 ? "" : `New in ${shortBuild(build)}:\n${lines.join("")}`;
}

/** The same for a package file. */
export async function packageNewsText(path: string, present: string | null = runningBuild): Promise<string> {
  // `runProgram` would add its library to the start of every command.
  const build = await new Promise<string>((resolve) => {
    execFile("dpkg-deb", ["--field", path, "Version"], { timeout: 60_000 }, (error, stdout) =>
      resolve(error === null ? stdout.trim() : ""),
    );
  });
  return buildPattern.test(build)
    ? newsText(build, present)
    : `Warning: ${path} is not a readable Debian package.\n`;
}
