import { z } from "zod";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { jsonIn } from "#ids/json.ts";
import type { runProgram } from "#process/run-program.ts";
import type { CallOptions } from "../command/commands.ts";
import { adminConnection } from "../command/rbd.ts";
import { groupId, isDamaged } from "./damage.ts";
import type { GroupFacts, PlacementSnapshot, PoolFacts } from "./snapshot.ts";

/**
 * The output of `rados list-inconsistent-obj`; null if the result of the scrub is no longer available. Ceph discards it
 * whenever one of the group's OSDs stops or starts.
 */
export type ListInconsistent = (group: string, call: CallOptions) => Promise<string | null>;

const defaultDeadlineMs = 10_000;
/** If Ceph has blamed no OSD, it is asked again after this time. */
const retryMs = 60_000;

export const inconsistentSchema = z.object({
  inconsistents: z.array(
    z.object({ shards: z.array(z.object({ osd: z.int(), errors: z.array(z.string()) })) }),
  ),
});

export function inconsistentLister(deps: {
  readonly run: typeof runProgram;
  readonly paths: Parameters<typeof adminConnection>[0];
}): ListInconsistent {
  return async (group, call) => {
    const args = [...adminConnection(deps.paths), "list-inconsistent-obj", group];
    const { exitCode, stdout } = await deps.run("rados", args, {
      deadlineMs: defaultDeadlineMs,
      ...call,
      okCodes: [0, 1],
    });
    return exitCode === 0 ? stdout : null;
  };
}

/** Finds the OSDs that hold damaged copies. Each group costs a process, so the answers are cached. */
export class DamageLocator {
  readonly #list: ListInconsistent;
  /** By the group's ID. An answer holds until the group is scrubbed again, or one of its OSDs stops or starts. */
  readonly #answers = new Map<
    string,
    { readonly stamp: string; readonly osds: readonly number[] | null; readonly until: number }
  >();

  constructor(list: ListInconsistent) {
    this.#list = list;
  }

  /** Sets `damaged` in the groups for which Ceph answers within half of the deadline. */
  async locate(snapshot: PlacementSnapshot, call: CallOptions = {}): Promise<PlacementSnapshot> {
    if (!snapshot.pools.some(({ groups }) => groups.some(isDamaged))) {
      this.#answers.clear();
      return snapshot;
    }
    const end = performance.now() + (call.deadlineMs ?? defaultDeadlineMs) / 2;
    const pools: PoolFacts[] = [];
    for (const pool of snapshot.pools) {
      const groups: GroupFacts[] = [];
      for (const [index, group] of pool.groups.entries()) {
        const left = { ...call, deadlineMs: Math.floor(end - performance.now()) };
        const damaged = isDamaged(group)
          ? await this.#osdsOf(snapshot, groupId(pool, index), group, left)
          : null;
        groups.push(damaged === null ? group : { ...group, damaged });
      }
      pools.push({ ...pool, groups });
    }
    return { ...snapshot, pools };
  }

  async #osdsOf(
    snapshot: PlacementSnapshot,
    id: string,
    { state, acting, scrubbedAt }: GroupFacts,
    call: CallOptions & { readonly deadlineMs: number },
  ): Promise<readonly number[] | null> {
    const members = snapshot.osds.filter((osd) => acting.includes(osd.id));
    // An inactive group does not answer, and a running scrub has listed only part of the damage.
    if (!/^active\b/.test(state) || /\bscrubbing\b/.test(state) || members.some(({ up }) => !up)) return null;
    const stamp = JSON.stringify([scrubbedAt, acting, members.map(({ upFrom }) => upFrom)]);
    const known = this.#answers.get(id);
    if (known?.stamp === stamp && performance.now() < known.until) return known.osds;
    if (call.deadlineMs <= 0) return null;
    try {
      const osds = blamedOsds(await this.#list(id, call));
      const until = osds === null ? performance.now() + retryMs : Infinity;
      if (osds === null || scrubbedAt !== undefined) this.#answers.set(id, { stamp, osds, until });
      return osds;
    } catch (error) {
      if (!isMicrocephError(error) || call.signal?.aborted) throw error;
      return null;
    }
  }
}

/** Null unless Ceph blames an OSD for every object. If copies merely differ, Ceph cannot tell which one is right. */
function blamedOsds(listed: string | null): number[] | null {
  const objects =
    listed === null ? [] : (inconsistentSchema.safeParse(jsonIn(listed)).data?.inconsistents ?? []);
  const blamed = objects.map(({ shards }) =>
    shards.flatMap(({ osd, errors }) => (errors.length > 0 ? osd : [])),
  );
  return blamed.length === 0 || blamed.some(({ length }) => length === 0)
    ? null
    : [...new Set(blamed.flat())];
}
