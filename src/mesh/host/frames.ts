import type { Stream } from "@libp2p/interface";
import { lpStream } from "@libp2p/utils";
import type { Json } from "#ids/json.ts";

/** Reads and writes JSON frames on one stream. Each frame begins with its length (32 bits, big-endian). */
export interface JsonFrames {
  /** Rejects if the stream ends, or if the frame exceeds the limit or is not valid JSON. */
  read(signal: AbortSignal): Promise<Json>;
  /** Rejects with a RangeError, before a byte is sent, when the frame would be longer than the limit. */
  write(value: Json, signal: AbortSignal): Promise<void>;
}

const lengthBytes = 4;
// Extra buffer space for a frame's length prefix, and for data that follows the frame in the same packet.
const bufferSlackBytes = 64 * 1024;

export function jsonFrames(stream: Stream, maxBytes: number): JsonFrames {
  const frames = lpStream(stream, {
    maxDataLength: maxBytes,
    maxBufferSize: maxBytes + bufferSlackBytes,
    maxLengthLength: lengthBytes,
    lengthEncoder: encodeLength,
    lengthDecoder: decodeLength,
  });
  return {
    read: async (signal) => {
      const bytes = await frames.read({ signal });
      return JSON.parse(Buffer.from(bytes.subarray()).toString("utf8")) as Json;
    },
    write: async (value, signal) => {
      const bytes = Buffer.from(JSON.stringify(value));
      if (bytes.length > maxBytes) {
        throw new RangeError(`a frame of ${bytes.length} bytes is over the limit of ${maxBytes}`);
      }
      await frames.write(bytes, { signal });
    },
  };
}

function encodeLength(length: number): Uint8Array {
  const bytes = Buffer.alloc(lengthBytes);
  bytes.writeUInt32BE(length);
  return bytes;
}

/** Throws a RangeError while the prefix is incomplete, which makes `lpStream` read another byte. */
function decodeLength(bytes: { readonly byteLength: number; subarray(): Uint8Array }): number {
  if (bytes.byteLength < lengthBytes)
    throw new RangeError("the frame's length prefix has not been fully received yet");
  return Buffer.from(bytes.subarray()).readUInt32BE();
}
