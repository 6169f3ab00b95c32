import { existsSync } from "node:fs";
import { readdir, readlink, rename, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "pino";
import { cephPaths } from "../ceph/config/ceph-paths.ts";
import { MicrocephError, messageOf } from "../errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "../files/atomic-file.ts";
import { readUntrustedFile } from "../files/untrusted-file.ts";
import { activateRuntime, packagedRuntime, readManifest, systemRuntime } from "../process/runtime.ts";
import { type CephInstallation, chooseRuntime, type RuntimeFacts } from "../version/runtime-choice.ts";
import { cephVersionIn, type ProgramVersions, recentVersions } from "./program-versions.ts";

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

  /** An installed runtime with a newer Ceph release, which waits for `cluster upgrade run`. */
  get pending(): CephInstallation | null {
    return this.#pending;
  }

  /** Select the runtime. This must finish before any program is started. Throws MISSING_PROGRAM. */
  async open(): Promise<void> {
    const packaged = packagedRuntime();
    const linked = await readlink(this.#link).catch(() => null);
    if (packaged === null && linked === null) return;
    const installed =
      packaged === null
        ? { runtime: systemRuntime, ceph: await cephVersionIn(systemRuntime) }
        : { runtime: packaged.prefix, ceph: packaged.ceph, etcd: packaged.etcd };
    const previous = await this.#previous(linked);
    const choice = chooseRuntime({ installed, previous });
    if (choice === null) {
      const found = installed.ceph === "" ? "no Ceph" : `Ceph ${installed.ceph}`;
      throw new MicrocephError(
        "MISSING_PROGRAM",
        `This node's data was written by Ceph ${previous?.ceph}, which is no longer installed, and the node now has ${found}. Nothing was started, and the data is unchanged`,
        { hint: `Install Ceph ${previous?.ceph} again, or the package that contained it.` },
      );
    }
    const { active, pending } = choice;
    this.#pending = pending;
    activateRuntime(active.runtime);
    // A full disk must not keep Ceph from starting. The next start makes the same choice.
    await this.#persist(active).catch((error: unknown) =>
      this.#log.warn({ error: messageOf(error) }, "could not record which Ceph runtime is active"),
    );
  }

  /**
   * Switches to the installed runtime with the newer Ceph release (`pending`). Daemons that start from now on use the
   * new runtime, and running daemons are not affected. Idempotent.
   */
  async activatePending(): Promise<void> {
    const pending = this.#pending;
    if (pending === null) return;
    await this.#persist(pending);
    activateRuntime(pending.runtime);
    this.#recentVersions = recentVersions(this.#steadyNow);
    await this.readVersions();
    this.#pending = null;
    this.#log.info(pending, "switched to a newer Ceph runtime");
  }

  async #previous(linked: string | null): Promise<RuntimeFacts["previous"]> {
    if (!existsSync(cephPaths(this.#stateDir).cephConf)) return null;
    // The symbolic link `runtime` records which Ceph installation was last used. If the link is missing, an earlier
    // version of microcephd last started Ceph, and those versions always used the distribution's Ceph.
    const runtime = linked ?? systemRuntime;
    const manifest = readManifest(runtime);
    if (manifest !== null) return { runtime, ceph: manifest.ceph, etcd: manifest.etcd, exists: true };
    // The runtime counts as existing if its binary is installed, even if the binary cannot report its version. That can
    // happen in the middle of a system upgrade.
    const exists = existsSync(join(runtime, "bin/ceph-mon"));
    const ceph = (await cephVersionIn(runtime)) || (await this.#recordedVersion());
    return { runtime, ceph, exists };
  }

  /**
   * The stored Ceph version of the runtime that was last used. Falls back to the release that this node's monitor has
   * recorded in `min_mon_release`. Empty if neither is known.
   */
  async #recordedVersion(): Promise<string> {
    const monitors = join(cephPaths(this.#stateDir).data, "mon");
    const stores = await readdir(monitors).catch(() => []);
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
    if ((await readlink(this.#link).catch(() => null)) !== runtime) {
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
