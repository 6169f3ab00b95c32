import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import type { NodeContext } from "#node/node-context.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { rivalsFor, wholeValue } from "#state/document/merge-rule.ts";
import { defaultPagePort } from "#state/setup-link.ts";
import { pagePort } from "./contract.ts";

/** A node without a cluster has no document. Its own spec holds, for it alone, until the document has one. */
const localKey = "ui/spec";

const pageSpec = z.object({ port: pagePort, generation: z.string().min(1).max(64) });
export type PageSpec = Shape<typeof pageSpec>;

const disabled = { port: null };
/** Of concurrent edits, one that disables the page wins. */
export const pageEntry = new EntryKind<PageSpec | typeof disabled>({
  key: "ui",
  schema: pageSpec.or(z.object({ port: z.null() })),
  merge: wholeValue(
    (merged, edits) => rivalsFor("value", merged, edits).find(({ port }) => port === null) ?? merged,
  ),
  title: () => "the web page",
});

/** Null: this node serves no page. */
export function pageSpecOf({ cluster, store, membership }: NodeContext): PageSpec | null {
  const { state } = membership.lifecycle;
  // A member whose document is not open yet cannot know whether somebody disabled the page.
  if (state === "removed" || (state === "member" && cluster === null)) return null;
  const stored = cluster?.document.view().services[pageEntry.keyOf()] ?? store.get(localKey);
  return stored === undefined ? null : (pageSpec.safeParse(stored).data ?? null);
}

/** False if at most this node serves the page. */
export function hasClusterSpec({ document }: ReadsDocument): boolean {
  return document.view().services[pageEntry.keyOf()] !== undefined;
}

/** Enables the page on all members if this node enabled it before it had a cluster. */
export function publishLocalSpec(node: NodeContext): void {
  const { cluster } = node;
  if (cluster === null || cluster.document.refetching || hasClusterSpec(cluster)) return;
  const spec = pageSpecOf(node);
  if (spec !== null) putPageSpec(node, spec);
}

/** Enables the page on a machine from the stick, unless somebody has enabled or disabled it here or in the cluster. */
export function enableForSetup({ store }: NodeContext): void {
  // All such machines use one generation, so a session stays valid whichever of them publishes its spec.
  if (store.get(localKey) === undefined) store.put(localKey, { port: defaultPagePort, generation: "setup" });
}

export function putPageSpec({ cluster, store }: NodeContext, spec: PageSpec | null): void {
  // "Disabled" is an entry, too: it overrules what members stored before they joined.
  const entry = spec ?? disabled;
  if (cluster === null) store.put(localKey, entry);
  else pageEntry.put(cluster.document, entry);
}
