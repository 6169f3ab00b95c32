import { kinds } from "../../control/decisions.ts";
import { desiredSpec } from "../../control/services/service-kind.ts";
import { fieldsOf } from "../../ids/json.ts";
import { formatInForce } from "../../state/journal/format.ts";
import { initialFormat } from "../../version/formats.ts";
import { baseJournalFormat } from "../../version/protocol.ts";
import type { KnowsMembers, KnowsServices } from "./member-roles.ts";

const followerFormat = 3;

/**
 * The format that a new member must support. Until its first switch, a cluster also admits the versions from before the
 * initial format, unless it has used a service that they lack. The journal keeps the entries of a disabled service.
 */
export function requiredFormat({ deps, document, journal }: KnowsMembers & KnowsServices): number {
  // A switch that is still open counts, because its check of the members may already have passed.
  const switched = formatInForce(journal.entries(), { includeOpen: true });
  if (switched > initialFormat) return switched;
  const { services } = document.view();
  const isUsed = (type: string): boolean =>
    services[type] !== undefined ||
    journal.entries().some(({ kind, body }) => kind === kinds.daemon && fieldsOf(body).type === type);
  const formats = deps.cephNode.kinds.services.flatMap(({ type, minimumFormat }) =>
    minimumFormat !== undefined && isUsed(type) ? minimumFormat : [],
  );
  // Earlier versions do not publish that they hold the virtual IP, so a gateway that runs on the virtual IP's
  // host could not move to them.
  const hasFollower = deps.cephNode.kinds.services.some((kind) => {
    const spec = desiredSpec(kind, services);
    return spec !== null && kind.followsVirtualIp?.(spec) === true;
  });
  return Math.max(hasFollower ? followerFormat : baseJournalFormat, ...formats);
}
