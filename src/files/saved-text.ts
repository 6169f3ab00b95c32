import type { Buffer } from "node:buffer";
import type { Transform } from "node:stream";

/** What a text file says, however an editor saved it: UTF-8 or UTF-16, with a byte-order mark or without. */
export function savedText(bytes: Buffer): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/** Like `savedText`, for a stream. The first chunk decides the encoding. */
export function savedTextStream(): Transform {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  return new (process.getBuiltinModule("node:stream").Transform)({
    transform(chunk: Buffer, _, done): void {
      decoder ??= new TextDecoder(encodingOf(chunk));
      done(null, decoder.decode(chunk, { stream: true }));
    },
    flush: (done) => done(null, decoder?.decode()),
  });
}

function encodingOf(bytes: Buffer): "utf-8" | "utf-16le" | "utf-16be" {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  // What is read here begins with plain letters, of which UTF-16 has every other byte zero.
  if (first !== 0 && second === 0) return "utf-16le";
  return first === 0 && second !== 0 && second !== undefined ? "utf-16be" : "utf-8";
}
