import type { InstalledPrograms } from "#features/cluster/restarts/installed-programs.ts";
import { type MemberInstallation, programsOfMembers } from "#features/cluster/restarts/member-programs.ts";
import { run, say, type Text } from "#health/text.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";

type Installation = MemberInstallation & { readonly build: string | null };

interface UndoFacts extends Pick<Installation, "name" | "build"> {
  readonly programs: Pick<InstalledPrograms, "previous_build" | "kept_units"> | null;
  readonly problem?: string;
}

export async function onlineInstallations(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<Installation[]> {
  return (await programsOfMembers(cluster, signal)).flatMap((installation) => {
    const member = namedMembers(cluster).find(({ handle }) => handle === installation.handle);
    return member?.alive
      ? { ...installation, build: cluster.document.view().nodes[member.id]?.build ?? null }
      : [];
  });
}

/** The build to which these members can return from an unfinished update, or else why they cannot. */
export function undoTarget(
  members: readonly UndoFacts[],
): { readonly build: string } | { readonly refusal: string; readonly hint?: Text } {
  const silent = members.find(({ programs }) => programs === null);
  if (silent !== undefined)
    return {
      refusal: `${silent.name} does not answer (${silent.problem}). Run the command again in a minute`,
    };
  const build = members.map(({ programs }) => programs?.previous_build).find(Boolean);
  if (!build) return { refusal: "no update is unfinished, and a finished update cannot be undone" };
  const kept = members.flatMap(({ programs }) => programs?.kept_units ?? []);
  if (kept.length > 0) {
    return {
      refusal: `the update cannot be undone, because a newer version has opened the data of ${kept.slice(0, 5).join(", ")}`,
      hint: say`to install a corrected version, ${run("runUpdate")}`,
    };
  }
  const lacking = members.find((one) => one.build !== build && one.programs?.previous_build !== build);
  if (lacking === undefined) return { build };
  return {
    refusal: `${lacking.name} has no copy of ${build}. The updated members have that package in /var/lib/microceph/previous. Install it on ${lacking.name} with \`apt-get install ./FILE.deb\`, and run the command again`,
  };
}
