import { MicrocephError } from "#errors/microceph-error.ts";
import type { ClientRecord } from "#features/access/connect/records.ts";
import { narrowCommand, reachesAllOf } from "#features/access/connect/share-access.ts";

const defaultFileSystem = "shares";

export interface FileSystemFacts {
  readonly existing: readonly string[];
  /** The file systems that hold shares, or the files of removed shares. */
  readonly withShares: readonly string[];
  readonly clients: readonly ClientRecord[];
  /** Whether a metadata server is available for another file system. */
  readonly hasSpareMds: boolean;
}

/**
 * The file system for a new share: the one that all other shares use, or the only one that no client's key reaches, or a
 * new one. Each further file system occupies a metadata server that would otherwise be a standby. Throws USAGE if the
 * choice is not obvious, and SHARE_EXPOSED.
 */
export function chooseFileSystem({ existing, withShares, clients, hasSpareMds }: FileSystemFacts): string {
  const reaching = (fs: string): ClientRecord[] => clients.filter((client) => reachesAllOf(client, fs));
  const candidates = withShares.length > 0 ? withShares : existing.filter((fs) => reaching(fs).length === 0);
  if (candidates.includes(defaultFileSystem)) return defaultFileSystem;
  const [only, ...others] = candidates;
  if (others.length > 0) {
    const text = `the cluster has the file systems ${existing.join(", ")}; choose one with --fs`;
    throw new MicrocephError("USAGE", text);
  }
  if (only !== undefined) return only;
  const [first] = existing;
  if (first === undefined) return defaultFileSystem;
  if (hasSpareMds) return unusedName(existing);
  const exposing = reaching(first);
  const names = exposing.map(({ name }) => name);
  throw new MicrocephError(
    "SHARE_EXPOSED",
    `these clients could read and change the share without a password, because their keys reach the whole file system ${first}: ${names.join(", ")}. The cluster has too few members for a separate file system`,
    {
      hint: `To give each client a separate folder instead of its present files, run ${exposing.map((one) => `\`${narrowCommand(one)}\``).join(", ")}. If you trust these clients, add \`--fs ${first}\`. Nothing was changed.`,
      data: { clients: names, fs: first },
    },
  );
}

function unusedName(existing: readonly string[]): string {
  let name = defaultFileSystem;
  for (let number = 2; existing.includes(name); number += 1) name = `${defaultFileSystem}-${number}`;
  return name;
}
