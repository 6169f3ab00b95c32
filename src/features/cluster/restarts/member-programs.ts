import { messageOf } from "#errors/microceph-error.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { type InstalledPrograms, installedPrograms } from "./installed-programs.ts";

const requestTimeoutMs = 10_000;

/** What one member has installed; empty where it has not said so. */
export interface MemberPrograms {
  readonly name: string;
  readonly ceph: string;
  readonly etcd: string;
}

export interface MemberInstallation {
  readonly name: string;
  readonly handle: string;
  /** Null if the member did not answer. */
  readonly programs: InstalledPrograms | null;
  /** Why the member cannot take part in an upgrade; empty if it can. */
  readonly problem: string;
}

/** The versions that each member last published in the document. */
export function publishedPrograms(cluster: KnowsMembers): (MemberPrograms & { readonly handle: string })[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).map(({ id, name, handle }) => ({
    name,
    handle,
    ceph: nodes[id]?.cephVersion ?? "",
    etcd: nodes[id]?.etcdVersion ?? "",
  }));
}

/** Ask every member what it has installed. */
export function programsOfMembers(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<MemberInstallation[]> {
  return Promise.all(
    namedMembers(cluster).map(async ({ id, name, handle, alive }): Promise<MemberInstallation> => {
      if (!alive) return { name, handle, programs: null, problem: "the member is unreachable" };
      try {
        const reply = await readFrom(cluster, id, "programs", { deadlineMs: requestTimeoutMs, signal });
        const programs = installedPrograms.parse(reply);
        return { name, handle, programs, problem: programs.ceph === "" ? "Ceph is not installed there" : "" };
      } catch (error) {
        signal.throwIfAborted();
        return { name, handle, programs: null, problem: messageOf(error).slice(0, 500) };
      }
    }),
  );
}

/** The daemons, such as `osd.3`, that fail with an unfinished update's version, and cannot return to the previous one. */
export function stuckUnits({ programs }: Pick<MemberInstallation, "programs">): string[] {
  return programs?.kept_units.filter((unit) => programs.crashed_units?.includes(unit)) ?? [];
}
