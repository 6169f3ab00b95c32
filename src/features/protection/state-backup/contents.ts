import { pipeline, Readable, type Transform } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { createGunzip, createGzip } from "node:zlib";
import { z } from "zod";
import { cephAccess } from "#control/decisions.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type ClusterId, type Handle, isClusterId, isHandle, isPeerId, type PeerId } from "#ids/ids.ts";
import { newestFormat } from "#version/formats.ts";
import { splitField } from "./split-field.ts";

type Bytes = AsyncIterable<Buffer> | Iterable<Buffer>;

/** The field with the snapshot of etcd, in base64. The snapshot grows with the journal, so it is only ever streamed. */
const snapshotField = "etcd";
/** The maximum size of the other fields. */
const maxBytes = 1024 * 1024 * 1024;

/** What only Ceph's monitors have beside the maps: it is given back once there are monitors again. */
export const cephRecords = z.object({
  auth: z
    .array(
      z.object({
        entity: z.string().max(200),
        key: z.string().max(200),
        caps: z.record(z.string(), z.string()),
      }),
    )
    .max(100_000),
  /** What `ceph config` was told. */
  settings: z
    .array(
      z.object({
        section: z.string().max(200),
        name: z.string().max(200),
        value: z.string(),
        mask: z.string().max(500),
      }),
    )
    .max(100_000),
  /** The key store: keys of encrypted OSDs, certificates of gateways. */
  keyStore: z.record(z.string().max(1000), z.string()),
});
export type CephRecords = z.infer<typeof cephRecords>;

const base64 = z.base64().transform((text): Buffer => Buffer.from(text, "base64"));

/** A backup's contents, except the snapshot of etcd. */
const contentsSchema = z.object({
  /** The cluster's format, so that a version without that format refuses the backup. It is 1 for the formats 1 to 3. */
  v: z.int().min(1),
  name: z.string().max(64),
  /** RFC 3339. */
  at: z.string().max(40),
  key: z.object({ id: z.custom<ClusterId>(isClusterId), publicKey: z.string(), privateKey: z.string() }),
  generation: z.int().min(1),
  publicNetwork: z.string().max(1024),
  voters: z.array(z.custom<PeerId>(isPeerId)).max(50),
  /** Every handle that was ever given away. */
  handles: z.array(z.custom<Handle>(isHandle)).max(100_000),
  /** The document, as Automerge saves it. */
  document: base64,
  ceph: z.object({ access: cephAccess, records: cephRecords.nullable() }).nullable(),
  /** The collections of the secret store, by name. */
  secrets: z.record(z.string(), z.unknown()).default({}),
});
export type Contents = z.infer<typeof contentsSchema>;

/** Yields one compressed JSON object, in which binary data is base64. */
export function pack(contents: Contents, snapshot: Bytes): AsyncGenerator<Buffer> {
  return transformed(jsonOf(contents, snapshot), createGzip);
}

async function* jsonOf(contents: Contents, snapshot: Bytes): AsyncGenerator<Buffer> {
  // Earlier versions know only the collection `page`, and read and write it at the top level.
  const { page, ...secrets } = contents.secrets;
  const text = JSON.stringify({ ...contents, page, secrets, document: contents.document.toString("base64") });
  yield Buffer.from(`${text.slice(0, -1)},"${snapshotField}":"`);
  const encoder = new StringDecoder("base64");
  for await (const chunk of snapshot) yield Buffer.from(encoder.write(chunk));
  yield Buffer.from(`${encoder.end()}"}`);
}

/** Yields the snapshot of etcd, which has a checksum of its own. */
export async function* snapshotIn(packed: Bytes): AsyncGenerator<Buffer> {
  let text = "";
  for await (const { isValue, bytes } of splitField(transformed(packed, createGunzip), snapshotField)) {
    if (!isValue) continue;
    text += bytes.toString("latin1");
    const whole = text.length - (text.length % 4);
    yield Buffer.from(text.slice(0, whole), "base64");
    text = text.slice(whole);
  }
}

async function textWithoutSnapshot(packed: Bytes): Promise<string> {
  const pieces: Buffer[] = [];
  let size = 0;
  for await (const { isValue, bytes } of splitField(transformed(packed, createGunzip), snapshotField)) {
    if (isValue) continue;
    size += bytes.length;
    if (size > maxBytes) throw new RangeError(`the contents are larger than ${maxBytes} bytes`);
    pieces.push(bytes);
  }
  return Buffer.concat(pieces).toString("utf8");
}

async function* transformed(source: Bytes, create: () => Transform): AsyncGenerator<Buffer> {
  const input = Readable.from(source);
  // Any error destroys the last stream, and thereby reaches its reader.
  yield* pipeline(input, create(), () => undefined);
  // gunzip ends early at trailing zeros, but each read of a sealed file is authenticated only at the file's end.
  if (!input.readableEnded) throw new Error("the backup continues after the end of its contents");
}

export function invalidContents(cause: unknown): MicrocephError {
  return new MicrocephError("BACKUP_REFUSED", "the contents of the backup are invalid", { cause });
}

/** Throws BACKUP_REFUSED. */
export async function unpack(packed: Bytes): Promise<Contents> {
  let version: number;
  try {
    const contents: unknown = JSON.parse(await textWithoutSnapshot(packed));
    version = contentsSchema.pick({ v: true }).parse(contents).v;
    if (version <= newestFormat) {
      const { page, secrets, ...rest } = contentsSchema
        .extend({ page: z.unknown().optional() })
        .parse(contents);
      return { ...rest, secrets: { page, ...secrets } };
    }
  } catch (error) {
    throw invalidContents(error);
  }
  throw new MicrocephError(
    "BACKUP_REFUSED",
    `the backup has format ${version}, but this version supports only formats up to ${newestFormat}`,
    { hint: "Upgrade MicroCeph Mesh on this node, then restore the backup again." },
  );
}
