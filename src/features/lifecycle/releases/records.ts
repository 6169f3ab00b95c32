// What the members have found out about releases. No member installs a signed release on the word of these entries.
import { z } from "zod";
import { time } from "#api/contract/shape.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers, ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { compareBuilds } from "#version/build-order.ts";
import { channel, channelState, type ReleaseSummary, releaseSummary, signedIndex } from "./contract.ts";
import { sourceOf, updateSettings } from "./settings.ts";

const check = z.object({
  /** The `setAt` of the source that was checked. */
  sourceSetAt: time,
  channel,
  attemptedAt: time,
  error: z.string().nullable(),
  /** The last successful check. */
  success: channelState.extend({ at: time, architectures: z.array(z.string()) }).nullable(),
});
export type Check = z.infer<typeof check>;
export const checkEntry = new EntryKind({ key: "update.check", schema: check, merge: "observed" });

/** The last check, unless the source or the channel has changed since. */
export function lastCheck(cluster: ReadsDocument): Check | undefined {
  const stored = checkEntry.get(cluster.document.view().services);
  return stored?.channel === updateSettings(cluster).channel &&
    stored.sourceSetAt === sourceOf(cluster)?.setAt
    ? stored
    : undefined;
}

/** `index` is null for root's own package, which is trusted because of its hash in this record. */
const packageRecord = releaseSummary.extend({ index: signedIndex.nullable() });
export type PackageRecord = z.infer<typeof packageRecord>;

/** The builds whose packages the members keep. */
export const packagesEntry = new EntryKind({
  key: "update.packages",
  schema: z.array(packageRecord),
  merge: "observed",
});

export function packageRecords({ document }: ReadsDocument): PackageRecord[] {
  return packagesEntry.get(document.view().services) ?? [];
}

/** Records a build. Of the other builds, only the two newest that some member runs are kept. */
export function recordPackage(cluster: KnowsMembers & WritesDocument, record: PackageRecord): void {
  const inUse = memberVersions(cluster).map(({ build }) => build);
  const others = packageRecords(cluster)
    .filter(({ build }) => build !== record.build && inUse.includes(build))
    .sort((a, b) => compareBuilds(b.build, a.build));
  packagesEntry.put(cluster.document, [packageRecord.parse(record), ...others.slice(0, 2)]);
}

/** Records root's package of the running build. A signed record and a downloaded later release are kept. */
export function recordBesideOthers(cluster: WritesDocument, own: ReleaseSummary): void {
  const records = packageRecords(cluster);
  const known = records.find(({ build }) => build === own.build);
  if (known?.index) return;
  const kept = known?.packages.filter((one) => one.architecture !== own.packages[0]?.architecture) ?? [];
  const others = records.filter((one) => one !== known).sort((a, b) => compareBuilds(b.build, a.build));
  const record = { ...own, packages: [...own.packages, ...kept], index: null };
  packagesEntry.put(cluster.document, [record, ...others.slice(0, 2)]);
}

/** What a member last published. A version is empty, and the build is null, if it is unknown. */
export interface MemberVersions {
  readonly id: string;
  readonly name: string;
  readonly alive: boolean;
  readonly build: string | null;
  readonly ceph: string;
  readonly etcd: string;
}

export function memberVersions(cluster: KnowsMembers): MemberVersions[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).map(({ id, name, alive }) => ({
    id,
    name,
    alive,
    build: nodes[id]?.build ?? null,
    ceph: nodes[id]?.cephVersion ?? "",
    etcd: nodes[id]?.etcdVersion ?? "",
  }));
}
