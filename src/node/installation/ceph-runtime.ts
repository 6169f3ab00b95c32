import { readlink, rename, rm, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Logger } from "pino";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { mayHaveCephData } from "#ceph/daemons/stored-data.ts";
import { keptUnits, UnitDirectory } from "#ceph/runner/unit-directory.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import { existsNow } from "#files/exists.ts";
import { ignoring, listIfPresent } from "#files/if-present.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import {
  activateRuntime,
  activeRuntime,
  overrideRuntime,
  packagedRuntime,
  readManifest,
  runtimeFor,
  storeTools,
  systemRuntime,
} from "#process/runtime.ts";
import { EtcdDirectory } from "#state/etcd/etcd-directory.ts";
import { runningBuild } from "#version/build.ts";
import { isEarlierBuild } from "#version/build-order.ts";
import {
  type CephInstallation,
  candidateOf,
  chooseRuntime,
  etcdRuntime,
  mayReturn,
  type RuntimeFacts,
  type RuntimeRefusal,
} from "#version/runtime-choice.ts";
import { etcdObstacle, majorOf, obstacleAdvice, obstacleReason } from "#version/upgrade-path.ts";
import { isPackageOnTrial } from "./package-trial.ts";
import {
  discardPreviousPackage,
  keepPreviousPackage,
  previousPackage,
  previousRuntimeLink,
} from "./previous-package.ts";
import { type ProgramVersions, programVersions, recentVersions } from "./program-versions.ts";

/** Earlier builds always start the etcd of the active runtime. */
const firstBuildThatKeepsEtcd = "0.2.0~202701020900";

/**
 * Selects the runtime (a directory of Ceph's binaries) from which this node starts Ceph, and persists the
 * choice as the symbolic link `runtime` in the state directory. The package's `ceph`, `rbd` and other tools
 * follow that link.
 */
export class CephRuntime {
  readonly #stateDir: string;
  readonly #link: string;
  /**
   * The file that stores the Ceph version of the runtime that the link `runtime` points to. The version is still needed
   * after that runtime has been uninstalled.
   */
  readonly #versionFile: string;
  readonly #log: Logger;
  readonly #steadyNow: () => number;
  readonly #build: string | null;
  #recentVersions: () => Promise<ProgramVersions>;
  #versions: ProgramVersions = { ceph: "", etcd: "" };
  #pending: CephInstallation | null = null;
  #candidate: CephInstallation | null = null;
  #refusal: RuntimeRefusal | null = null;

  constructor(
    stateDir: string,
    deps: { readonly log: Logger; readonly steadyNow: () => number },
    build: string | null = runningBuild,
  ) {
    this.#build = build;
    this.#stateDir = stateDir;
    this.#link = join(stateDir, "runtime");
    this.#versionFile = join(stateDir, "runtime.version");
    this.#log = deps.log;
    this.#steadyNow = deps.steadyNow;
    this.#recentVersions = recentVersions(deps.steadyNow);
  }

  /** The versions in the active runtime; empty until `readVersions` has found them. */
  get versions(): ProgramVersions {
    return this.#versions;
  }

  /** Reads the versions of Ceph and etcd. This also detects binaries that were installed after the daemon started. */
  async readVersions(): Promise<void> {
    this.#versions = await this.#recentVersions();
  }

  /** An installed runtime with a new series of Ceph or etcd, which waits for `cluster upgrade run`. */
  get pending(): CephInstallation | null {
    return this.#pending;
  }

  /** The runtime of an unfinished update. It becomes active when all daemons of the cluster have worked with it. */
  get candidate(): CephInstallation | null {
    return this.#candidate;
  }

  /** Why this node does not use the installed Ceph or etcd; null if the installed versions can open its data. */
  get refusal(): RuntimeRefusal | null {
    return this.#refusal;
  }

