// A test that is killed cannot remove its stock machines, whose files take gigabytes. The next test removes them.
import { existsSync, globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { waitUntil } from "#process/wait-until.ts";
import { startTime } from "#scripts/lab/processes.ts";
import { capture, run } from "#scripts/lab/run.ts";

/** The directory in which the networks keep their files. */
export const trialDirectory = process.env.MICROCEPH_TRIAL ?? "/var/tmp";

/** The prefix of a network's namespaces, control groups and directory. It names the process that owns the network. */
export const networkName = (pid: number): string => `mcstock${pid}`;

/** The mount point of the control groups, version 2. */
export function controlGroups(): string {
  const mount = /^\S+ (\S+) cgroup2 /m.exec(readFileSync("/proc/mounts", "utf8"))?.[1];
  if (mount === undefined) throw new Error("stock machines need control groups of version 2");
  return mount;
}

/** Removes a control group and the groups below it. */
export async function removeControlGroup(path: string): Promise<void> {
  await capture("find", [path, "-depth", "-type", "d", "-exec", "rmdir", "{}", ";"]);
}

async function killMachine(group: string): Promise<void> {
  await capture("sh", ["-c", 'echo 1 >"$0/cgroup.kill"', group]);
  const isRemoved = async (): Promise<true | undefined> => {
    await removeControlGroup(group);
    return existsSync(group) ? undefined : true;
  };
  await waitUntil(`the processes in ${group} to exit`, isRemoved, { deadlineMs: 60_000, intervalMs: 200 });
}

/** Removes the namespaces, control groups and files of every network whose process has ended. */
export async function removeAbandonedNetworks(): Promise<void> {
  for (const directory of globSync(join(trialDirectory, "mcstock[0-9]*-*"))) {
    const pid = Number.parseInt(basename(directory).slice("mcstock".length), 10);
    if (startTime(pid) !== undefined) continue;
    const name = networkName(pid);
    for (const group of globSync(join(controlGroups(), `${name}-n*`))) await killMachine(group);
    for (const namespace of globSync([name, `${name}-*`], { cwd: "/run/netns" }))
      await capture("ip", ["netns", "delete", namespace]);
    await run("rm", ["-rf", "--one-file-system", directory], { deadlineMs: 5 * 60_000 });
  }
}
