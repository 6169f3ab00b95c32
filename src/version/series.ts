// A series is a major release of Ceph, such as 20, or a minor version of etcd, such as 3.5. A new series converts the
// stored data for good, so only `cluster upgrade run` approves one.
import { compareBuilds } from "./build-order.ts";
import { type SupportedProgram, untestedNote } from "./program-support.ts";
import { majorOf } from "./upgrade-path.ts";

/** Full versions or series. A version is empty if it is unknown. */
export type Versions = Readonly<Record<SupportedProgram, string>>;
type Settings = Readonly<Record<string, string | undefined>>;

export interface Series {
  readonly program: SupportedProgram;
  readonly series: string;
}

/** The settings that hold the newest approved series. */
export const approvedReleaseSetting = "upgrade.approved-release";
export const approvedEtcdSetting = "upgrade.approved-etcd";

const programs: readonly SupportedProgram[] = ["ceph", "etcd"];

/** Empty if the version is unknown. */
export function seriesOf(program: SupportedProgram, version: string): string {
  return (program === "ceph" ? /^\d+/ : /^\d+\.\d+/).exec(version)?.[0] ?? "";
}

/** An unknown version counts as the earliest. */
export function isLaterSeries(program: SupportedProgram, version: string, other: string): boolean {
  return compareBuilds(seriesOf(program, version), seriesOf(program, other)) > 0;
}

/** The series in `next` that are new to at least one member. */
export function newSeries(members: readonly Versions[], next: Versions): Series[] {
  return programs
    .filter((program) => members.some((member) => isLaterSeries(program, next[program], member[program])))
    .map((program) => ({ program, series: seriesOf(program, next[program]) }));
}

export function unapproved(list: readonly Series[], settings: Settings): Series[] {
  const approved = { ceph: settings[approvedReleaseSetting], etcd: settings[approvedEtcdSetting] };
  return list.filter(({ program, series }) => isLaterSeries(program, series, approved[program] ?? ""));
}

/** For example `Ceph 21 and etcd 3.6`. */
export function seriesNames(list: readonly Series[]): string {
  return list.map(({ program, series }) => `${program === "ceph" ? "Ceph" : "etcd"} ${series}`).join(" and ");
}

/** What the owner should know before the monitors move from one version of Ceph to another. */
export function cephWarnings(from: string, to: string): string[] {
  const untested = majorOf(to) > majorOf(from) ? untestedNote(to) : undefined;
  const warnings = untested === undefined ? [] : [untested];
  if (majorOf(from) < 21 && majorOf(to) >= 21) {
    warnings.push(
      "Ceph 21 doubles the default number of placement groups per OSD, so Ceph might split placement groups and move data after the upgrade. If your OSDs have less than 4 GiB of memory each, first run: microceph cluster config set mon_target_pg_per_osd 100",
    );
  }
  return warnings;
}

/** The warning about a new series of etcd, if the list has one. */
export function etcdWarnings(list: readonly Series[]): string[] {
  return list
    .filter(({ program }) => program === "etcd")
    .map(
      ({ series }) =>
        `etcd, which stores the cluster's decisions, cannot be downgraded from ${series}. After the upgrade, microcephd restarts on one voter at a time to start that version.`,
    );
}

/** Why an update leaves the daemons as they are, and how to continue. */
export function confirmationAdvice(list: readonly Series[]): string {
  return `The package contains ${seriesNames(list)}. That upgrade cannot be undone, so all daemons keep their present versions until you confirm it. Once every member has the package, read \`microceph cluster upgrade plan\`, and confirm with \`microceph cluster upgrade run\`.`;
}
