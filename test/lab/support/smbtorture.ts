import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";
import { passwordOf } from "./smb-client.ts";

/** A share that the user alice may write to, and that no other case uses at the same time. */
export interface TortureShare {
  readonly name: string;
  readonly port: number;
  /** The share's files on the server. Some cases of `vfs.fruit` inspect them there. */
  readonly directory: string;
}

export interface TortureResult {
  readonly outcome: "passed" | "failed" | "skipped";
  readonly output: string;
  readonly seconds: number;
}

/** These only measure speed, hold a file open until somebody stops them, or wait for ever without a module of Samba's tests. */
const notTests = /\bbench|\.hold-|\.aio_delay\.|\.change_notify_disabled\./;
const caseTimeoutSeconds = 900;

/** Runs cases of Samba's smbtorture on the host of the server, each in a process of its own. */
export class Smbtorture {
  readonly #lab: Lab;
  readonly #node: string;

  constructor(lab: Lab, node: string) {
    this.#lab = lab;
    this.#node = node;
  }

  /** All cases of the suites `smb2` and `vfs.fruit`. */
  async cases(): Promise<string[]> {
    // Each line repeats the name of the case: `smb2.SUITE.CASE.CASE`. Some names contain spaces or dots.
    const lines = (await this.#lab.run(this.#node, ["smbtorture", "--list"])).split("\n");
    return lines
      .filter((line) => /^(?:smb2|vfs\.fruit)\./.test(line) && !notTests.test(line))
      .map((line) => line.replace(/\.(.+)\.\1$/, ".$1"));
  }

  async run(name: string, share: TortureShare): Promise<TortureResult> {
    const options = [
      ...[
        "--configfile=/dev/null",
        "--user=alice",
        `--smb-ports=${share.port}`,
        "--basedir=/run",
        "--seed=1",
      ],
      `--option=torture:localdir=${share.directory}`,
      // By default, one case opens 65,520 files.
      "--option=torture:maxopenfiles=2000",
    ];
    const command = ["timeout", String(caseTimeoutSeconds), "smbtorture", `//127.0.0.1/${share.name}`];
    const environment = ["env", `PASSWD=${passwordOf("alice")}`, "LANG=C.UTF-8"];
    const start = performance.now();
    const { exitCode, stdout, stderr } = await this.#lab.exec(
      this.#node,
      [...environment, ...command, ...options, name],
      minutes(20),
    );
    const seconds = (performance.now() - start) / 1000;
    // The files that a case leaves behind could disturb the next one.
    await this.#lab.exec(this.#node, ["find", share.directory, "-mindepth", "1", "-delete"], minutes(5));
    const isSkipped = /^skip: /m.test(stdout) && exitCode === 0;
    const outcome = isSkipped
      ? "skipped"
      : exitCode === 0 && /^success: /m.test(stdout)
        ? "passed"
        : "failed";
    return { outcome, output: `${stdout}${stderr}`.slice(-1500), seconds };
  }

  /** Many cases wait for timeouts, so one case runs on each of the shares at the same time. */
  async runAll(
    names: readonly string[],
    shares: readonly TortureShare[],
    report: (name: string, result: TortureResult) => void = () => undefined,
  ): Promise<Map<string, TortureResult>> {
    const results = new Map<string, TortureResult>();
    const waiting = names.values();
    await Promise.all(
      shares.map(async (share) => {
        for (const name of waiting) {
          const result = await this.run(name, share);
          results.set(name, result);
          report(name, result);
        }
      }),
    );
    return results;
  }
}
