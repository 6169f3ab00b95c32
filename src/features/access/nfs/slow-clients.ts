// A client of NFS 4.0 cannot say that it has reclaimed all of its locks (RECLAIM_COMPLETE, RFC 8881, section 18.51), so
// all clients wait for the whole grace period. ganesha records no client's version, but most clients' names reveal it.

import { isIP } from "node:net";
import { shortList } from "#ids/counted.ts";

/** The values in the output of `rados listomapvals`, which prints each value as a hex dump. */
export function omapValuesIn(output: string): string[] {
  return output
    .split(/^value \(\d+ bytes\) :$/m)
    .slice(1)
    .map((dump) =>
      (dump.match(/(?<=^[0-9a-f]{8} )(?: {1,2}[0-9a-f]{2})+/gm) ?? []).join("").replaceAll(" ", ""),
    )
    .map((hex) => Buffer.from(hex, "hex").toString("latin1"));
}

interface RecordedClient {
  readonly label: string;
  readonly version: "4.0" | "later" | "unknown";
}

/** Parses `ADDRESS-(LENGTH:NAME)`. The client chooses its name, so only a plain host name is taken from it. */
function parseRecord(record: string): RecordedClient[] {
  const [, address = "", text = ""] = /^(?:::ffff:(?=\d+\.))?([0-9a-f.:]+)-\(\d+:(.*)/s.exec(record) ?? [];
  if (isIP(address) === 0) return [];
  const hex = /^(?:0x)?((?:[0-9a-f]{2})+)\)/.exec(text)?.[1];
  const name = hex === undefined ? text : Buffer.from(hex, "hex").toString("latin1");
  const [, minor, host] = /^Linux NFSv4\.(\d) ([\w.-]{1,64})?/.exec(name) ?? [];
  const label = host === undefined || host === address ? address : `${host} at ${address}`;
  if (minor === "0" || name.startsWith("Libnfs pid:")) return [{ label, version: "4.0" }];
  return [{ label, version: minor === undefined ? "unknown" : "later" }];
}

/** Sentences without the last full stop that name the clients of NFS 4.0 in these recovery records; null if there is none. */
export function slowClientsText(records: readonly string[]): string | null {
  const clients = records.flatMap(parseRecord);
  const labelsOf = (version: RecordedClient["version"]): Set<string> =>
    new Set(clients.flatMap((one) => (one.version === version ? one.label : [])).sort());
  const certain = labelsOf("4.0");
  const possible = labelsOf("unknown").difference(certain);
  if (certain.size + possible.size === 0) return null;
  return [
    "One client of NFS 4.0 makes all NFS clients wait for about a minute whenever the gateway moves or restarts",
    ...(certain.size > 0 ? [`These clients use NFS 4.0: ${shortList([...certain], 5)}`] : []),
    ...(possible.size > 0
      ? [`The NFS version of these clients is unknown: ${shortList([...possible], 5)}`]
      : []),
    "To avoid the wait, mount with NFS 4.1 or later",
  ].join(". ");
}
