import {
  type Announcement,
  type AnnouncementContext,
  heldVirtualIp,
} from "../../../control/services/announcement.ts";
import { canonicalAddress } from "../../../ids/address.ts";
import { type NfsConfig, nfsSpec } from "./spec.ts";
import { hiddenExports, shownExports } from "./stored-exports.ts";

/** One DNS-SD instance for each export that a gateway serves. File managers read the export from the key `path`. */
export function nfsAnnouncements({ bind, port }: NfsConfig, context: AnnouncementContext): Announcement[] {
  const exports = shownExports(context);
  const unserved = [
    ...hiddenExports(exports).map(({ pseudo }) => pseudo),
    ...(context.facts.missingExports ?? []),
  ];
  const bound = bind === null || ["0.0.0.0", "::"].includes(canonicalAddress(bind)) ? null : bind;
  const address = nfsSpec.safeParse(context.services.nfs).data?.followsVip ? heldVirtualIp(context) : bound;
  return exports
    .filter(({ pseudo }) => !unserved.includes(pseudo))
    .map(({ pseudo }) => ({ type: "_nfs._tcp", suffix: pseudo, address, port, txt: [`path=${pseudo}`] }));
}
