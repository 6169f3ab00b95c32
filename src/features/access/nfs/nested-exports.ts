// ganesha mounts an export whose pseudo path lies below another export on a directory of that outer export. If that
// directory does not exist, ganesha exits at every start.

import { posix } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import type { NfsExport } from "./ganesha-config.ts";
import type { ExportedDirectory } from "./share-overlap.ts";

const isBelow = (inner: string, outer: string): boolean => inner.startsWith(`${outer}/`);

/** Throws NAME_TAKEN if the pseudo path of a new export lies above or below that of an existing export. */
export function refuseNestedExport(existing: readonly Pick<NfsExport, "pseudo">[], pseudo: string): void {
  const other = existing.find((one) => isBelow(pseudo, one.pseudo) || isBelow(one.pseudo, pseudo));
  if (other === undefined) return;
  throw new MicrocephError(
    "NAME_TAKEN",
    `the NFS export ${other.pseudo} already exists, and ${pseudo} cannot be exported too, because one path lies inside the other`,
    {
      hint: say`choose another name, or first remove the existing export${withCommand("open", { words: ["nfs", "export", "remove"] })}`,
      data: { pseudo_path: other.pseudo },
    },
  );
}

/** The directories without which a gateway cannot serve an export. Earlier versions accepted nested exports. */
export function requiredDirectories(one: NfsExport, all: readonly NfsExport[]): ExportedDirectory[] {
  const [outer] = all
    .filter(({ pseudo }) => isBelow(one.pseudo, pseudo))
    .sort((a, b) => b.pseudo.length - a.pseudo.length);
  if (outer === undefined) return [one];
  return [one, { fs: outer.fs, path: posix.join(outer.path, one.pseudo.slice(outer.pseudo.length)) }];
}
