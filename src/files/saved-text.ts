import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";

// The CLI imports this module on demand, because most commands read no text.

/** Decodes a user's file in the encoding that its byte-order mark names. A file without a mark is read as `unmarked`. */
export function savedText(bytes: Uint8Array, unmarked = "utf-8"): string {
  return legacyHookDecode(bytes, unmarked);
}

/** The lines of a pipe, decoded like a file. A line is available as soon as it ends, because the pipe may stay open. */
export class SavedLines {
  /** Everything that has been read so far. */
  bytes = Buffer.alloc(0);

  async *read(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
    let lines = [""];
    for await (const chunk of chunks) {
      const ended = lines.length - 1;
      this.bytes = Buffer.concat([this.bytes, chunk]);
      lines = savedText(this.bytes).split(/\r\n?|\n/);
      yield* lines.slice(ended, -1);
    }
    yield* lines.slice(-1).filter(Boolean);
  }
}
