/** The DNS-SD service instance (RFC 6763) that this node announces. */
export interface ServiceAnnouncement {
  /**
   * The instance name, `<host name> <last 6 characters of the PeerId>`, which is unique on the link. It is truncated to
   * 63 bytes of UTF-8, and dots become hyphens.
   */
  readonly instance: string;
  /** Host name without its domain: `n1` is announced as `n1.local`. */
  readonly host: string;
  readonly port: number;
  readonly txt: Readonly<Record<string, string>>;
}

/** A resolved instance: it has an SRV record, a TXT record and at least one address record. */
export interface DiscoveredInstance {
  readonly instance: string;
  /** The host name without `.local`. */
  readonly host: string;
  readonly port: number;
  /**
   * The addresses from all interfaces: IPv4, then IPv6, and link-local addresses last. Link-local IPv6 addresses
   * include `%interface`.
   */
  readonly addresses: string[];
  /** The names of the local interfaces on which the instance is seen. */
  readonly interfaces: string[];
  /** The TXT record. Keys are in lower case, and the first of duplicate keys wins (RFC 6763 section 6.4). */
  readonly txt: Record<string, string>;
}

export type DiscoveryEvent = "seen" | "changed" | "lost";
