import type { PeerId } from "#ids/ids.ts";
import { initialFormat } from "#version/formats.ts";
import { meshProtocol } from "#version/protocol.ts";

/** The heartbeat protocol of the initial format, which every version speaks. */
export const heartbeatProtocol = `/microceph/pulse/${meshProtocol}`;

/**
 * After this node has refused a member's connection because the member's version is too old, the member is reported as
 * outdated for this long. A running member redials at least every 30 s. A member that has not tried to connect for this
 * long is therefore offline.
 */
const rememberMs = 90_000;

/**
 * Tracks which members run a version that is too old to connect. Each format has its own name for the heartbeat
 * protocol, so the negotiation of that protocol yields the newest format that both ends support, before either end uses
 * the connection.
 */
export class LinkFormats {
  /** The formats by protocol name, newest first. */
  readonly #formats: ReadonlyMap<string, number>;
  readonly #newest: number;
  readonly #now: () => number;
  readonly #refusedAt = new Map<PeerId, number>();
  #required = initialFormat;

  constructor(newest: number, now: () => number) {
    // The names of the formats below `oldestFormat` are offered only to recognise an outdated member.
    const supported = Array.from({ length: newest - initialFormat + 1 }, (_, index) => newest - index);
    this.#formats = new Map(
      supported.map((format) => [
        format === initialFormat ? heartbeatProtocol : `${heartbeatProtocol}/format/${format}`,
        format,
      ]),
    );
    this.#newest = newest;
    this.#now = now;
  }

  /** The names of the heartbeat protocol, in the order of preference. */
  get protocols(): string[] {
    return [...this.#formats.keys()];
  }

  /** Raises the required format, and returns whether it changed. The requirement is never lowered. */
  require(format: number): boolean {
    if (format <= this.#required) return false;
    this.#required = format;
    return true;
  }

  /** Whether a connection that has negotiated this protocol may be used. */
  accepts(peer: PeerId, protocol: string): boolean {
    const format = this.#formats.get(protocol) ?? initialFormat;
    const isAccepted = format >= this.#required;
    // The negotiated format is the newest format that both ends support. If this node supports a newer format than
    // that, the peer is the outdated end. Otherwise this node itself lacks the required format, and must not blame the
    // peer.
    if (!isAccepted && format < this.#newest) this.#refusedAt.set(peer, this.#now());
    else this.#refusedAt.delete(peer);
    return isAccepted;
  }

  /** Whether the peer was recently refused because it lacks the required format. */
  isOutdated(peer: PeerId): boolean {
    return this.#now() - (this.#refusedAt.get(peer) ?? Number.NEGATIVE_INFINITY) < rememberMs;
  }
}
