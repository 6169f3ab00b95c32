import { pino } from "pino";
import { CephChild } from "#ceph/command/ceph-child.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";

/** Runs a Ceph command that changes nothing, and returns its JSON reply. */
export type CephQuery = <T>(...args: string[]) => Promise<T>;

const queryTimeoutMs = 30_000;

/**
 * One `ceph` process on a lab host that answers many queries. Starting `ceph` for each poll would take processor time
 * from the cluster that the test waits for. The process starts with the first query, and again after it has failed.
 */
export class CephConnection {
  readonly #child: CephChild;

  /** @param holder the process that holds the host's namespaces */
  constructor(holder: number) {
    // Outside the host's PID namespace nsenter does not fork, so killing it ends the session with Ceph at once.
    const enter = ["--target", String(holder), "--net", "--mount", "--uts", "--"];
    const conf = `${nodeStateDir}/conf/ceph.conf`;
    const ceph = ["ceph", "-c", conf, "-f", "json", "--connect-timeout", "20", "--admin_socket="];
    this.#child = new CephChild({ argv: ["nsenter", ...enter, ...ceph] }, { log: pino({ level: "silent" }) });
  }

  readonly query: CephQuery = async <T>(...args: string[]) =>
    (await this.#child.run(args, { deadlineMs: queryTimeoutMs, answers: true })) as T;

  [Symbol.asyncDispose](): Promise<void> {
    return this.#child.stop();
  }
}
