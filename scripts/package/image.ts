import { chmodSync, cpSync, globSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { PackagedNode } from "./node/choice.ts";
import { addPrograms } from "./programs.ts";
import { run } from "./run.ts";
import { openDebian, type Runtime, runtimeCache } from "./runtime/build.ts";
import { describePackage, type RuntimePackage } from "./runtime/inventory.ts";
import { packageLicences, packageSbom } from "./sbom.ts";

/** The name under which an engine loads the archive. With `localhost`, no engine searches a public registry for it. */
export const imageName = "localhost/microceph-s3";

export interface ImageOptions {
  readonly root: string;
  /** An empty directory for the image's files and buildah's storage. */
  readonly work: string;
  /** The archive that is created. */
  readonly target: string;
  readonly version: string;
  /** The image gets the architecture of this build of Node.js. */
  readonly node: PackagedNode;
  /** The time of every file in the image, in seconds since 1970. */
  readonly epoch: number;
  readonly runtime: Runtime;
}

/** What Node and our shell scripts need besides the runtime. None of these packages needs its maintainer scripts. */
const basePackages: readonly string[] = `
  base-files bash coreutils curl dash findutils grep libatomic1 libc-bin libstdc++6 sed tini util-linux`
  .trim()
  .split(/\s+/);

const lib = "/usr/lib/microceph-mesh";
const state = "/var/lib/microceph";
const user = "1000:1000";

/**
 * Builds the container image from Debian's packages and the runtime. It pulls no image and runs no container.
 * @returns the Debian packages in the image
 */
export function buildImage(options: ImageOptions): RuntimePackage[] {
  const { work, target, version, node, epoch, runtime } = options;
  const [tree, empty] = [join(work, "tree"), join(work, "empty")];
  const base = addBase(tree, options);
  addProduct(tree, base, options);
  // The builder's umask must not keep the image's user from reading a file.
  run("chmod", ["-R", "a+rX,a-s", tree]);
  mkdirSync(empty);

  const storage = ["--root", join(work, "storage"), "--runroot", join(work, "run"), "--storage-driver=vfs"];
  const buildah = (...args: string[]): string => run("buildah", [...storage, ...args]).trim();
  // Only Docker's variant of the image format can hold a health check.
  const container = buildah("from", "--format=docker", "scratch");
  try {
    buildah("copy", container, tree, "/");
    buildah("copy", container, runtime.tree, runtime.manifest.prefix);
    buildah("copy", `--chown=${user}`, container, empty, state);
    buildah(
      "config",
      ...[`--arch=${node.architecture.name}`, `--user=${user}`, `--volume=${state}`, "--port=8080/tcp"],
      ...[`--env=PATH=${lib}/runtime/bin:/usr/sbin:/usr/bin`, "--env=MICROCEPH_LOG_LEVEL=warn"],
      ...['--entrypoint=["/usr/bin/tini","--"]', `--cmd=${lib}/s3/entrypoint`],
      ...[`--healthcheck=CMD ${lib}/s3/healthcheck`, "--healthcheck-interval=3s", "--healthcheck-retries=3"],
      ...["--healthcheck-start-period=5m", "--healthcheck-timeout=30s"],
      `--label=org.opencontainers.image.version=${version}`,
      "--label=org.opencontainers.image.description=Ceph's S3 gateway with one copy of each object",
      container,
    );
    const archive = `docker-archive:${target}:${imageName}:latest`;
    buildah("commit", "--quiet", "--format=docker", `--timestamp=${epoch}`, container, archive);
  } finally {
    buildah("rm", container);
  }
  return [...runtime.packages, ...base];
}

function addBase(tree: string, { root, node }: ImageOptions): RuntimePackage[] {
  const archive = openDebian(runtimeCache(root), node.architecture.name).open("mirror");
  const files = archive.fetch(basePackages);
  archive.downloads.unpack(files, tree);
  for (const path of globSync(["usr/share/{info,locale,man}", "usr/share/doc/*/!(copyright)"], {
    cwd: tree,
  })) {
    rmSync(join(tree, path), { recursive: true, force: true });
  }
  chmodSync(join(tree, "tmp"), 0o1777);
  return files.map((file) => describePackage(archive.downloads.path(file)));
}

/** Adds our programs at the same paths as the Debian package. */
function addProduct(tree: string, base: readonly RuntimePackage[], options: ImageOptions): void {
  const { root, version, node, runtime } = options;
  const place = (...path: string[]): string => {
    mkdirSync(dirname(join(tree, ...path)), { recursive: true });
    return join(tree, ...path);
  };
  addPrograms(root, tree, version, node);
  cpSync(join(root, "packaging/s3"), place(lib, "s3"), { recursive: true });
  run("gcc", ["-shared", "-fPIC", "-O2", "-s", "-o", place(lib, "aio.so"), join(root, "packaging/s3/aio.c")]);
  // Ceph's daemons do not inherit the container's environment, so LD_PRELOAD would not reach them.
  writeFileSync(place("etc/ld.so.preload"), `${lib}/aio.so\n`);
  for (const name of ["microceph", "microcephd"]) symlinkSync(`${lib}/bin/${name}`, place("usr/bin", name));
  symlinkSync(runtime.manifest.prefix, place(lib, "runtime"));
  symlinkSync(`${state}/conf/ceph.conf`, place("etc/ceph/ceph.conf"));
  writeFileSync(place("etc/passwd"), `root:x:0:0::/root:/bin/sh\nmicroceph:x:${user}::/tmp:/bin/sh\n`);
  writeFileSync(place("etc/group"), "root:x:0:\nmicroceph:x:1000:\n");

  const doc = "usr/share/doc/microceph-mesh";
  const debian = new Map([...runtime.packages, ...base].map((one) => [one.sha256, one]));
  cpSync(join(root, "LICENSE"), place(doc, "copyright"));
  writeFileSync(place(doc, "THIRD-PARTY-LICENSES"), packageLicences(root, node));
  writeFileSync(place(doc, "sbom.cdx.json"), packageSbom(root, options, node, [...debian.values()]));
}
