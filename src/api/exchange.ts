import { connect } from "node:net";
import { MicrocephError } from "../errors/microceph-error.ts";

const answerLimitBytes = 64 * 1024 * 1024;
const headLimitBytes = 16 * 1024;
const headEnd = "\r\n\r\n";

export interface Question {
  readonly socketPath: string;
  readonly method: string;
  /** With its query, percent-encoded. */
  readonly path: string;
  /** `name: value` */
  readonly headers: readonly string[];
  readonly payload: string;
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface Answer {
  readonly status: number;
  readonly content: string;
}

/**
 * One request on a connection of its own, never repeated. It speaks HTTP/1.0, whose answers have no chunks (RFC 9112,
 * 6.1): node:http would add two fifths of Node's own start to every command.
 * Throws DEADLINE_EXCEEDED, CANCELLED or the socket's error; ECONNRESET for an answer that is cut off.
 */
export function exchange(question: Question): Promise<Answer> {
  const { socketPath, method, path, headers, payload, deadlineMs, signal } = question;
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw cancelled();
    const socket = connect({ path: socketPath });
    const cancel = (): unknown => socket.destroy(cancelled());
    const timer = setTimeout(() => socket.destroy(late(deadlineMs)), deadlineMs);
    signal?.addEventListener("abort", cancel);
    const chunks: Buffer[] = [];
    let size = 0;
    let head: Head | undefined;
    const finish = ({ status, from, to }: Head): void =>
      resolve({ status, content: Buffer.concat(chunks).toString("utf8", from, to) });
    socket.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      size += chunk.length;
      head ??= headOf(Buffer.concat(chunks).toString("latin1"));
      if (size > (head ? answerLimitBytes : headLimitBytes))
        socket.destroy(new Error("the answer is too large"));
      else if (head?.to !== undefined && size >= head.to) finish(head);
    });
    socket.on("error", reject);
    // The daemon hangs up after its answer.
    socket.on("close", () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", cancel);
      if (head !== undefined && head.to === undefined) finish(head);
      else reject(Object.assign(new Error("the answer is cut off"), { code: "ECONNRESET" }));
    });
    const lines = [`${method} ${path} HTTP/1.0`, ...headers, `content-length: ${Buffer.byteLength(payload)}`];
    socket.write(`${lines.join("\r\n")}${headEnd}${payload}`);
  });
}

interface Head {
  readonly status: number;
  /** Where the content begins and ends, in bytes; without a length it ends with the connection. */
  readonly from: number;
  readonly to: number | undefined;
}

/** Undefined until all of it has come. */
function headOf(received: string): Head | undefined {
  const end = received.indexOf(headEnd);
  if (end < 0) return undefined;
  const head = received.slice(0, end).toLowerCase();
  const from = end + headEnd.length;
  const length = /\r\ncontent-length: *(\d+)/.exec(head)?.[1];
  return { status: Number(head.split(" ", 2)[1]), from, to: length ? from + Number(length) : undefined };
}

function cancelled(): MicrocephError {
  return new MicrocephError("CANCELLED", "the call was cancelled");
}

function late(deadlineMs: number): MicrocephError {
  return new MicrocephError("DEADLINE_EXCEEDED", `the daemon did not answer within ${deadlineMs} ms`);
}
