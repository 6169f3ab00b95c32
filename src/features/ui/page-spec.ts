import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import type { NodeContext } from "../../node/node-context.ts";
import { pagePort } from "./contract.ts";

const service = "ui";
/** A node without a cluster has no document. Its own spec holds, for it alone, until the document has one. */
const localKey = "ui/spec";

const pageSpec = z.object({ port: pagePort, generation: z.string().min(1).max(64) });
export type PageSpec = Shape<typeof pageSpec>;

/** Null: this node serves no page. */
export function pageSpecOf({ cluster, store, membership }: NodeContext): PageSpec | null {
  const { state } = membership.lifecycle;
  // A member whose document is not open yet cannot know whether somebody disabled the page.
  if (state === "removed" || (state === "member" && cluster === null)) return null;
  const stored = cluster?.document.view().services[service] ?? store.get(localKey);
  return stored === undefined ? null : (pageSpec.safeParse(stored).data ?? null);
}

export function putPageSpec({ cluster, store }: NodeContext, spec: PageSpec | null): void {
  // "Disabled" is an entry, too: it overrules what members stored before they joined.
  const entry = spec ?? { port: null };
  if (cluster === null) store.put(localKey, entry);
  else cluster.document.setService(service, entry);
}
