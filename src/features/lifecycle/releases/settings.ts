import { createHash } from "node:crypto";
import { z } from "zod";
import { time } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say } from "#health/text.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { byProperty, wholeValue } from "#state/document/merge-rule.ts";
import { channel, trustedSource, updateWindow } from "./contract.ts";

export { isEarlierBuild } from "#version/build-order.ts";

const policy = z.object({ channel, isHeld: z.boolean(), window: updateWindow.nullable() });
export type UpdatePolicy = z.infer<typeof policy>;
export const defaultPolicy: UpdatePolicy = { channel: "stable", isHeld: false, window: null };

/** The settings that the web page may change. A field is absent until the owner has set it. */
export const policyEntry = new EntryKind({
  key: "update.policy",
  schema: policy.partial(),
  merge: {
    ...byProperty<{ [Name in keyof UpdatePolicy]?: UpdatePolicy[Name] | undefined }>(),
    isSparse: true,
  },
  title: () => "the update settings",
});

const source = trustedSource.extend({ setAt: time });
export type UpdateSource = z.infer<typeof source>;

/** Whoever writes this entry can run code on every member, so neither the web page nor a restore may write it. */
export const sourceEntry = new EntryKind<UpdateSource>({
  key: "update.source",
  schema: source,
  merge: wholeValue(),
  title: () => "the repository of updates",
});

/** Exists once the owner has run `--source none`. The cluster then never suggests its package's repository again. */
export const declinedEntry = new EntryKind<{ readonly at: string }>({
  key: "update.declined",
  schema: z.object({ at: time }),
  merge: wholeValue(),
  title: () => "the choice of no repository of updates",
});

/** True if the owner has neither named a repository nor chosen to have none. */
export function isSourceUndecided(cluster: ReadsDocument): boolean {
  return sourceOf(cluster) === undefined && declinedEntry.get(cluster.document.view().services) === undefined;
}

export interface UpdateSettings extends UpdatePolicy {
  /** The repository's URL or directory. */
  readonly source: string | null;
}

export function updateSettings(cluster: ReadsDocument): UpdateSettings {
  const stored = policyEntry.get(cluster.document.view().services);
  return {
    source: sourceOf(cluster)?.location ?? null,
    channel: stored?.channel ?? defaultPolicy.channel,
    isHeld: stored?.isHeld ?? defaultPolicy.isHeld,
    window: stored?.window ?? defaultPolicy.window,
  };
}

export function sourceOf({ document }: ReadsDocument): UpdateSource | undefined {
  return sourceEntry.get(document.view().services);
}

/** What `sha256sum` prints for the keyring's file. */
export function keyHashOf({ key }: UpdateSource): string {
  return createHash("sha256").update(key, "base64").digest("hex");
}

export const setSourceHint = say`${mayRun("setUpdateSource")} with the repository's URL or directory, and its file microceph-mesh.gpg`;

/** Throws NO_RELEASE. */
export function requireSource(cluster: ReadsDocument): UpdateSource {
  const found = sourceOf(cluster);
  if (found !== undefined) return found;
  throw new MicrocephError("NO_RELEASE", "no repository of updates is configured", { hint: setSourceHint });
}

/** Throws UPDATES_HELD. */
export function requireNotHeld(cluster: ReadsDocument): void {
  if (updateSettings(cluster).isHeld) throw new MicrocephError("UPDATES_HELD", "updates are on hold");
}
