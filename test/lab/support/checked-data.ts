import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { enterArguments, nodeEnvironment } from "#scripts/lab/enter.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

/** The size of each object that `CheckedData.write` stores; it matches `checked-data.py`. */
const objectBytes = 512 * 1024;

function clientCommand(verb: string, parameters: object): string[] {
  return ["python3", join(import.meta.dirname, "checked-data.py"), verb, JSON.stringify(parameters)];
}

/** A command in the JSON form that Ceph's monitors accept, such as `{ prefix: "osd set", key: "noout" }`. */
export type MonitorCommand = { readonly prefix: string } & Readonly<Record<string, unknown>>;

/** Runs the commands in order over one connection, which is much cheaper than one `ceph` process for each. */
export async function monitorCommands(
  lab: Lab,
  node: string,
  requests: readonly MonitorCommand[],
): Promise<unknown[]> {
  return (await lab.json(node, clientCommand("commands", { requests }), minutes(3))) as unknown[];
}

/** Starts `count` writes to different objects at once, and returns how many of them completed in time. */
export async function completedWrites(
  lab: Lab,
  node: string,
  pool: string,
  { count, timeoutMs }: { readonly count: number; readonly timeoutMs: number },
): Promise<number> {
  const command = clientCommand("probe", { pool, count, seconds: timeoutMs / 1000 });
  return (await lab.json(node, command, { deadlineMs: timeoutMs + 120_000 })) as number;
}

export interface WriterReport {
  readonly writes: number;
  /** The longest wait for one write, including a write that was still blocked at the end. */
  readonly longestStallMs: number;
  /** The highest usage of any OSD while the writer ran, from 0 to 1, sampled every second. */
  readonly fullestRatio: number;
  /** Writes that failed or were read back with the wrong content. */
  readonly errors: readonly string[];
}

export interface BackgroundWriter {
  stop(): Promise<WriterReport>;
}

/** Writes objects whose content can be verified later, through a client on one node of a lab. */
export class CheckedData {
  readonly #lab: Lab;
  readonly #node: string;
  /** The number of acknowledged objects in each pool. */
  readonly #counts: Record<string, number> = {};

  constructor(lab: Lab, node: string) {
    this.#lab = lab;
    this.#node = node;
  }

  /** Adds data to a pool, and stops early if the pool becomes full. Returns the bytes that were acknowledged. */
  async write(pool: string, bytes: number): Promise<number> {
    const first = this.#counts[pool] ?? 0;
    const command = clientCommand("fill", { pool, first, count: Math.ceil(bytes / objectBytes) });
    const written = (await this.#lab.json(this.#node, command, minutes(6))) as number;
    this.#counts[pool] = first + written;
    return written * objectBytes;
  }

  /** Reads every acknowledged object, and throws if one is missing or has the wrong content. */
  async verify(): Promise<void> {
    const command = clientCommand("verify", { counts: this.#counts });
    const wrong = (await this.#lab.json(this.#node, command, minutes(4))) as string[];
    if (wrong.length > 0)
      throw new Error(`${wrong.length} damaged objects: ${wrong.slice(0, 10).join("; ")}`);
  }

  /** Overwrites a few small objects in each pool about ten times a second, so the pools do not grow. */
  async startWriter(pools: readonly string[]): Promise<BackgroundWriter> {
    const { holder } = this.#lab.hosts.node(this.#node);
    const command = clientCommand("keep-writing", { pools });
    const child = spawn("nsenter", enterArguments(holder, command, "/"), { env: nodeEnvironment() });
    let stderr = "";
    child.stderr.on("data", (part: Buffer) => {
      stderr = `${stderr}${part}`.slice(-2000);
    });
    // A writer that has exited is reported when its next line is read.
    child.stdin.on("error", () => undefined);
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const nextLine = async (): Promise<string> => {
      const { done, value } = await lines.next();
      if (done) throw new Error(`the background writer exited: ${stderr}`);
      return value;
    };
    await nextLine();
    return {
      stop: async () => {
        child.stdin.end();
        return JSON.parse(await nextLine()) as WriterReport;
      },
    };
  }
}
