import { isLaterSeries } from "./series.ts";
import { cephObstacle, etcdObstacle, majorOf, type UpgradeObstacle } from "./upgrade-path.ts";

/** A directory that provides Ceph, and the versions in it, such as `20.2.4`. */
export interface CephInstallation {
  readonly runtime: string;
  /** Each version is empty if it could not be determined. */
  readonly ceph: string;
  readonly etcd: string;
}

export interface RuntimeFacts {
  /** What the installed package offers: its own runtime, or the distribution's Ceph. */
  readonly installed: CephInstallation;
  /** What this member has used so far; null on a node that belongs to no cluster. */
  readonly previous: (CephInstallation & { readonly exists: boolean }) | null;
  /** The version of etcd that last used this voter's data, empty if it is unknown; null on a node without such data. */
  readonly etcdData: string | null;
  /** True while an update may still return this host to its previous package. */
  readonly isOnTrial?: boolean;
  /** True if packages have brought both runtimes. */
  readonly areBundled?: boolean;
}

/** Earlier versions may be unable to read the cluster's keys. */
const firstWithNewerKeys = "20.2.4";

/** Why a node does not use what is installed. */
export interface RuntimeRefusal extends UpgradeObstacle {
  /** True if the runtime that the node keeps provides the missing step, so that only a restart of the daemon is needed. */
  readonly needsOnlyRestart: boolean;
  /** True if the runtime that the node keeps cannot open etcd's data either. */
  readonly isStranded: boolean;
}

export interface RuntimeChoice {
  /** Null if no runtime on this node can open its data. */
  readonly active: CephInstallation | null;
  /** An installed runtime that only `cluster upgrade run` may activate. */
  readonly pending: CephInstallation | null;
  readonly refusal: RuntimeRefusal | null;
}

/**
 * Decides which runtime a node starts Ceph and etcd from. Ceph converts its stores when a newer release first opens them,
 * and it cannot go back, so installing a package or rebooting never changes the series of Ceph or etcd. Fixes apply at
 * once. A runtime that cannot open the stored data becomes neither active nor pending. While a package is on trial, the
 * node keeps its runtime.
 */
export function chooseRuntime({
  installed,
  previous,
  etcdData,
  isOnTrial,
  areBundled,
}: RuntimeFacts): RuntimeChoice {
  const useInstalled = { active: installed, pending: null, refusal: null };
  if (previous === null) return useInstalled;
  const { exists, ...kept } = previous;
  if (isOnTrial && exists) return { active: kept, pending: null, refusal: null };
  // The data decides, and not the previous runtime: earlier versions activated runtimes whose etcd then never ran.
  // A member without data takes the same steps as the voters, because it may have to replace one.
  const stored = etcdData || previous.etcd;
  const stranded = exists ? etcdObstacle(stored, previous.etcd) : null;
  const refuse = (obstacle: UpgradeObstacle, needsOnlyRestart = false): RuntimeChoice => ({
    active: exists ? kept : null,
    pending: null,
    refusal: { ...obstacle, needsOnlyRestart, isStranded: stranded !== null },
  });
  if (previous.runtime === installed.runtime) return stranded === null ? useInstalled : refuse(stranded);

  const ceph = cephObstacle(previous.ceph, installed.ceph);
  if (ceph !== null) return refuse(ceph);
  const etcd = etcdObstacle(stored, installed.etcd);
  if (etcd !== null) {
    const providesStep = previous.etcd !== "" && etcdObstacle(previous.etcd, installed.etcd) === null;
    return refuse(etcd, exists && stranded === null && providesStep);
  }
  // If the previous runtime is uninstalled, the installed one must be activated at once, or no daemon could start.
  if (!exists)
    return installed.ceph === "" && previous.ceph !== "" ? { ...useInstalled, active: null } : useInstalled;

  const keep = { active: kept, pending: null, refusal: null };
  if (installed.ceph === "") return stranded === null ? keep : refuse(stranded);
  if (majorOf(installed.ceph) !== majorOf(previous.ceph)) {
    return { ...(stranded === null ? keep : refuse(stranded)), pending: installed };
  }
  // The package with the intermediate etcd is older, so it usually has an earlier Ceph of the same release too.
  if (stranded !== null) return useInstalled;
  // Monitors and OSDs then keep the newer runtime by themselves (`mayReturn`), which needs both manifests.
  const canGoBack = areBundled && !isOlder(installed.ceph, firstWithNewerKeys);
  if (isOlder(installed.ceph, previous.ceph) && !canGoBack) return keep;
  const isNewEtcd = stored !== "" && isLaterSeries("etcd", installed.etcd, previous.etcd || stored);
  return isNewEtcd ? { ...keep, pending: installed } : useInstalled;
}

/** During an unfinished update: the installed runtime, if the daemons can try it while the previous one stays active. */
export function candidateOf(facts: RuntimeFacts): CephInstallation | null {
  const { installed, previous, etcdData, areBundled } = facts;
  if (!areBundled || previous === null || previous.runtime === installed.runtime) return null;
  if (etcdObstacle(etcdData ?? "", previous.etcd) !== null) return null;
  const { active, pending } = chooseRuntime({ ...facts, isOnTrial: false });
  return (pending ?? active)?.runtime === installed.runtime ? installed : null;
}

/**
 * The runtime from which etcd starts. etcd restarts with microcephd, so it tries a candidate during the installation: the
 * same version in the package's trial, and a later fix after that trial. etcd never returns to an earlier version while
 * one of the `present` runtimes has the version that last used its data.
 */
export function etcdRuntime(
  { etcdData, isOnTrial }: Pick<RuntimeFacts, "etcdData" | "isOnTrial">,
  active: CephInstallation,
  candidate: CephInstallation | null,
  present: readonly CephInstallation[],
): CephInstallation {
  const stored = etcdData || active.etcd;
  const triesCandidate =
    candidate !== null &&
    (isOnTrial ? candidate.etcd === stored : !isLaterSeries("etcd", candidate.etcd, stored));
  const desired = triesCandidate ? candidate : active;
  return isOlder(desired.etcd, stored) ? (present.find(({ etcd }) => etcd === stored) ?? desired) : desired;
}

/** Whether a unit, such as `osd.3`, that has run with Ceph `last` may start with Ceph `next`. */
export function mayReturn(unit: string, last: string, next: string): boolean {
  if (/^(mon|osd)\./.test(unit)) return !isOlder(next, last);
  // A metadata server of a new release can add features to a file system that earlier releases cannot serve.
  return !unit.startsWith("mds.") || majorOf(next) >= majorOf(last);
}

function isOlder(version: string, other: string): boolean {
  return version.localeCompare(other, "en", { numeric: true }) < 0;
}
