import type { NodeFacts } from "#state/document/cluster-document.ts";
import type { DesiredServices, VirtualIp } from "./daemon-kind.ts";

/** A DNS-SD service instance that the cluster announces for a daemon (docs/design/name.md). */
export interface Announcement {
  /** The service type, such as `_smb._tcp`. */
  readonly type: string;
  readonly port: number;
  /** The strings of the TXT record: at most 255 bytes each, and 1300 bytes in all. */
  readonly txt?: readonly string[];
  /**
   * The text that follows the cluster's name in the DNS-SD instance name. Announcements with the same type and suffix
   * are merged into one.
   */
  readonly suffix?: string;
  /** Where clients connect. Default: the member's address in the public network. */
  readonly address?: string | null;
  /**
   * True if the port uses TLS. If the service is reached through the virtual IP, this selects whether the virtual IP's
   * TLS port or its plain port is announced.
   */
  readonly tls?: boolean;
  /**
   * True if this service is a reason to announce the cluster to Windows, which then lists the cluster as a computer on
   * the network.
   */
  readonly windows?: boolean;
}

export interface AnnouncementContext {
  readonly services: DesiredServices;
  readonly virtualIp: VirtualIp | null;
  /** The facts of the member that runs the daemon. */
  readonly facts: Partial<NodeFacts>;
}

/** The virtual IP if the daemon's member holds it; otherwise null. */
export function heldVirtualIp({ virtualIp, facts }: AnnouncementContext): string | null {
  return facts.virtualIps?.find(({ address }) => address === virtualIp?.address)?.address ?? null;
}
