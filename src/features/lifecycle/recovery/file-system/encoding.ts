// The parts of Ceph's binary encoding (src/include/encoding.h) that the repair writes. Numbers are little-endian.

export function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

export function u64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(value);
  return bytes;
}

/** The size of the header that `struct` puts before the fields. */
export const structHeaderBytes = 6;

/** ENCODE_START and ENCODE_FINISH. `compat` is the oldest version of a decoder that can read the fields. */
export function struct(version: number, compat: number, ...fields: Buffer[]): Buffer {
  const body = Buffer.concat(fields);
  return Buffer.concat([Buffer.of(version, compat), u32(body.length), body]);
}
