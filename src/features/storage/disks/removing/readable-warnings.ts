import type { PeerId } from "#ids/ids.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { readableText } from "./former-disk.ts";
import { unerasedOn } from "./unerased-fact.ts";

/** What the result of a removal must say about the data on the devices of a purged OSD. `host` had that OSD. */
export function readableWarnings(
  cluster: KnowsMembers,
  { osd, uuid }: { readonly osd: number; readonly uuid: string | null },
  host: PeerId | undefined,
): string[] {
  const name = namedMembers(cluster).find(({ id }) => id === host)?.name;
  const facts = host && cluster.document.view().nodes[host];
  const readable = `Unless it was encrypted, the data on the former disk of osd.${osd} is still readable`;
  if (!facts || name === undefined) return [`${readable}, because no member has that disk.`];
  const unerased = unerasedOn(facts);
  if (unerased === undefined) return [`${readable}, because the version on ${name} erases only labels.`];
  if (facts.osds.some((one) => one.uuid === uuid))
    return [`${readable}. ${name} erases it when it is online.`];
  return unerased.filter((one) => one.osd === osd).map((disk) => readableText(disk, name));
}

/** The same for the former devices of a replaced OSD, on any member. */
export function replacedWarnings(cluster: KnowsMembers, osd: number): string[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name }) =>
    (unerasedOn(nodes[id]) ?? []).filter((one) => one.osd === osd).map((disk) => readableText(disk, name)),
  );
}
