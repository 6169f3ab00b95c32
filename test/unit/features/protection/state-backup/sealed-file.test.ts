import { randomBytes } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { gunzipSync, gzipSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import { type Contents, pack, snapshotIn, unpack } from "#features/protection/state-backup/contents.ts";
import { seal } from "#features/protection/state-backup/sealed-file.ts";
import { splitField } from "#features/protection/state-backup/split-field.ts";
import { clusterId, handle, peerId } from "#ids/ids.ts";
import { unsealBuffer } from "#test/support/unseal-buffer.ts";

const passphrase = "correct horse battery";
/** Not what backups are made with. */
const quick = 2 ** 14;
const refused = { code: "BACKUP_REFUSED" };

describe("a sealed file", () => {
  it("opens with its passphrase alone, however that was typed", async () => {
    const content = Buffer.from("the cluster's key");
    const file = await buffer(seal([content], "café au lait", { name: "lab" }, quick));
    expect(file.includes("the cluster's key")).toBe(false);
    expect(await unsealBuffer(file, "cafe\u0301 au lait")).toEqual(content);
    await expect(unsealBuffer(file, "cafe au lait")).rejects.toMatchObject(refused);
  });

  it("is another one each time, and says what it is to anybody", async () => {
    const files = await Promise.all(
      [1, 2].map(() => buffer(seal([Buffer.from("x")], passphrase, { name: "lab" }, quick))),
    );
    expect(files[0]?.equals(files[1] ?? Buffer.alloc(0))).toBe(false);
    const [first, second] = (files[0] ?? Buffer.alloc(0)).toString("latin1").split("\n");
    expect(first).toBe("MICROCEPH-BACKUP 1");
    expect(JSON.parse(second ?? "").about).toEqual({ name: "lab" });
  });

  it("is refused after any change of any part", async () => {
    const file = await buffer(seal([Buffer.from("content")], passphrase, { name: "lab" }, quick));
    const text = file.toString("latin1");
    const changes = [
      text.replace('"lab"', '"lob"'),
      text.replace("BACKUP 1", "BACKUP 2"),
      text.replace('"N":16384', '"N":65536'),
      `${text.slice(0, -1)}${text.endsWith("a") ? "b" : "a"}`,
      text.slice(0, -1),
      text.slice(0, 30),
      "",
    ];
    for (const change of changes) {
      await expect(unsealBuffer(Buffer.from(change, "latin1"), passphrase)).rejects.toMatchObject(refused);
    }
  });

  it("cannot make its reader take all memory", async () => {
    const text = (await buffer(seal([Buffer.from("x")], passphrase, {}, quick))).toString("latin1");
    const greedy = text.replace('"N":16384', '"N":1073741824');
    await expect(unsealBuffer(Buffer.from(greedy, "latin1"), passphrase)).rejects.toMatchObject(refused);
  });

  it("takes no passphrase that is hardly one", async () => {
    await expect(buffer(seal([Buffer.from("x")], "short", {}, quick))).rejects.toMatchObject({
      code: "USAGE",
    });
  });
});

describe("what is in it", () => {
  const contents: Contents = {
    ...{ v: 1, name: "lab", at: "2026-11-28T12:00:00.000Z", generation: 3, publicNetwork: "10.0.0.0/24" },
    key: { id: clusterId("0123456789abcdef0123456789abcdef"), publicKey: "p", privateKey: "s" },
    voters: [peerId("12D3KooWA1bCdEfGhJkLmNpQrStUvWxYz123456789ABCDEFGHJK")],
    handles: [handle("n1"), handle("n1-2")],
    secrets: { page: { accounts: [] }, other: { id: '}}\\","etcd":"é', etcd: "nested" } },
    ...{ document: Buffer.from([3]), ceph: null },
  };

  const snapshot = randomBytes(100_001);
  const { page, ...secrets } = contents.secrets;
  const { document, ...rest } = contents;
  /** The object that 6fb8956 writes and reads. */
  const released = {
    ...rest,
    page,
    secrets,
    etcd: snapshot.toString("base64"),
    document: document.toString("base64"),
  };

  it("comes out as it went in, and has the released format", async () => {
    const packed = await buffer(pack(contents, [snapshot.subarray(0, 1000), snapshot.subarray(1000)]));
    expect(await unpack([packed])).toEqual(contents);
    expect((await buffer(snapshotIn([packed]))).equals(snapshot)).toBe(true);
    expect(JSON.parse(String(gunzipSync(packed)))).toEqual(released);
  });

  it("is read from a backup of the release", async () => {
    const packed = [gzipSync(JSON.stringify(released))];
    expect(await unpack(packed)).toEqual(contents);
    expect((await buffer(snapshotIn(packed))).equals(snapshot)).toBe(true);
  });

  it("is split correctly wherever a chunk ends", async () => {
    const bytes = [...Buffer.from(JSON.stringify({ ...released, etcd: "QUJD" }))].map((byte) =>
      Buffer.of(byte),
    );
    const pieces = await Array.fromAsync(splitField(bytes, "etcd"));
    const text = (isValue: boolean): string =>
      String(Buffer.concat(pieces.filter((piece) => piece.isValue === isValue).map((piece) => piece.bytes)));
    expect([text(true), JSON.parse(text(false))]).toEqual(["QUJD", { ...released, etcd: "" }]);
  });

  it("is streamed, and fails if the snapshot cannot be read to its end", async () => {
    function* failing(): Generator<Buffer> {
      for (let count = 0; count < 60; count += 1) yield snapshot;
      throw new Error("input/output error");
    }
    let written = 0;
    const write = async (): Promise<void> => {
      for await (const chunk of seal(pack(contents, failing()), passphrase, {}, quick))
        written += chunk.length;
    };
    await expect(write()).rejects.toThrow("input/output error");
    expect(written).toBeGreaterThan(snapshot.length);
  });

  it("is refused when it is not understood", async () => {
    await expect(unpack([Buffer.from("no gzip")])).rejects.toMatchObject(refused);
    const later = { ...contents, v: 99 } as unknown as Contents;
    await expect(unpack(pack(later, []))).rejects.toMatchObject({
      ...refused,
      message: expect.stringContaining("the backup has format 99"),
    });
  });
});

it("refuses contents that end before the file has been authenticated", async () => {
  async function* changedFile(): AsyncGenerator<Buffer> {
    yield Buffer.concat([gzipSync('{"etcd":"AAAA"}'), Buffer.alloc(8)]);
    for (let chunk = 0; chunk < 200; chunk += 1) yield Buffer.alloc(64 * 1024);
    throw new Error("the backup was modified");
  }
  await expect(buffer(snapshotIn(changedFile()))).rejects.toThrow(/the backup/);
});
