import { readdirSync } from "node:fs";
import { join } from "node:path";
import { existsNow } from "#files/exists.ts";
import type { Handle } from "#ids/ids.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import { kernelKeyring, kernelUses } from "../config/kernel-keyring.ts";
import { readyMarker } from "./osd/osd.ts";

/**
 * The files in a daemon's directory that its start needs and does not write again. Markers are not listed, because an
 * empty marker is valid. An OSD reads the values of its other small files from the label on its disk.
 */
const daemonFile = /^(?:keyring|fsid|type|kv_backend|min_mon_release|[^.].*\.(?:json|crt|key|pem))$/;
/** A supervisor that microcephd adopts keeps using these files. */
const unitFile = /^(?:spec\.json|run\.sh)$/;

/** The files of this node's daemons that have a spare copy. */
export function copiedFiles(paths: CephPaths, handle: Handle): string[] {
  const osds = join(paths.data, "osd");
  const homes = [
    ...entriesOf(paths.data, /^(?!osd$)/).map((type) => join(type, `ceph-${handle}`)),
    ...entriesOf(osds, /^ceph-\d+$/).filter((home) => existsNow(join(home, readyMarker))),
  ];
  return [
    ...homes.flatMap((home) => entriesOf(home, daemonFile)),
    ...entriesOf(paths.supervisors, /./).flatMap((unit) => entriesOf(unit, unitFile)),
    ...kernelUses.map((use) => kernelKeyring(paths, use, handle)).filter((path) => existsNow(path)),
  ];
}

/** Other errors are thrown, so that the copies of a directory that cannot be read are kept. */
function entriesOf(directory: string, pattern: RegExp): string[] {
  try {
    return readdirSync(directory).flatMap((name) => (pattern.test(name) ? join(directory, name) : []));
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "")) return [];
    throw error;
  }
}
