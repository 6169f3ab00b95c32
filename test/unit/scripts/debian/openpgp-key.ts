// The lab's tree has no GnuPG, so this writes the few OpenPGP packets (RFC 9580, version 4) that apt needs.
import { generateKeyPairSync, hash, sign } from "node:crypto";

const [eddsa, sha256] = [22, 8];
const ed25519Curve = Buffer.from("092b06010401da470f01", "hex");
const createdAt = number(Date.UTC(2025, 0) / 1000, 4);

function bytes(...parts: readonly (number | Buffer)[]): Buffer {
  return Buffer.concat(parts.map((part) => (typeof part === "number" ? Buffer.of(part) : part)));
}

function number(value: number, size: number): Buffer {
  return Buffer.from(value.toString(16).padStart(2 * size, "0"), "hex");
}

function packet(tag: number, body: Buffer): Buffer {
  return bytes(0x81 | (tag << 2), number(body.length, 2), body);
}

function multiprecision(value: Buffer): Buffer {
  const bits = BigInt(`0x${value.toString("hex")}`).toString(2).length;
  return bytes(number(bits, 2), value.subarray(-Math.ceil(bits / 8)));
}

function crc24(data: Buffer): Buffer {
  let crc = 0xb704ce;
  for (const byte of data) {
    crc ^= byte << 16;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc << 1) ^ (crc & 0x800000 ? 0x1864cfb : 0);
  }
  return number(crc, 3);
}

export class OpenPgpKey {
  readonly #pair = generateKeyPairSync("ed25519");
  readonly #point = this.#pair.publicKey.export({ type: "spki", format: "der" }).subarray(-32);
  readonly #packet = packet(
    6,
    bytes(4, createdAt, eddsa, ed25519Curve, multiprecision(bytes(0x40, this.#point))),
  );

  keyring(): Buffer {
    const user = Buffer.from("Test archive");
    const maySign = bytes(2, 27, 3);
    const certified = bytes(this.#packet, 0xb4, number(user.length, 4), user);
    return bytes(this.#packet, packet(13, user), this.#signature(0x13, certified, maySign));
  }

  clearSign(lines: readonly string[]): string {
    const signature = this.#signature(1, Buffer.from(lines.join("\r\n")));
    return [
      "-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n",
      ...lines,
      "-----BEGIN PGP SIGNATURE-----\n",
      ...(signature.toString("base64").match(/.{1,64}/g) ?? []),
      `=${crc24(signature).toString("base64")}`,
      "-----END PGP SIGNATURE-----\n",
    ].join("\n");
  }

  #signature(type: number, data: Buffer, subpacket = bytes()): Buffer {
    const fingerprint = hash("sha1", this.#packet, "buffer");
    const subpackets = bytes(
      5,
      2,
      createdAt,
      22,
      33,
      4,
      fingerprint,
      9,
      16,
      fingerprint.subarray(-8),
      subpacket,
    );
    const head = bytes(4, type, eddsa, sha256, number(subpackets.length, 2), subpackets);
    const digest = hash("sha256", bytes(data, head, 4, 0xff, number(head.length, 4)), "buffer");
    const value = sign(null, digest, this.#pair.privateKey);
    const halves = [value.subarray(0, 32), value.subarray(32)].map(multiprecision);
    return packet(2, bytes(head, 0, 0, digest.subarray(0, 2), ...halves));
  }
}
