import { EventEmitter, once } from "node:events";
import { constants, openSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { isatty, ReadStream, WriteStream } from "node:tty";
import type { Screen } from "./dialogue.ts";

/** Shows the dialogue on all of the kernel's consoles, which are the screen and the first serial port. */
export function openScreen(): Screen {
  const lines = new EventEmitter<{ line: [string] }>();
  const names = readFileSync("/sys/class/tty/console/active", "utf8").trim().split(" ");
  const outputs = names.flatMap((name) => {
    // tty0 stands for the visible terminal, which can be the one with the shell.
    const path = `/dev/${name === "tty0" ? "tty1" : name}`;
    const open = (): number => openSync(path, constants.O_RDWR | constants.O_NOCTTY | constants.O_NONBLOCK);
    const descriptor = open();
    // The kernel also lists a serial port that the machine does not have.
    if (!isatty(descriptor)) return [];
    createInterface(new ReadStream(descriptor)).on("line", (line) => lines.emit("line", line));
    return [new WriteStream(open())];
  });
  return {
    show: (...texts) => {
      for (const output of outputs) output.write(`${texts.join("\n")}\n`);
    },
    read: async (timeoutMs) => {
      const signal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
      try {
        return (await once(lines, "line", { signal }))[0] as string;
      } catch (error) {
        if (signal?.aborted) return null;
        throw error;
      }
    },
  };
}
