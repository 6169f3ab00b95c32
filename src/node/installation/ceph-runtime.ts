import { readlink, rename, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "pino";
import { cephPaths } from "../../ceph/config/ceph-paths.ts";
import { mayHaveCephData } from "../../ceph/daemons/stored-data.ts";
import { MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "../../files/atomic-file.ts";
import { existsNow } from "../../files/exists.ts";
import { ignoring, listIfPresent } from "../../files/if-present.ts";
import { readUntrustedFile } from "../../files/untrusted-file.ts";
import { activateRuntime, packagedRuntime, readManifest, systemRuntime } from "../../process/runtime.ts";
import { EtcdDirectory } from "../../state/etcd/etcd-directory.ts";
import {
  type CephInstallation,
  chooseRuntime,
  type RuntimeFacts,
  type RuntimeRefusal,
} from "../../version/runtime-choice.ts";
import { etcdObstacle, obstacleAdvice, obstacleReason } from "../../version/upgrade-path.ts";
import { isPackageOnTrial } from "./package-trial.ts";
import { type ProgramVersions, programVersions, recentVersions } from "./program-versions.ts";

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
  #recentVersions: () => Promise<ProgramVersions>;
  #versions: ProgramVersions = { ceph: "", etcd: "" };
  #pending: CephInstallation | null = null;
  #refusal: RuntimeRefusal | null = null;

  constructor(stateDir: string, deps: { readonly log: Logger; readonly steadyNow: () => number }) {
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

  /** Why this node does not use the installed Ceph or etcd; null if the installed versions can open its data. */
  get refusal(): RuntimeRefusal | null {
    return this.#refusal;
  }

  /** Select the runtime. This must finish before any program is started. Throws MISSING_PROGRAM. */
  async open(): Promise<void> {
    const packaged = packagedRuntime();
    if (packaged === null && (await this.#linked()) === null) return;
    const facts = await this.#facts(
      packaged === null
        ? { runtime: systemRuntime, ...(await programVersions(systemRuntime)) }
        : { runtime: packaged.prefix, ceph: packaged.ceph, etcd: packaged.etcd },
    );
    const { active, pending, refusal } = chooseRuntime(facts);
    if (active === null) throw noUsableRuntime(facts, refusal);
    this.#pending = pending;
    this.#refusal = refusal;
    if (refusal !== null)
      this.#log.warn({ reason: obstacleReason(refusal) }, "the installed runtime cannot be used");
    activateRuntime(active.runtime);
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
    if (pending === null || isPackageOnTrial(this.#stateDir)) return;
    // Check again, because this node may have become a voter since the daemon started.
    const choice = chooseRuntime(await this.#facts(pending));
    if (![choice.active, choice.pending].some((one) => one?.runtime === pending.runtime)) {
      this.#pending = null;
      this.#refusal = choice.refusal;
      return;
    }
    await this.#persist(pending);
    activateRuntime(pending.runtime);
    this.#recentVersions = recentVersions(this.#steadyNow);
    await this.readVersions();
    this.#pending = null;
    this.#refusal = null;
    this.#log.info(pending, "switched to a newer Ceph runtime");
  }

  async #linked(): Promise<string | null> {
    return (await readlink(this.#link).catch(ignoring("ENOENT", "EINVAL"))) ?? null;
  }

  async #facts(installed: CephInstallation): Promise<RuntimeFacts> {
    // An unreadable file of etcd must not keep Ceph from starting. The data's version then counts as unknown.
    const etcdData = await this.#etcdData().catch(() => "");
    const paths = cephPaths(this.#stateDir);
    const hasCeph = (await mayHaveCephData(paths)) || existsNow(paths.cephConf);
    // A voter of a cluster without Ceph has only etcd's data to protect.
    const hasData = hasCeph || etcdObstacle(etcdData ?? "", installed.etcd) !== null;
    const isOnTrial = isPackageOnTrial(this.#stateDir);
    return { installed, previous: hasData || isOnTrial ? await this.#previous() : null, etcdData, isOnTrial };
  }

  async #etcdData(): Promise<RuntimeFacts["etcdData"]> {
    const etcd = new EtcdDirectory(join(this.#stateDir, "etcd"));
    return (await etcd.data()) === "present" ? ((await etcd.lastVersion()) ?? "") : null;
  }

  async #previous(): Promise<RuntimeFacts["previous"]> {
    // The symbolic link `runtime` records which Ceph installation was last used. If the link is missing, an earlier
    // version of microcephd last started Ceph, and those versions always used the distribution's Ceph.
    const runtime = (await this.#linked()) ?? systemRuntime;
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
    if ((await this.#linked()) !== runtime) {
      const next = `${this.#link}.new`;
      await rm(next, { force: true });
      await symlink(runtime, next);
      await rename(next, this.#link);
      await syncDirectory(this.#stateDir);
    }
    if (ceph !== "" && (await readFileIfPresent(this.#versionFile)) !== `${ceph}\n`) {
      await writeFileAtomic(this.#versionFile, `${ceph}\n`, 0o644);
    }
  }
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
