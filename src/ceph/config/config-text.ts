import { MicrocephError } from "#errors/microceph-error.ts";
import { isEndpoint, isIpAddress, isIpNetwork } from "#ids/address.ts";

type Kind = "address" | "endpoint" | "network";
const kinds: Readonly<Record<Kind, (text: unknown) => boolean>> = {
  address: isIpAddress,
  endpoint: isEndpoint,
  network: isIpNetwork,
};

/**
 * Validates an address before it is written to a configuration file or a command line. Addresses from other nodes were
 * already validated on arrival. This second check guards against any other way in which unchecked text could reach a
 * file that programs read as root. Throws USAGE.
 */
export function checkedAddress(kind: Kind, text: string): string {
  if (kinds[kind](text)) return text;
  throw new MicrocephError("USAGE", `not an IP ${kind}: ${JSON.stringify(text.slice(0, 80))}`);
}

/**
 * Joins lines into the text of a configuration file. Throws USAGE if a line contains a line break or another
 * control character.
 */
export function configText(lines: readonly string[]): string {
  for (const line of lines) {
    if (/[\p{Cc}\u2028\u2029]/u.test(line.replaceAll("\t", ""))) {
      throw new MicrocephError(
        "USAGE",
        `this line is not valid in a configuration file: ${JSON.stringify(line.slice(0, 80))}`,
      );
    }
  }
  return `${lines.join("\n")}\n`;
}
