import type { ServiceAnnouncement } from "../service.ts";
import { maxLabelBytes, truncateToBytes } from "./names.ts";
import type { Identity } from "./record-set.ts";
import { encodeText } from "./text-record.ts";

/**
 * Converts an announcement into names and data that DNS can carry. Dots in the instance name become hyphens, because
 * the packet library would split the label there. Only the first label of the host name is used, and long labels are
 * truncated.
 *
 * Throws a TypeError for an empty name, an invalid port or an oversized TXT record.
 */
export function announcedIdentity(announcement: ServiceAnnouncement, serviceName: string): Identity {
  const { instance, host, port, txt } = announcement;
  if (!Number.isInteger(port) || port < 1 || port > 0xffff) throw new TypeError(`not a port: ${port}`);
  return {
    serviceName,
    instance: label(instance.replaceAll(".", "-"), "instance"),
    host: label(host.split(".")[0] ?? "", "host name"),
    port,
    text: encodeText(txt),
  };
}

function label(text: string, what: string): string {
  const printable = text.replace(/\p{Cc}/gu, " ").trim();
  if (printable === "") throw new TypeError(`the ${what} is empty`);
  return truncateToBytes(printable, maxLabelBytes);
}