  /** Select the runtime. This must finish before any program is started. Throws MISSING_PROGRAM. */
  async open(): Promise<void> {
    if (this.#build !== null) await keepPreviousPackage(this.#stateDir, this.#build);
    const packaged = packagedRuntime();
    if (packaged === null && (await this.#linked()) === null) return;
    const facts = await this.#facts(
      packaged === null
        ? { runtime: systemRuntime, ...(await programVersions(systemRuntime)) }
        : { runtime: packaged.prefix, ceph: packaged.ceph, etcd: packaged.etcd },
    );
    if (facts.previous === null) await discardPreviousPackage(this.#stateDir);
    const { pending, refusal, ...choice } = chooseRuntime(facts);
    this.#candidate = this.isUpdateUnfinished ? candidateOf(facts) : null;
    const active = this.#candidate === null ? choice.active : facts.previous;
    if (active === null) throw noUsableRuntime(facts, refusal);
    this.#pending = pending;
    this.#refusal = refusal;
    if (refusal !== null)
      this.#log.warn({ reason: obstacleReason(refusal) }, "the installed runtime cannot be used");
    activateRuntime(active.runtime);
    await this.#overrideRuntimes(active, facts);
    if (this.#candidate !== null) return;
    // A full disk must not keep Ceph from starting. The next start makes the same choice.
    await this.#persist(active).catch((error: unknown) =>
      this.#log.warn({ error: messageOf(error) }, "could not record which Ceph runtime is active"),
    );
  }

  /**
   * Switches to the installed runtime with the new series (`pending`). Daemons that start from now on use the
   * new runtime, and running daemons are not affected. Idempotent.
   */
  async activatePending(): Promise<void> {
    const pending = this.#pending;
    if (pending === null || this.#candidate !== null || isPackageOnTrial(this.#stateDir)) return;
    // Check again, because this node may have become a voter since the daemon started.
    const choice = chooseRuntime(await this.#facts(pending));
    if (![choice.active, choice.pending].some((one) => one?.runtime === pending.runtime)) {
      this.#pending = null;
      this.#refusal = choice.refusal;
      return;
    }
    await this.#activate(pending);
  }

  /** False once the update has succeeded, or this node has its previous package again. */
  get isUpdateUnfinished(): boolean {
    const previous = previousPackage(this.#stateDir);
    return previous !== null && this.#build !== null && isEarlierBuild(previous.build, this.#build);
  }

  /** True if the previous package would start an older etcd than the one that this node uses. */
  get wouldDowngradeEtcd(): boolean {
    const previous = previousPackage(this.#stateDir);
    const [used, active] = [runtimeFor("etcd"), activeRuntime()].map(
      (runtime) => readManifest(runtime)?.etcd,
    );
    return previous !== null && isEarlierBuild(previous.build, firstBuildThatKeepsEtcd) && used !== active;
  }

  /** Activates the candidate, and gives up the way back. Idempotent. */
  async finishUpdate(): Promise<void> {
    if (this.#candidate !== null) await this.#activate(this.#candidate);
    await discardPreviousPackage(this.#stateDir);
  }

  /**
   * Call this before a monitor or an OSD tries the candidate. If the candidate has a newer Ceph, the link `runtime` names
   * it from now on. Ceph's tools and earlier versions of microcephd know only that link, and must not open such a store
   * with an older Ceph.
   */
  async beforeStoreOpens(): Promise<void> {
    const candidate = this.#candidate;
    if (candidate === null || mayReturn("osd.", candidate.ceph, readManifest(activeRuntime())?.ceph ?? ""))
      return;
    await replaceLink(previousRuntimeLink(this.#stateDir), activeRuntime());
    await replaceLink(this.#link, candidate.runtime);
    overrideRuntime(storeTools, candidate.runtime);
  }

  /**
   * Runs the restart of a monitor. If an unfinished update has left it on a newer Ceph, it starts from the candidate,
   * which may be a corrected version. No trial could do that while the monitor is needed for the quorum.
   */
  async withCorrectedVersion(unit: string, restart: () => Promise<unknown>): Promise<void> {
    const kept = await new UnitDirectory(cephPaths(this.#stateDir).supervisors, unit).requiredRuntime();
    const last = kept === undefined ? null : readManifest(kept);
    const candidate = this.#candidate;
    const isCorrected =
      last !== null &&
      candidate !== null &&
      majorOf(candidate.ceph) === majorOf(last.ceph) &&
      mayReturn(unit, last.ceph, candidate.ceph);
    if (!isCorrected) return void (await restart());
    await this.beforeStoreOpens();
    overrideRuntime(unit, candidate.runtime);
    await restart().finally(() => overrideRuntime(unit, null));
  }

  async #overrideRuntimes(active: CephInstallation, facts: RuntimeFacts): Promise<void> {
    const directory = dirname(active.runtime);
    const names = readManifest(active.runtime) === null ? [] : await listIfPresent(directory);
    const present = names.flatMap((name) => {
      const runtime = join(directory, name);
      // A directory with a suffix is incomplete.
      const manifest = /\.(new|deleted)$|^packaged$/.test(name) ? null : readManifest(runtime);
      return manifest === null ? [] : { ...manifest, runtime };
    });
    const etcd = etcdRuntime(facts, active, this.#candidate, present);
    overrideRuntime("etcd", etcd === active ? null : etcd.runtime);
    const [newer = null] =
      present.length > 1 ? (await keptUnits(cephPaths(this.#stateDir).supervisors)).values() : [];
    const linked = this.#candidate === null ? null : await this.#linked();
    const opener = present.find(({ runtime }) => runtime === linked && runtime !== active.runtime);
    overrideRuntime(storeTools, opener?.runtime ?? newer);
  }

  async #activate(next: CephInstallation): Promise<void> {
    await this.#persist(next);
    activateRuntime(next.runtime);
    this.#candidate = null;
    await this.#overrideRuntimes(next, await this.#facts(next));
    this.#recentVersions = recentVersions(this.#steadyNow);
    await this.readVersions();
    this.#pending = null;
    this.#refusal = null;
    this.#log.info(next, "switched to a newer Ceph runtime");
  }

  async #linked(link: string = this.#link): Promise<string | null> {
    return (await readlink(link).catch(ignoring("ENOENT", "EINVAL"))) ?? null;
  }

  async #facts(installed: CephInstallation): Promise<RuntimeFacts> {
    // An unreadable file of etcd must not keep Ceph from starting. The data's version then counts as unknown.
    const etcdData = await this.#etcdData().catch(() => "");
    const paths = cephPaths(this.#stateDir);
    const hasCeph = (await mayHaveCephData(paths)) || existsNow(paths.cephConf);
    // A voter of a cluster without Ceph has only etcd's data to protect.
    const hasData = hasCeph || etcdObstacle(etcdData ?? "", installed.etcd) !== null;
    const isOnTrial = isPackageOnTrial(this.#stateDir);
    const previous = hasData || isOnTrial ? await this.#previous() : null;
    const areBundled = [installed, previous].every(
      (one) => one !== null && readManifest(one.runtime) !== null,
    );
    return { installed, previous, etcdData, isOnTrial, areBundled };
  }

  async #etcdData(): Promise<RuntimeFacts["etcdData"]> {
    const etcd = new EtcdDirectory(join(this.#stateDir, "etcd"));
    return (await etcd.data()) === "present" ? ((await etcd.lastVersion()) ?? "") : null;
  }

  async #previous(): Promise<RuntimeFacts["previous"]> {
    const held = await this.#linked(previousRuntimeLink(this.#stateDir));
    // The symbolic link `runtime` records which Ceph installation was last used. If the link is missing, an earlier
    // version of microcephd last started Ceph, and those versions always used the distribution's Ceph.
    const runtime = (held !== null && existsNow(held) ? held : await this.#linked()) ?? systemRuntime;
    const manifest = readManifest(runtime);
    if (manifest !== null) return { runtime, ceph: manifest.ceph, etcd: manifest.etcd, exists: true };
    // The runtime counts as existing if its binary is installed, even if the binary cannot report its version. That can
    // happen in the middle of a system upgrade.
    const exists = existsNow(join(runtime, "bin/ceph-mon"));
    const { ceph, etcd } = await programVersions(runtime);
    return { runtime, ceph: ceph || (await this.#recordedVersion()), etcd, exists };
  }

  /**
   * The stored Ceph version of the runtime that was last used. Falls back to the release that this node's monitor has
   * recorded in `min_mon_release`. Empty if neither is known.
   */
  async #recordedVersion(): Promise<string> {
    const monitors = join(cephPaths(this.#stateDir).data, "mon");
    const stores = await listIfPresent(monitors);
    for (const path of [
      this.#versionFile,
      ...stores.map((name) => join(monitors, name, "min_mon_release")),
    ]) {
      const version = (await readUntrustedFile(path))?.trim();
      if (version) return version;
    }
    return "";
  }

  async #persist({ runtime, ceph }: CephInstallation): Promise<void> {
    if ((await this.#linked()) !== runtime) await replaceLink(this.#link, runtime);
    await rm(previousRuntimeLink(this.#stateDir), { force: true });
    if (ceph !== "" && (await readFileIfPresent(this.#versionFile)) !== `${ceph}\n`) {
      await writeFileAtomic(this.#versionFile, `${ceph}\n`, 0o644);
    }
  }
}

async function replaceLink(link: string, target: string): Promise<void> {
  const next = `${link}.new`;
  await rm(next, { force: true });
  await symlink(target, next);
  await rename(next, link);
  await syncDirectory(dirname(link));
}

function noUsableRuntime({ previous }: RuntimeFacts, refusal: RuntimeRefusal | null): MicrocephError {
  const reason = refusal === null ? "the node now has no Ceph" : obstacleReason(refusal);
  return new MicrocephError(
    "MISSING_PROGRAM",
    `The Ceph and etcd that wrote this node's data are no longer installed in ${previous?.runtime}, and ${reason}. Nothing was started, and the data is unchanged`,
    {
      hint:
        refusal === null
          ? `Install Ceph ${previous?.ceph} again, or the package that contained it.`
          : obstacleAdvice(refusal),
    },
  );
}
