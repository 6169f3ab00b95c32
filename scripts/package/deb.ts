import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { completionScripts } from "#cli/completion-scripts.ts";
import { addRuntime } from "./deb-runtime.ts";
import { manPage } from "./man.ts";
import type { PackagedNode } from "./node/choice.ts";
import { addPrograms } from "./programs.ts";
import { run } from "./run.ts";
import type { Runtime } from "./runtime/build.ts";
import { packageLicences } from "./sbom.ts";

export interface DebOptions {
  readonly root: string;
  /** The directory in which the package is assembled. */
  readonly work: string;
  /** The file that is made. */
  readonly target: string;
  readonly version: string;
  /** The package gets the architecture of this build of Node.js. */
  readonly node: PackagedNode;
  /** Seconds since 1970: of every file in it. */
  readonly epoch: number;
  /** The result of `packageSbom`. */
  readonly bom: string;
  /** The Ceph runtime that the package carries; null for the package that uses the distribution's Ceph. */
  readonly runtime: Runtime | null;
  /** The result of `publisherContents`. */
  readonly publisher?: ReadonlyMap<string, Buffer>;
}

/** A backup starts restic through `ionice` and `choom`. util-linux has had `choom` since version 2.33. gpgv or sqv verifies updates. */
const hostTools = "util-linux (>= 2.33), mount, fdisk, iproute2, gpgv | sqv";

/** No package in these lists starts a service except the time service, and Debian 12 and 13 and Ubuntu 24.04 have all of them. */
export const selfContainedRelations = [
  // ganesha reads /etc/netconfig from libtirpc-common, and cryptsetup waits for the udev rules from dmsetup.
  // `restic mount`, through which a restore continues, runs fusermount3 from fuse3.
  `Depends: ${hostTools}, kmod, cryptsetup-bin, dmsetup, fuse3, ca-certificates, libtirpc-common, netbase`,
  "Recommends: chrony | time-daemon, e2fsprogs, nftables, bash-completion",
  "Suggests: apparmor",
];

export const distributionRelations = [
  `Depends: ceph-mon, ceph-mgr, ceph-osd, ceph-mds, ceph-common, etcd-server | etcd, etcd-client | etcd, ${hostTools}, openssl`,
  "Recommends: radosgw, haproxy, keepalived, nftables, ceph-fuse, fuse3, rclone, restic, openssh-client, e2fsprogs, ceph-mgr-dashboard, cryptsetup-bin, bash-completion",
  // The packages of nfs-ganesha and Samba start services of their own.
  "Suggests: rbd-mirror, cephfs-mirror, nfs-ganesha, nfs-ganesha-ceph, samba, samba-vfs-ceph, libnss-wrapper, dhcpcd-base, apparmor, smartmontools",
];

/** Of `packaging/deb`: what an administrator may change, and keeps. */
const conffiles = [
  ["microcephd.apparmor", "etc/apparmor.d/microcephd"],
  ["needrestart.conf", "etc/needrestart/conf.d/microceph-mesh.conf"],
  ["ufw.profile", "etc/ufw/applications.d/microceph-mesh"],
] as const;

const lib = "usr/lib/microceph-mesh";

