// Publish Debian packages in a signed apt repository. docs/development.md describes the steps of a release.
import { execFileSync } from "node:child_process";
import { existsSync, globSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { messageOf } from "#errors/microceph-error.ts";
import { type Channel, channels } from "#features/lifecycle/releases/channels.ts";
import { untestedAmong } from "./debian/tested.ts";
import { runtimeCache } from "./package/runtime/build.ts";
import { checkedMarker } from "./package/runtime/layouts/verify.ts";
import { type PackageFile, readPackage } from "./release/package-file.ts";
import { ReleaseError, reportFailure } from "./release/release-error.ts";
import { Repository } from "./release/repository.ts";
import { createKeys, SigningKey } from "./release/signing-key.ts";

const root = join(import.meta.dirname, "..");
const defaultKey = join(homedir(), ".config/microceph-mesh/release-key.asc");
const usage = `Usage: npm run release -- [OPTION…] [PACKAGE.deb…]
       npm run release -- [OPTION…] --promote CHANNEL

Publishes Debian packages in the channel edge of a signed apt repository. If no packages are named, they are built.

  --all              build the packages for amd64 and arm64, not only for this machine's architecture
  --node ARCH=PATH   the build of Node.js for an architecture, which --all needs for the other architecture
  --allow-untested   also publish packages that contain an untested series of a program
  --promote CHANNEL  publish the newest release of edge in candidate, or the newest release of candidate in stable
  --repository DIR   the repository's directory (default: dist/repository)
  --key FILE         the signing key (default: ${defaultKey}, which the first release creates)
`;

function readArguments() {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const options = {
    all: flag,
    node: { type: "string", multiple: true } as const,
    "allow-untested": flag,
    promote: text,
    repository: text,
    key: text,
    help: flag,
  };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    throw new ReleaseError("USAGE", `${messageOf(error).split(". ")[0]}. Run: npm run release -- --help`);
  }
}

/** npm runs scripts in the checkout's root, whereas the user's paths are relative to where they typed the command. */
function userPath(path: string): string {
  return resolve(process.env.INIT_CWD ?? ".", path);
}

function promotionSource(target: string): readonly [Channel, Channel] {
  const index = (channels as readonly string[]).indexOf(target);
  const [from, to] = [channels[index - 1], channels[index]];
  if (from !== undefined && to !== undefined) return [from, to];
  throw new ReleaseError("USAGE", `--promote takes candidate or stable, not "${target}".`);
}

function buildPackages(flags: readonly string[]): string[] {
  const env = { ...process.env, MICROCEPH_CHECK_LAYOUTS: "1" };
  execFileSync("sh", [join(root, "scripts/package.sh"), ...flags], { stdio: "inherit", env });
  return globSync(join(root, "dist/packages/microceph-mesh_*.deb"));
}

function checkSeries(packages: readonly PackageFile[], allowUntested: boolean): void {
  const untested = new Set(packages.flatMap(({ bundled }) => [...untestedAmong(bundled).values()]));
  if (untested.size === 0) return;
  const finding = `the release contains the untested ${[...untested].join(", ")}`;
  if (!allowUntested) {
    throw new ReleaseError(
      "UNTESTED_SERIES",
      `Nothing was published, because ${finding}. To publish it anyway, add the option --allow-untested.`,
    );
  }
  console.error(`release: warning: ${finding}.`);
}

function refuseUnchecked({ path, architecture, manifest }: PackageFile): void {
  if (existsSync(checkedMarker(runtimeCache(root), architecture, manifest.prefix))) return;
  throw new ReleaseError(
    "LAYOUTS_UNCHECKED",
    `Nothing was published, because this checkout has not checked the modules in ${path} against the sources of Samba and ganesha. To build a checked package, run: MICROCEPH_CHECK_LAYOUTS=1 npm run package -- --architecture ${architecture}`,
  );
}

function main(): void {
  const { values, positionals } = readArguments();
  if (values.help) return void process.stdout.write(usage);
  const promotion = values.promote === undefined ? null : promotionSource(values.promote);
  if ([promotion !== null, values.all, positionals.length > 0].filter(Boolean).length > 1) {
    throw new ReleaseError("USAGE", "Use only one of --promote, --all and a list of packages.");
  }
  const directory =
    values.repository === undefined ? join(root, "dist/repository") : userPath(values.repository);
  const keyFile = values.key === undefined ? defaultKey : userPath(values.key);
  const missing = positionals.find((name) => !existsSync(userPath(name)));
  if (missing !== undefined)
    throw new ReleaseError("PACKAGE_INVALID", `The package ${missing} does not exist.`);
  const isFirstRelease = promotion === null && !existsSync(join(directory, "dists"));
  if (isFirstRelease && values.key === undefined && !existsSync(keyFile)) {
    const spare = createKeys(keyFile);
    console.log(
      `release: created the signing key ${keyFile}. Back it up, and move ${spare} off this machine.`,
    );
  }
  const key = new SigningKey(keyFile);
  try {
    const repository = new Repository(directory, key);
    if (promotion !== null) repository.promote(...promotion);
    else {
      const flags = (["all", "allow-untested"] as const)
        .filter((name) => values[name])
        .map((name) => `--${name}`)
        .concat((values.node ?? []).map((value) => `--node=${value}`));
      const files = positionals.length > 0 ? positionals.map(userPath) : buildPackages(flags);
      const packages = files.map(readPackage);
      checkSeries(packages, values["allow-untested"] === true);
      for (const one of packages) refuseUnchecked(one);
      repository.add(packages);
    }
    for (const channel of channels) {
      const release = repository.newest(channel);
      const built = release?.packages.map(({ architecture }) => architecture).join(", ");
      console.log(`${channel}: ${release === undefined ? "no release" : `${release.version} for ${built}`}`);
    }
    console.log(`release: the repository is in ${directory}`);
  } finally {
    key.close();
  }
}

try {
  main();
} catch (error) {
  reportFailure(error);
}
