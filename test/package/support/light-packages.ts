import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RuntimeManifest } from "#process/runtime.ts";
import { run } from "#scripts/lab/run.ts";
import type { DerivedRelease } from "./derived-releases.ts";
import type { StockMachine } from "./stock-machines.ts";

const slow = { deadlineMs: 10 * 60_000 };
const lib = "usr/lib/microceph-mesh";
const packaged = "opt/microceph/packaged";
const node = `${lib}/node_modules/node-linux-${process.arch}/bin/node`;

export interface RuntimeChange {
  /** The versions that the runtime's manifest claims. */
  readonly ceph?: string;
  readonly etcd?: string;
  /** A CVE ID that the runtime claims to fix in Samba. */
  readonly fixedCve?: string;
  /** By program, a shell command that its launcher runs first. */
  readonly faults?: Readonly<Record<string, string>>;
}

/**
 * Later builds of a package that take seconds to build, copy and install. They contain neither Node nor a runtime, so a
 * host must have had the real package. Their preinst derives a runtime from that package's runtime with hard links.
 * They keep the runtime's JSON files, from which a repository describes a release.
 */
export class LightPackages {
  /** The real package's runtime, from which every derived runtime still loads its libraries. */
  readonly runtime: string;
  readonly #deb: string;
  readonly #tree: string;
  readonly #manifest: RuntimeManifest;
  #count = 0;

  private constructor(deb: string, tree: string, runtime: string) {
    this.#deb = deb;
    this.#tree = tree;
    this.runtime = runtime;
    this.#manifest = JSON.parse(readFileSync(join(tree, packaged, "manifest.json"), "utf8"));
  }

  static async of(deb: string, directory: string): Promise<LightPackages> {
    const tree = join(mkdtempSync(join(directory, "light-")), "tree");
    const extract = `mkdir "$1"; cd "$1"; dpkg-deb --fsys-tarfile "$0" | tar -x --exclude='./${packaged}/*/*'
      find ${packaged} -mindepth 1 ! -name '*.json' -delete; dpkg-deb --control "$0"
      rm -f DEBIAN/md5sums; ln -sf /usr/local/lib/node ${node}; readlink ${lib}/runtime`;
    const runtime = (await run("sh", ["-ec", extract, deb, tree], slow)).trim();
    const daemon = join(tree, lib, "dist/microcephd.js");
    const quicker = readFileSync(daemon, "utf8")
      // Clients of NFS 4.0 cannot end the grace period early, so each restart of the gateway would take a minute.
      .replace(/(Lease_Lifetime|Grace_Period) = \d+/g, "$1 = 5")
      // An incident that keeps returning within ten minutes would cause only one alert.
      .replace(/\.recurring\s*\?(?!\?)/, ".recurring && false ?");
    writeFileSync(daemon, quicker);
    return new LightPackages(deb, tree, runtime);
  }

  /** Continues the builds with the microcephd and the scripts of another package. */
  async continueWith(deb: string, directory: string): Promise<LightPackages> {
    const later = new LightPackages(deb, (await LightPackages.of(deb, directory)).#tree, this.runtime);
    later.#count = this.#count;
    return later;
  }

  /** Installs the real package and then a light one without starting microcephd, and shortens the trials of packages. */
  async installFirst(hosts: readonly StockMachine[]): ReturnType<LightPackages["next"]> {
    const first = await this.next();
    const install = async (host: StockMachine): Promise<void> => {
      host.put(this.#deb, "/root/real.deb");
      host.put(first.file, "/root/light.deb");
      await host.ok(`set -e; unit=/etc/systemd/system/microceph-host-task.service.d; mkdir $unit
        printf '[Service]\\nEnvironment=MICROCEPH_TASK_STABLE=0 MICROCEPH_TASK_TRIAL=90\\n' >$unit/fast.conf
        printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
        apt-get install -y -o Dpkg::Options::=--force-unsafe-io ./real.deb; dpkg --install light.deb
        rm *.deb /usr/sbin/policy-rc.d; sync -f /`);
    };
    await Promise.all(hosts.map(install));
    return first;
  }

  /** Without a change, the package has the real package's runtime. */
  async next(
    change?: RuntimeChange,
    build = `99.${this.#count + 1}`,
  ): Promise<DerivedRelease & { readonly runtime: string }> {
    this.#count += 1;
    const tree = this.#tree;
    const runtime = change
      ? this.runtime.replace(/-.*/, `-${String(this.#count).padStart(7, "0")}`)
      : this.runtime;
    const addFix = `s/"samba":\\[/&"${change?.fixedCve}",/`;
    if (change?.fixedCve) await run("sed", ["-i", addFix, join(tree, packaged, "security-fixes.json")]);
    const preinst = [
      "#!/bin/sh -e",
      `[ -e /usr/local/lib/node ] || ln /${node} /usr/local/lib/node`,
      `! [ -e ${runtime} ] || exit 0`,
      `cp -al ${this.runtime} ${runtime}; cd ${runtime}`,
      `sed -i 's|${this.runtime}|${runtime}|g' manifest.json bin/* host-tools/*`,
      ...(["ceph", "etcd"] as const).flatMap((name) =>
        change?.[name] ? `sed -i 's/"${name}": *"[^"]*"/"${name}": "${change[name]}"/' manifest.json` : [],
      ),
      ...(change?.fixedCve ? [`sed -i '${addFix}' security-fixes.json`] : []),
      ...Object.entries(change?.faults ?? {}).map(
        ([program, fault]) => `sed -i '1a ${fault}' bin/${program}`,
      ),
      "sync --file-system .",
    ];
    writeFileSync(join(tree, "DEBIAN/preinst"), `${preinst.join("\n")}\n`, { mode: 0o755 });
    const { ceph = this.#manifest.ceph, etcd: etcdVersion = this.#manifest.etcd } = change ?? {};
    const manifest: RuntimeManifest = { prefix: runtime, ceph, etcd: etcdVersion };
    writeFileSync(join(tree, packaged, "manifest.json"), JSON.stringify(manifest));
    writeFileSync(join(tree, lib, "dist/build.txt"), `${build}\n`);
    const fields = `s/^Version: .*/Version: ${build}/; s/^Installed-Size: .*/Installed-Size: 30000/`;
    const etcd = change?.etcd ? `; s/^Bundled-Etcd: .*/Bundled-Etcd: ${change.etcd}/` : "";
    await run("sed", ["-i", fields + etcd, join(tree, "DEBIAN/control")]);
    await run("ln", ["-sfn", runtime, join(tree, lib, "runtime")]);
    const file = `${tree}-${build}.deb`;
    await run("dpkg-deb", ["-Zzstd", "-z1", "--build", tree, file], slow);
    return { build, file, runtime };
  }
}
