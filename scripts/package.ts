// Build the packages from this checkout into dist/packages:
//   package.ts [--all | --architecture NAME…] [--node ARCHITECTURE=PATH…] [--distro-ceph] [--allow-untested]
// --all: Debian packages for amd64 and arm64. An experimental build that fails must not hold up a release.
// --architecture: the Debian package for amd64, arm64, ppc64el or riscv64. The option can be repeated.
// --node: the build of Node.js for an architecture, as a binary or an unpacked archive (default: the running Node.js).
// --distro-ceph: the small Debian package that uses the distribution's Ceph, instead of the self-contained one.
// --allow-untested: if a tested series of a program cannot be downloaded from anywhere, bundle the nearest series.

import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { messageOf } from "#errors/microceph-error.ts";
import { orExit } from "./debian/resolver-error.ts";
import { type Architecture, architectures, chooseArchitectures } from "./package/architectures.ts";
import { buildDeb } from "./package/deb.ts";
import { chooseNode, parseNodeOptions } from "./package/node/choice.ts";
import { buildNpm, npmVersion } from "./package/npm.ts";
import { setEarlierBuildsAside } from "./package/previous-packages.ts";
import { buildPrograms } from "./package/programs.ts";
import { publisherContents } from "./package/publisher.ts";
import { buildRuntime } from "./package/runtime/build.ts";
import { packageSbom } from "./package/sbom.ts";
import { buildVersion } from "./package/version.ts";

const root = join(import.meta.dirname, "..");
const target = join(root, "dist", "packages");

function readArguments(): {
  readonly chosen: readonly Architecture[];
  readonly namedNodes: ReadonlyMap<string, string>;
  readonly hasRuntime: boolean;
  readonly allowUntested: boolean;
  readonly publisher: ReadonlyMap<string, Buffer>;
} {
  try {
    const { values } = parseArgs({
      options: {
        all: { type: "boolean" },
        architecture: { type: "string", multiple: true },
        node: { type: "string", multiple: true, default: [] },
        "allow-untested": { type: "boolean", default: false },
        "distro-ceph": { type: "boolean" },
      },
    });
    const names = [
      ...(values.architecture ?? []),
      ...(values.all ? architectures.filter((one) => !one.isExperimental).map(({ name }) => name) : []),
    ];
    const chosen = chooseArchitectures(names, process.arch);
    return {
      chosen,
      namedNodes: parseNodeOptions(values.node, chosen),
      hasRuntime: !values["distro-ceph"],
      allowUntested: values["allow-untested"],
      publisher: publisherContents(process.env),
    };
  } catch (error) {
    const usage =
      "npm run package -- [--all | --architecture NAME] [--node ARCHITECTURE=PATH] [--distro-ceph] [--allow-untested], or npm run package -- snap|image";
    console.error(`Error: ${messageOf(error)} [USAGE]\nUsage: ${usage}`);
    process.exit(2);
  }
}

const { chosen, namedNodes, hasRuntime, allowUntested, publisher } = readArguments();
const nodes = chosen.map((one) => orExit(() => chooseNode(one, namedNodes.get(one.name))));
const { version, epoch, changed } = buildVersion(root);
if (changed) {
  console.error(
    "package: the checkout has changes that are not committed; they are in the package all the same",
  );
}

buildPrograms(root, nodes);
const runtimes = new Map(
  (hasRuntime ? chosen : []).map(({ name }) => [
    name,
    orExit(() => buildRuntime(root, name, { allowUntested })),
  ]),
);
// A build that fails must leave the earlier packages as they are.
const staging = join(target, ".new");
rmSync(staging, { recursive: true, force: true });
mkdirSync(staging, { recursive: true });
const work = mkdtempSync(join(tmpdir(), "microceph-package-"));
const made: string[] = [];
const inFolder = (name: string): string => {
  mkdirSync(join(work, name));
  return join(work, name);
};
const begin = (name: string): string => {
  console.log(`package: ${name}`);
  made.push(name);
  return join(staging, name);
};
try {
  for (const node of nodes) {
    const { name: architecture, platform } = node.architecture;
    if (platform === process.arch) {
      const npm = begin(`microceph-mesh-${npmVersion(version)}.tgz`);
      buildNpm({ root, version, work: inFolder("npm"), target: npm });
    }
    const runtime = runtimes.get(architecture) ?? null;
    const debVersion = runtime === null ? version : `${version}+${runtime.version}`;
    const name = `microceph-mesh_${debVersion}_${architecture}`;
    const paths = { root, work: inFolder(architecture), target: begin(`${name}.deb`) };
    const product = { version: debVersion, epoch };
    const bom = packageSbom(root, product, node, runtime?.packages ?? []);
    buildDeb({ ...paths, ...product, node, bom, runtime, publisher });
    rmSync(paths.work, { recursive: true });
    writeFileSync(begin(`${name}.cdx.json`), bom);
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
setEarlierBuildsAside(target, "microceph-mesh*", made);
for (const name of made) renameSync(join(staging, name), join(target, name));
rmSync(staging, { recursive: true });
const sums = made.map(
  (name) =>
    `${createHash("sha256")
      .update(readFileSync(join(target, name)))
      .digest("hex")}  ${name}\n`,
);
writeFileSync(join(target, "SHA256SUMS"), sums.join(""));
console.log(`package: ${target} holds ${made.join(", ")}, SHA256SUMS`);
