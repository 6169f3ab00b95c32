import { z } from "zod";
import type { CallOptions } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { flagTargets } from "#ids/ceph-name.ts";
import { type NamedMember, osdsOf } from "#node/member/cluster-report.ts";
import type { KnowsMembers, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";

const dumpSchema = z.object({
  crush_node_flags: z.record(z.string(), z.array(z.string())).default({}),
  osds: z.array(z.object({ osd: z.int(), state: z.array(z.string()).default([]) })).default([]),
});

/** Ceph's `noout` flag of one host, which keeps Ceph from moving the host's data while its OSDs are down. */
export function nooutOf(cluster: KnowsMembers & RunsCephCommands, member: NamedMember, call: CallOptions) {
  const ceph = commandsOf(cluster);
  const osds = osdsOf(cluster, member.id).map(({ osd }) => osd);
  /** What carries the flag: the host's CRUSH bucket, or all of its OSDs. */
  const targets = flagTargets(member.handle, osds);

  async function isSet(): Promise<boolean> {
    const { crush_node_flags: buckets, osds: all } = dumpSchema.parse(await ceph.run(["osd", "dump"], call));
    const flagsOf = (target: string): readonly string[] =>
      buckets[target] ?? all.find(({ osd }) => `osd.${osd}` === target)?.state ?? [];
    return targets.length > 0 && targets.every((target) => flagsOf(target).includes("noout"));
  }

  async function change(verb: "set" | "unset"): Promise<void> {
    if (osds.length > 0) await ceph.run(["osd", `${verb}-group`, "noout", ...targets], call);
  }

  async function assert(expected: boolean): Promise<void> {
    if (osds.length === 0 || (await isSet()) === expected) return;
    throw new MicrocephError(
      "PROGRAM_FAILED",
      `the host ${member.handle} ${expected ? "does not have" : "still has"} the 'noout' flag`,
    );
  }

  return { targets, isSet, change, assert };
}
