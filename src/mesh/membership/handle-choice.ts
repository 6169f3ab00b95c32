import { isCephName } from "#ids/ceph-name.ts";
import { type Handle, handle } from "#ids/ids.ts";

const maxLabel = 63;

/**
 * Chooses a new member's handle, which is normally the host name converted to an RFC 1123 label. The handle gets the
 * prefix `node-` if Ceph would reject or misread the label. It gets a suffix (-2, -3, …) if the cluster has ever
 * assigned the same handle.
 */
export function chooseHandle(name: string, taken: ReadonlySet<string>): Handle {
  const own = label(name.split(".")[0] ?? "", maxLabel) || "node";
  const base = isCephName(own) ? own : label(`node-${own}`, maxLabel);
  if (!taken.has(base)) return handle(base);
  for (let number = 2; ; number += 1) {
    const suffix = `-${number}`;
    const candidate = label(base, maxLabel - suffix.length) + suffix;
    if (!taken.has(candidate)) return handle(candidate);
  }
}

function label(text: string, length: number): string {
  return text
    .normalize("NFKD")
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-")
    .slice(0, length + 1)
    .replace(/^-+/, "")
    .slice(0, length)
    .replace(/-+$/, "");
}
