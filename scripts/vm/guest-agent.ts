import { randomUUID } from "node:crypto";
import { createConnection, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { LabError } from "../lab/lab-error.ts";

export interface CommandResult {
  readonly code: number;
  /** Standard output and standard error together, up to 1 MB. */
  readonly output: string;
}

interface PendingCommand {
  readonly resolve: (result: CommandResult) => void;
  readonly reject: (error: Error) => void;
}

/** Linux limits one argument of a program to 128 KiB, and the agent passes the command as an argument of bash. */
const maxCommandBytes = 128 * 1024 - 1;

/**
 * A connection to agent.sh in a virtual machine. Commands run concurrently. QEMU serves one connection at a time, and
 * it holds back requests until the agent has started.
 */
export class GuestAgent {
  readonly #socket: Socket;
  readonly #pending = new Map<string, PendingCommand>();

  private constructor(socket: Socket) {
    this.#socket = socket;
    createInterface({ input: socket })
      .on("line", (line) => this.#receive(line))
      // The socket's close event follows every error.
      .on("error", () => undefined);
    socket.on("close", () => {
      for (const { reject } of this.#pending.values()) reject(stopped());
    });
  }

  /** Connects to QEMU's control socket, and waits for the socket to appear for as long as QEMU is running. */
  static async connect(path: string, isRunning: () => boolean): Promise<GuestAgent> {
    while (isRunning()) {
      const socket = createConnection(path);
      const connected = await new Promise<boolean>((done) => {
        socket.once("connect", () => done(true));
        socket.on("error", () => done(false));
      });
      if (connected) return new GuestAgent(socket);
      // QEMU does not announce that it has created the socket.
      await delay(50);
    }
    throw stopped();
  }

  /** Runs a bash script as root. After DEADLINE_EXCEEDED the script continues to run in the guest. */
  async run(command: string, deadlineMs: number): Promise<CommandResult> {
    if (Buffer.byteLength(command) > maxCommandBytes) {
      throw new LabError("USAGE", "a command for a virtual machine must be shorter than 128 KiB");
    }
    if (this.#socket.destroyed) throw stopped();
    const id = randomUUID();
    let timer: NodeJS.Timeout | undefined;
    try {
      return await new Promise<CommandResult>((resolve, reject) => {
        this.#pending.set(id, { resolve, reject });
        const message = `the guest did not finish this command in ${deadlineMs / 1000} s: ${command.slice(0, 200)}`;
        timer = setTimeout(() => reject(new LabError("DEADLINE_EXCEEDED", message)), deadlineMs);
        this.#socket.write(`\n${id} ${Buffer.from(command).toString("base64")}\n`);
      });
    } finally {
      clearTimeout(timer);
      this.#pending.delete(id);
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(line: string): void {
    const [id = "", code = "1", output = ""] = line.split(" ");
    this.#pending.get(id)?.resolve({ code: Number(code), output: Buffer.from(output, "base64").toString() });
  }
}

function stopped(): LabError {
  return new LabError("NODE_DOWN", "the virtual machine has stopped");
}
