import { execFile } from "node:child_process";
import { packagedRuntime } from "#process/runtime.ts";
import { runningBuild } from "./build.ts";
import { supportProblem, untestedNote } from "./program-support.ts";
import { meshProtocol } from "./protocol.ts";
import { productVersion } from "./version.ts";

const deadlineMs = 10_000;

/** Version that an installed program says of itself, `16.2.15`; undefined where it is not installed. */
function versionOf(program: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    execFile(program, ["--version"], { timeout: deadlineMs }, (_error, stdout) => {
      resolve(/\b\d+\.\d+\.\d+/.exec(stdout)?.[0]);
    });
  });
}

/**
 * What is installed on this node: the product, what it runs on, and what it speaks to others, one a line.
 * @param daemonBuild the build that the running daemon reports; undefined if no daemon was reached
 */
export async function installedVersions(daemonBuild?: string | null): Promise<string> {
  const packaged = packagedRuntime();
  const [ceph, etcd] = await Promise.all([
    packaged?.ceph ?? versionOf("ceph-mon"),
    packaged?.etcd ?? versionOf("etcd"),
  ]);
  const lines = [
    `microceph-mesh ${productVersion}`,
    `ceph ${ceph ?? "(not installed)"}`,
    `etcd ${etcd ?? "(not installed)"}`,
    `mesh protocol ${meshProtocol}`,
    `installed build ${runningBuild ?? "unknown"}`,
    ...(daemonBuild === undefined ? [] : [`running build ${daemonBuild ?? "unknown"}`]),
  ];
  const today = new Date().toISOString().slice(0, 10);
  for (const problem of [
    supportProblem("ceph", ceph ?? "", today),
    supportProblem("etcd", etcd ?? "", today),
    untestedNote(ceph ?? ""),
  ]) {
    if (problem !== undefined) lines.push(`warning: ${problem}`);
  }
  return `${lines.join("\n")}\n`;
}
