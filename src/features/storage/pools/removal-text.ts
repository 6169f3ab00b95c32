import type { Removal } from "./contract.ts";

export function removalText(subject: string, { unchecked, open }: Removal): string {
  const skipped = unchecked
    ? `Not all images in these pools could be checked: ${unchecked.join(", ")}.\n`
    : "";
  const used = open ? `Clients still had these images mapped or open: ${open.join(", ")}.\n` : "";
  return `Removed ${subject}.\n${skipped}${used}`;
}
