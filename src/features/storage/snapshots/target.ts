import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { fileSystemName, shareName } from "#features/storage/share-volumes/names.ts";

/** Something that can have snapshots. */
export type Target =
  /** Get one from `shareTarget`, `storedTarget` or `targetNamed`, because a name alone does not identify a share. */
  | { readonly kind: "share"; readonly name: string; readonly id?: string }
  | { readonly kind: "fs"; readonly name: string }
  /** `pool` is `POOL` or `POOL/NAMESPACE`, as `rbd` takes it. */
  | { readonly kind: "image"; readonly pool: string; readonly name: string };

/** The name of a pool or an image. `rbd` reads `/` and `@` as separators, and a leading `-` as an option. */
export const rbdName = z
  .string()
  .regex(
    /^[^\s/@\p{C}-][^/@\p{C}]{0,199}$/u,
    "must have 1 to 200 characters, must not start with '-', and must not contain '/' or '@'",
  );

const rule = "must be the name of a share, share:NAME, fs:NAME or image:POOL/NAME";

function readTarget(text: string): Target | undefined {
  const [, kind = "share", rest = ""] = /^(?:([a-z]+):)?(.*)$/s.exec(text) ?? [];
  if (kind === "share") {
    const name = shareName.safeParse(rest).data;
    return name === undefined ? undefined : { kind, name };
  }
  if (kind === "fs") {
    return fileSystemName.safeParse(rest).success && !rest.startsWith("-") ? { kind, name: rest } : undefined;
  }
  const names = z.array(rbdName).min(2).max(3).safeParse(rest.split("/")).data ?? [];
  const name = names.pop();
  return kind === "image" && name !== undefined ? { kind, pool: names.join("/"), name } : undefined;
}

/** The name of an image's pool, without the namespace. */
export function poolOf({ pool }: { readonly pool: string }): string {
  return pool.replace(/\/.*/, "");
}

/** A target as users write it. */
export const snapshotTarget = z
  .string()
  .max(420)
  .refine((text) => readTarget(text) !== undefined, rule)
  .describe("share:NAME or only NAME, fs:NAME, image:POOL/NAME, or image:POOL/NAMESPACE/NAME");

/** The result for a share lacks its ID. Throws USAGE. */
export function parseTarget(text: string): Target {
  const target = readTarget(text);
  if (target === undefined) throw new MicrocephError("USAGE", `the target "${text.slice(0, 80)}" ${rule}`);
  return target;
}

export function targetText(target: Target): string {
  return target.kind === "image" ? `image:${target.pool}/${target.name}` : `${target.kind}:${target.name}`;
}

/** The target as the subject of a sentence, such as "the share photos". */
export function targetTitle(target: Target): string {
  if (target.kind === "image") return `the image ${target.pool}/${target.name}`;
  return `the ${target.kind === "fs" ? "file system" : "share"} ${target.name}`;
}