/** Build the Debian package. The same sources and epoch give the same bytes. */
export function buildDeb(options: DebOptions): void {
  const { root, work, target, version, node, epoch, bom, runtime } = options;
  const { name: architecture, isExperimental } = node.architecture;
  const put = (path: string, content: string | Buffer, mode = 0o644): void => {
    const file = join(work, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
    chmodSync(file, mode);
  };
  const copy = (from: string, path: string, mode = 0o644): void =>
    put(path, readFileSync(join(root, from)), mode);
  const date = new Date(epoch * 1000).toISOString();
  const doc = "usr/share/doc/microceph-mesh";

  addPrograms(root, work, version, node);
  for (const [path, content] of options.publisher ?? []) put(join(lib, path), content);
  for (const name of ["microceph", "microcephd"]) {
    mkdirSync(join(work, "usr/bin"), { recursive: true });
    symlinkSync(`../lib/microceph-mesh/bin/${name}`, join(work, "usr/bin", name));
  }

  if (runtime !== null) addRuntime(root, work, runtime);

  for (const unit of ["microcephd.service", "microcephd-shutdown.service"]) {
    copy(`packaging/deb/${unit}`, `usr/lib/systemd/system/${unit}`);
  }
  for (const script of ["before-shutdown", "host-task", "repack"]) {
    copy(`packaging/deb/${script}`, join(lib, script), 0o755);
  }
  copy("packaging/deb/microceph-host-task.service", join(lib, "microceph-host-task.service"));
  copy("packaging/deb/microceph.sysusers", "usr/lib/sysusers.d/microceph-mesh.conf");
  copy("packaging/deb/microcephd.default", join(lib, "microcephd.default"));
  for (const name of ["mesh", "gateways", "smb"]) {
    copy(`packaging/deb/firewalld-${name}.xml`, `usr/lib/firewalld/services/microceph-${name}.xml`);
  }
  for (const [name, path] of conffiles) copy(`packaging/deb/${name}`, path);
  for (const name of ["microceph", "microcephd"]) {
    const page = readFileSync(
      join(root, "docs/reference", name === "microceph" ? "cli.md" : "microcephd.md"),
      "utf8",
    );
    const roff = manPage(page, { name, section: 8, date: date.slice(0, 10), version });
    put(`usr/share/man/man8/${name}.8.gz`, gzipSync(roff, { level: 9 }));
  }
  put("usr/share/bash-completion/completions/microceph", completionScripts.bash);
  put("usr/share/zsh/vendor-completions/_microceph", completionScripts.zsh);
  put("usr/share/fish/vendor_completions.d/microceph.fish", completionScripts.fish);
  copy("LICENSE", join(doc, "copyright"));
  put(join(doc, "changelog.gz"), gzipSync(readFileSync(join(root, "CHANGELOG.md")), { level: 9 }));
  put(join(doc, "THIRD-PARTY-LICENSES.gz"), gzipSync(packageLicences(root, node), { level: 9 }));
  put(join(doc, "sbom.cdx.json"), bom);
  copy("README.md", join(doc, "README.md"));

  // A recursive readdir would follow the runtime's links to directories, and count their files twice.
  const sizes = run("find", [work, "-type", "f", "-printf", "%s\n"]).split("\n");
  const bytes = sizes.reduce((sum, size) => sum + Number(size), 0);
  const [depends, ...otherRelations] = runtime === null ? distributionRelations : selfContainedRelations;
  put(
    "DEBIAN/control",
    [
      "Package: microceph-mesh",
      `Version: ${version}`,
      `Architecture: ${architecture}`,
      "Maintainer: The MicroCeph Mesh authors <microceph-mesh@localhost>",
      `Installed-Size: ${Math.ceil(bytes / 1024)}`,
      `${depends}, libatomic1, libc6 (>= ${node.glibc}), libstdc++6`,
      ...otherRelations,
      "Conflicts: microceph",
      // An update checks the version steps of an own package without unpacking it.
      ...(runtime === null ? [] : [`Bundled-Etcd: ${runtime.manifest.etcd}`]),
      "Section: admin",
      "Priority: optional",
      `Description: Ceph that clusters itself${isExperimental ? " (experimental)" : ""}`,
      " Nodes find each other by mDNS, form or join a cluster, agree by Raft, and run",
      " Ceph: monitors, managers, OSDs and services are placed and re-placed.",
      " .",
      runtime === null
        ? " This build uses the distribution's Ceph and etcd."
        : ` This build contains Ceph ${runtime.manifest.ceph}, etcd, the gateways and their libraries.`,
      " .",
      ...(isExperimental
        ? [` The build for ${architecture} is experimental: no cluster has been tested on it.`, " ."]
        : []),
      " The daemon starts with the installation. Until it belongs to a cluster, it",
      " listens only for mDNS and on its lobby port.",
      "",
    ].join("\n"),
  );
  put("DEBIAN/conffiles", conffiles.map(([, path]) => `/${path}\n`).join(""));
  for (const name of ["preinst", "postinst", "prerm", "postrm"])
    copy(`packaging/deb/${name}`, `DEBIAN/${name}`, 0o755);

  // The name of a folder's owner, its time and the order of files must not tell who built it, or when.
  run("find", [work, "-type", "d", "-exec", "chmod", "755", "{}", "+"]);
  run("find", [work, "-exec", "touch", "--no-dereference", `--date=@${epoch}`, "{}", "+"]);
  // With xz, the runtime takes ten times as long to pack and three times as long to unpack.
  const compression = runtime === null ? ["-Zxz", "-z6", "--threads-max=1"] : ["-Zzstd", "-z9"];
  run("dpkg-deb", ["--root-owner-group", ...compression, "--build", work, target], {
    SOURCE_DATE_EPOCH: String(epoch),
  });
}
