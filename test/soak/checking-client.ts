import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "#errors/microceph-error.ts";
import { withDeadline } from "#process/deadline.ts";
import { enterArguments, nodeEnvironment } from "#scripts/lab/enter.ts";
import type { Random } from "#test/support/virtual-time.ts";
import { Ledger } from "./ledger.ts";

export const clientKinds = ["rados", "rbd", "cephfs", "s3", "nfs", "smb"] as const;
export type ClientKind = (typeof clientKinds)[number];

/** With so many blocks a client only overwrites, so that no run fills the lab's disks. */
export const mostBlocks = 8192;
const pauseMs = 200;
const patience = { deadlineMs: 300_000 };

export interface ClientOptions {
  readonly kind: ClientKind;
  /** Of the lab host on which it runs. */
  readonly holder: number;
  readonly args: readonly string[];
  readonly random: Random;
}

interface Session {
  /** The bytes of the answer; null: the request failed. Throws when the program ends or hangs. */
  ask(request: string): Promise<Buffer | null>;
  end(): Promise<unknown>;
}

/** Writes and overwrites blocks through one of Ceph's interfaces, and checks each that it reads. */
export class CheckingClient {
  readonly kind: ClientKind;
  readonly counts = { written: 0, read: 0, failed: 0 };
  readonly violations: string[] = [];
  /** When each write was acknowledged, by `performance.now()`. */
  readonly served: number[] = [];
  lastError = "";
  readonly #options: ClientOptions;
  readonly #ledger = new Ledger();

  constructor(options: ClientOptions) {
    this.kind = options.kind;
    this.#options = options;
  }

  work(until: AbortSignal): Promise<void> {
    const { random } = this.#options;
    const anyKey = (): number => random.whole(0, this.#ledger.size - 1);
    return this.#inSession(async (session) => {
      while (!until.aborted) {
        const { size } = this.#ledger;
        const key = size < mostBlocks && random.chance(0.5) ? size : anyKey();
        const { content, acknowledged } = this.#ledger.begin(key);
        if ((await session.ask(`put ${key} ${content.toString("base64")}`)) !== null) {
          acknowledged();
          this.counts.written += 1;
          this.served.push(performance.now());
          await this.#check(session, anyKey());
        }
        await delay(pauseMs);
      }
    });
  }

  /** Every block, by a new process that remembers nothing. */
  readAll(): Promise<void> {
    return this.#inSession(async (session) => {
      for (let key = 0; key < this.#ledger.size; key += 1) {
        for (let tries = 1; !(await this.#check(session, key)); tries += 1) {
          if (tries === 5) throw new Error(`block ${key} cannot be read: ${this.lastError}`);
        }
      }
    });
  }

  /** Whether there was an answer to judge. */
  async #check(session: Session, key: number): Promise<boolean> {
    const read = await session.ask(`get ${key}`);
    if (read === null) return false;
    this.counts.read += 1;
    const wrong = this.#ledger.judge(key, read);
    if (wrong !== null) this.violations.push(`${this.kind}: ${wrong}`);
    return true;
  }

  async #inSession(work: (session: Session) => Promise<void>): Promise<void> {
    const session = this.#open();
    const failed = (error: unknown): void => void this.violations.push(`${this.kind}: ${messageOf(error)}`);
    await work(session).catch(failed);
    await session.end().catch(failed);
  }

  #open(): Session {
    const { kind, holder, args } = this.#options;
    const command =
      kind === "nfs"
        ? [process.execPath, join(import.meta.dirname, "nfs-client.ts"), ...args]
        : ["python3", join(import.meta.dirname, "client.py"), kind, ...args];
    const child = spawn("nsenter", enterArguments(holder, command, "/"), {
      env: nodeEnvironment(),
      // Ctrl-C ends the faults, not the checks. The client ends with its input, or with its host.
      detached: true,
    });
    const closed = new Promise((resolve) => child.once("close", resolve).once("error", resolve));
    let said = "";
    child.stderr.on("data", (part: Buffer) => {
      said = `${said}${part}`.slice(-2000);
    });
    // That it ended shows when its answer is read.
    child.stdin.on("error", () => undefined);
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    return {
      ask: async (request) => {
        child.stdin.write(`${request}\n`);
        const { done, value } = await withDeadline(patience, "a request", () => lines.next());
        if (done) throw new Error(`the client ended: ${said}`);
        if (value.startsWith("ok")) return Buffer.from(value.slice("ok ".length), "base64");
        this.counts.failed += 1;
        this.lastError = value;
        return null;
      },
      end: () => {
        child.stdin.end();
        return withDeadline(patience, "closing", () => closed);
      },
    };
  }
}
