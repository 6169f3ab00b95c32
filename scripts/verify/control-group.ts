// A lab's daemons leave the process tree of their test, but not its control group (cgroups(7), version 2). The group
// therefore counts their processor time.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

/** The path that a group of this name has below the group of this process; null without version 2. */
export function groupPath(name: string): string | null {
  const mount = /^\S+ (\S+) cgroup2 /m.exec(readFileSync("/proc/mounts", "utf8"))?.[1];
  const own = /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
  return mount === undefined || own === undefined ? null : join(mount, own, name);
}

/** Creates the group and moves a process into it. Returns false if the machine does not allow that. */
export function enterGroup(path: string, pid: number): boolean {
  try {
    mkdirSync(path);
    writeFileSync(join(path, "cgroup.procs"), String(pid));
    return true;
  } catch {
    return false;
  }
}

export function cpuSecondsOf(path: string): number | null {
  const microseconds = /^usage_usec (\d+)$/m.exec(readFileSync(join(path, "cpu.stat"), "utf8"))?.[1];
  return microseconds === undefined ? null : Math.round(Number(microseconds) / 1e6);
}

/** Kills the processes in the group and removes the group. Gives up on processes that do not end within ten seconds. */
export async function removeGroup(path: string): Promise<void> {
  for (let attempt = 0; attempt < 100 && existsSync(path); attempt += 1) {
    try {
      if (existsSync(join(path, "cgroup.kill"))) writeFileSync(join(path, "cgroup.kill"), "1");
      rmdirSync(path);
    } catch {
      await delay(100);
    }
  }
}
