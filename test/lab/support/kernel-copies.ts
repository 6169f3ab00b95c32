import { expect } from "vitest";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";

/** What is copied: one file that stays open throughout, and a tree whose files are created one after another. */
const sources = ["video", "album"] as const;

interface Copy {
  readonly source: string;
  readonly target: string;
  /** What `cp` has printed, followed by its exit code. It is empty while `cp` runs without an error. */
  readonly log: string;
}

/** Runs `cp` in a virtual machine, to several mounts at once. */
export class KernelCopies {
  readonly #client: DebianMachine;
  readonly #copies: readonly Copy[];

  constructor(client: DebianMachine, mounts: readonly string[]) {
    this.#client = client;
    this.#copies = mounts.flatMap((mount, index) =>
      sources.map((source) => ({
        source: `/root/${source}`,
        target: `${mount}/${index}-${source}`,
        log: `/run/copy-${index}-${source}.log`,
      })),
    );
  }

  /**
   * Starts the copies, and returns when each mount's connection has delivered a part of its data. The link is then so
   * slow that the copies last until `finish` is called.
   */
  async start(): Promise<void> {
    const limit = (verb: string, rate: string): string =>
      `tc qdisc ${verb} dev eth0 root tbf rate ${rate} burst 128k latency 200ms`;
    const busyConnections = "ss -Hti | grep -cE 'bytes_acked:([6-9][0-9]{6}|[0-9]{8,})'";
    const copies = this.#copies.map(
      ({ source, target, log }) => `(set +e; cp -r ${source} ${target}; echo "exit code $?") >${log} 2>&1 &`,
    );
    await this.#client.ok(`set -e
      head -c 24000001 /dev/urandom >/root/video
      mkdir /root/album
      head -c 12000000 /dev/urandom | split -b 300001 - /root/album/
      # The kernel would otherwise keep a whole file in memory until it is closed.
      sysctl -q vm.dirty_bytes=32000000 vm.dirty_background_bytes=2000000
      ${limit("add", "16mbit")}
      ${copies.join("\n")}
      until [ "$(${busyConnections})" -ge ${this.#copies.length / sources.length} ]; do sleep 0.3; done
      ${limit("change", "1mbit")}`);
    expect(await this.#client.ok(`cat ${this.#logs}`)).toBe("");
  }

  /** Restores the link's speed, and waits until every `cp` has exited. Returns the output of each, by its target. */
  async finish(): Promise<Record<string, string>> {
    await this.#client.ok("tc qdisc delete dev eth0 root");
    await this.#client.run(
      `timeout 240 sh -c 'while [ -n "$(grep -L "^exit code" ${this.#logs})" ]; do sleep 1; done'`,
    );
    const results: Record<string, string> = {};
    for (const { target, log } of this.#copies)
      results[target] = (await this.#client.ok(`cat ${log}`)).trim();
    return results;
  }

  /** The targets whose checksums differ from those of their sources. Mount again first, so that no cache answers. */
  async damaged(): Promise<string[]> {
    const checksum = async (path: string): Promise<string> =>
      (await this.#client.run(`find ${path} -type f | sort | xargs cksum | cut -d ' ' -f 1,2`)).output;
    const damaged: string[] = [];
    for (const { source, target } of this.#copies)
      if ((await checksum(source)) !== (await checksum(target))) damaged.push(target);
    return damaged;
  }

  get #logs(): string {
    return this.#copies.map(({ log }) => log).join(" ");
  }
}
