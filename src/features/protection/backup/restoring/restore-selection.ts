import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { bucketName } from "#features/access/s3/bucket-name.ts";
import { fileSystemRequest } from "#features/storage/file-systems/contract.ts";
import { shareName } from "#features/storage/share-volumes/names.ts";
import { rbdName } from "#features/storage/snapshots/target.ts";
import { say, toSee, worded } from "#health/text.ts";
import { type Catalog, type Entry, matches } from "../catalog.ts";
import type { RestoreSelection } from "../contract.ts";

const nameRules: Readonly<Record<string, z.ZodType>> = {
  share: shareName,
  fs: fileSystemRequest.shape.name,
  image: rbdName,
  bucket: z.string().regex(bucketName.pattern, bucketName.rule),
};

const usage = (message: string): MicrocephError => new MicrocephError("USAGE", message);

/** A path inside a share or file system, without a leading slash. Throws USAGE. */
export function relativePath(text: string): string {
  const parts = text.split("/").filter((part) => part !== "" && part !== ".");
  if (parts.length === 0 || parts.includes(".."))
    throw usage("--path must be a file or directory inside the share, without '..'");
  return parts.join("/");
}

/** Refuses a selection that no backup could satisfy. Throws USAGE. */
export function checkSelection({ sources, path, as }: RestoreSelection): void {
  if (path === undefined && as === undefined) return;
  const [source, ...others] = sources;
  if (source === undefined || others.length > 0 || source.endsWith("*"))
    throw usage("--path and --as need exactly one source, such as share:photos");
  const kind = source.split(":")[0] ?? "";
  if (path !== undefined && kind !== "share" && kind !== "fs" && kind !== "bucket")
    throw usage("--path applies only to a share, a file system or a bucket");
  if (kind.endsWith("user")) throw usage("a user cannot be restored under another name; omit --as");
  if (path !== undefined && kind !== "bucket") relativePath(path);
  const problem = as === undefined ? undefined : nameRules[kind]?.safeParse(as).error?.issues[0]?.message;
  if (problem !== undefined)
    throw new MicrocephError("USAGE", `the new name is not valid: ${problem}`, { field: "as" });
}

/** Whether a source or a user, such as `user:alice`, is selected. Naming other sources never brings a user back. */
export function isSelected(source: string, { sources }: Pick<RestoreSelection, "sources">): boolean {
  return sources.length === 0 || sources.some((pattern) => matches(source, pattern));
}

export function namesIn({
  entries,
  users,
  s3Users,
}: Pick<Catalog, "entries" | "users" | "s3Users">): string[] {
  return [
    ...entries.map(({ source }) => source),
    ...users.map(({ account }) => `user:${account.name}`),
    ...s3Users.map(({ name }) => `s3-user:${name}`),
  ];
}

/** The entries to restore. File systems come first, because they hold the files of removed shares. Throws NOT_FOUND. */
export function selectEntries(
  catalog: Pick<Catalog, "entries" | "earlier" | "users" | "s3Users">,
  { sources, confirmed }: Pick<RestoreSelection, "sources" | "confirmed">,
): Entry[] {
  // If the user gives a source's former name, the last copy from before the renaming is restored.
  const renamed = [...new Set(sources)]
    .filter((name) => !catalog.entries.some(({ source }) => source === name))
    .flatMap((name) => catalog.earlier?.find(({ source }) => source === name) ?? []);
  const entries = [...catalog.entries, ...renamed];
  const names = namesIn({ ...catalog, entries });
  const unknown = sources.find((pattern) => !names.some((name) => matches(name, pattern)));
  if (unknown !== undefined) {
    const withoutKind = (source: string): string => source.slice(source.indexOf(":") + 1);
    const similar = names.filter((name) => withoutKind(name) === withoutKind(unknown));
    const hint =
      similar.length > 0
        ? `Did you mean ${similar.join(" or ")}? A name without a kind stands for a share.`
        : "Name a source as share:NAME, fs:NAME, image:POOL/NAME or bucket:NAME.";
    throw new MicrocephError("NOT_FOUND", `the backup does not contain ${unknown}`, {
      hint: worded(
        say`${hint} ${toSee("what the backup contains", "open", { words: ["backup", "list", "--backup", "ID"] })}`,
        say`choose another backup`,
      ),
    });
  }
  // A deleted source comes back only if it is named exactly.
  const isWanted = ({ source, removed, definition }: Entry): boolean =>
    sources.includes(source) ||
    (!removed && definition.kind !== "cluster" && isSelected(source, { sources }));
  const rank = ({ definition }: Entry): number => (definition.kind === "fs" ? 0 : 1);
  // A confirmed restore of `cluster` asks for the settings, which have steps of their own, and not for the keys.
  const isData = ({ definition }: Entry): boolean => !confirmed || definition.kind !== "cluster";
  return entries
    .filter(isWanted)
    .filter(isData)
    .sort((a, b) => rank(a) - rank(b));
}
