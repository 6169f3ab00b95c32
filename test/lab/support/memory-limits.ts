import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { rmdir } from "node:fs/promises";
import { join } from "node:path";
import type { Lab } from "./lab.ts";

/** The memory controller is in one of the two hierarchies (cgroups(7)). */
const hierarchies = {
  v1: {
    root: "/sys/fs/cgroup/memory",
    mount:
      "mount -t tmpfs tmpfs /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory; mount -t cgroup -o memory cgroup /sys/fs/cgroup/memory",
    limit: "memory.limit_in_bytes",
    unlimited: "-1",
    peak: "memory.max_usage_in_bytes",
    events: "memory.oom_control",
    anonymous: "total_rss",
  },
  v2: {
    root: "/sys/fs/cgroup",
    mount: "mount -t cgroup2 cgroup2 /sys/fs/cgroup",
    limit: "memory.max",
    unlimited: "max",
    peak: "memory.peak",
    events: "memory.events",
    anonymous: "anon",
  },
};

/**
 * Puts microcephd and all daemons of a lab host into a control group with a memory limit. Commands that a test runs on
 * the host stay outside the group. It needs root.
 */
export class MemoryLimits {
  readonly #lab: Lab;
  readonly #files = existsSync(hierarchies.v1.root) ? hierarchies.v1 : hierarchies.v2;
  readonly #nodes: string[] = [];

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  /** Starts the daemon of a bare host under a limit. From here on, `lab.start` works only for such hosts. */
  async start(node: string, bytes: number | null): Promise<void> {
    mkdirSync(this.#group(node), { recursive: true });
    this.#nodes.push(node);
    this.setLimit(node, bytes);
    await this.#lab.run(node, [
      "sh",
      "-ec",
      `${this.#files.mount}; ln -s "$1" /dev/cgroup`,
      "sh",
      this.#group(node),
    ]);
    process.env.MICROCEPH_LAB_DAEMON = join(import.meta.dirname, "microcephd-in-cgroup.sh");
    await this.#lab.start(node);
  }

  setLimit(node: string, bytes: number | null): void {
    writeFileSync(
      join(this.#group(node), this.#files.limit),
      bytes === null ? this.#files.unlimited : String(bytes),
    );
  }

  /** The memory that the kernel cannot reclaim without swap. */
  anonymousBytes(node: string): number {
    return this.#counter(node, "memory.stat", this.#files.anonymous);
  }

  /** The kernel's own maximum, which includes the page cache. */
  peakBytes(node: string): number {
    return Number(readFileSync(join(this.#group(node), this.#files.peak), "utf8"));
  }

  oomKills(node: string): number {
    return this.#counter(node, this.#files.events, "oom_kill");
  }

  /** Takes the lab down and removes its control groups. */
  async down(): Promise<void> {
    delete process.env.MICROCEPH_LAB_DAEMON;
    await this.#lab.down();
    await Promise.all(this.#nodes.map((node) => rmdir(this.#group(node))));
  }

  /** With version 1 the group is nested in that of this process. Version 2 forbids that for a group with processes. */
  #group(node: string): string {
    const own = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "";
    return join(this.#files.root, own, `microceph-${this.#lab.hosts.name}-${node}`);
  }

  #counter(node: string, file: string, name: string): number {
    const text = readFileSync(join(this.#group(node), file), "utf8");
    return Number(new RegExp(`^${name} (\\d+)$`, "m").exec(text)?.[1]);
  }
}
