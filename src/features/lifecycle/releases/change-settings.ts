import type { InputOf } from "#api/contract/endpoint.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { HasClocks, WritesDocument } from "#node/member/member-roles.ts";
import type { releaseEndpoints } from "./contract.ts";
import { publisher } from "./publisher.ts";
import {
  declinedEntry,
  isSourceUndecided,
  policyEntry,
  setSourceHint,
  sourceEntry,
  sourceOf,
} from "./settings.ts";

export function setPolicy(
  { document }: WritesDocument,
  changes: InputOf<typeof releaseEndpoints.setUpdatePolicy>,
): void {
  const given = Object.entries(changes).filter(([, value]) => value !== undefined);
  policyEntry.put(document, { ...policyEntry.get(document.view().services), ...Object.fromEntries(given) });
}

/** The first byte of an OpenPGP public-key packet, in the old and the new packet format (RFC 9580, section 4.2). */
const publicKeyHeaders = [0x98, 0x99, 0x9a, 0xc6];

/** An omitted source or key is kept. Throws USAGE. */
export function setSource(
  cluster: WritesDocument & HasClocks,
  request: InputOf<typeof releaseEndpoints.setUpdateSource>,
): void {
  const present = sourceOf(cluster);
  const now = new Date(cluster.deps.now()).toISOString();
  if (request.source === null) {
    declinedEntry.put(cluster.document, { at: now });
    if (present !== undefined) sourceEntry.remove(cluster.document);
    return;
  }
  const location = request.source?.replace(/(?<=.)\/+$/, "") ?? present?.location;
  const key = request.key ?? present?.key;
  if (location === undefined || key === undefined) {
    throw new MicrocephError("USAGE", "a repository needs both its location and its key", {
      hint: setSourceHint,
    });
  }
  if (!publicKeyHeaders.includes(Buffer.from(key, "base64")[0] ?? 0)) {
    throw new MicrocephError("USAGE", "the key is not a binary OpenPGP public key", {
      hint: "Use the file microceph-mesh.gpg from the repository, and not the private signing key.",
    });
  }
  sourceEntry.put(cluster.document, { location, key, setAt: now });
}

/** A new cluster follows the repository of its founder's package. Later packages never change that setting. */
export function adoptPublisher(cluster: WritesDocument & HasClocks): void {
  if (publisher !== null && isSourceUndecided(cluster))
    setSource(cluster, { source: publisher.location, key: publisher.key });
}
