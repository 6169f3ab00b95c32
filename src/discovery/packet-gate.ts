/** The size of a DNS header, and the minimum sizes of a question and a record, in bytes. */
const headerBytes = 12;
const minQuestionBytes = 5;
const minRecordBytes = 11;
/** Opcode and response code, which must be 0 in multicast DNS (RFC 6762 sections 18.3 and 18.11). */
const opcodeAndRcode = 0x780f;
const responseBit = 0x8000;

/**
 * The rate limits of one link. They are far above normal traffic: 32 nodes that start together send about 300 packets.
 * The limit per sender prevents one noisy host from using up the link's limit.
 */
export const linkLimits = {
  perKey: { burst: 100, perSecond: 100 },
  total: { burst: 500, perSecond: 500 },
  maxKeys: 256,
};

/** How long a sent packet is remembered in case it is looped back, and the maximum number of remembered packets. */
const ownWindowMs = 2_000;
const maxOwn = 256;

interface Sent {
  readonly bytes: Buffer;
  readonly at: number;
  /**
   * The addresses of the link on which the packet was sent. A looped-back copy has one of them as its source address.
   */
  readonly sources: readonly string[];
  /** The links on which the packet has already come back. */
  readonly links: Set<string>;
}

/**
 * Recognises the packets that this process has sent. Multicast loops each packet back to all our sockets, and to our
 * other interfaces on the same network. The source address and port do not identify our packets, because a local
 * avahi-daemon uses the same ones, so the packet's bytes are compared too. Each sent packet is recognised once per
 * link.
 */
export class OwnPackets {
  #sent: Sent[] = [];

  remember(bytes: Buffer, sources: readonly string[], now: number): void {
    this.#sent = this.#sent.filter(({ at }) => at > now - ownWindowMs).slice(1 - maxOwn);
    this.#sent.push({ bytes, at: now, sources, links: new Set() });
  }

  /** Whether this is one of our packets, arriving on this link for the first time. */
  recognise(bytes: Uint8Array, source: string, link: string, now: number): boolean {
    const bare = source.split("%")[0] ?? "";
    const sent = this.#sent.find(
      (one) =>
        one.at > now - ownWindowMs &&
        !one.links.has(link) &&
        one.sources.includes(bare) &&
        one.bytes.equals(bytes),
    );
    sent?.links.add(link);
    return sent !== undefined;
  }
}

/**
 * Whether the packet is large enough for the entries that its header declares. The decoder trusts the header, and would
 * allocate arrays of 65535 entries for an empty packet.
 */
export function hasPlausibleHeader(bytes: Buffer): boolean {
  if (bytes.length < headerBytes) return false;
  if ((bytes.readUInt16BE(2) & opcodeAndRcode) !== 0) return false;
  const questions = bytes.readUInt16BE(4);
  const records = bytes.readUInt16BE(6) + bytes.readUInt16BE(8) + bytes.readUInt16BE(10);
  return headerBytes + questions * minQuestionBytes + records * minRecordBytes <= bytes.length;
}

export function isResponse(bytes: Buffer): boolean {
  return (bytes.readUInt16BE(2) & responseBit) !== 0;
}
