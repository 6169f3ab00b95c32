import { shellWord } from "#ids/shell-word.ts";
import type { DiskFacts, IncidentFacts } from "./facts.ts";

interface TargetFlags {
  /** The name of an OSD, a CRUSH bucket or a device class. */
  readonly target: string;
  readonly flags: readonly string[];
}

/** Ceph's detail reads `host n1 has flags noout`, `osd.3 has flags noin,noout` or `device class 'ssd' has flags noup`. */
export function targetFlags({ details }: IncidentFacts): TargetFlags[] {
  return (details.OSD_FLAGS ?? []).flatMap((line) => {
    const [, target = "", flags] = /([^\s']+)'? has flags ([\w,]+)$/.exec(line) ?? [];
    return flags === undefined ? [] : [{ target, flags: flags.split(",") }];
  });
}

/**
 * The arguments of the Ceph commands that clear the flag on the cluster, on these OSDs of one host, and on that host.
 * Empty if the flag is not set there.
 */
export function clearingCalls(facts: IncidentFacts, disks: readonly DiskFacts[], flag: string): string[] {
  const handle = facts.mesh.members.find(({ id }) => id === disks[0]?.member)?.handle;
  const targets = [handle, ...disks.map(({ osd }) => `osd.${osd}`)];
  return [
    ...(facts.snapshot?.flags.includes(flag) ? [`osd unset ${flag}`] : []),
    ...targetFlags(facts)
      .filter(({ target, flags }) => targets.includes(target) && flags.includes(flag))
      .map(({ target }) => `osd unset-group ${flag} ${shellWord(target)}`),
  ];
}
