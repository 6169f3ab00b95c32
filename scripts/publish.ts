// The steps of .github/workflows/release.yml. docs/publish.md describes the workflow.
// This script holds the signing key, so neither it nor its imports may load an npm package or a built file.
import {
  appendFileSync,
  existsSync,
  globSync,
  mkdtempDisposableSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { machineArchitecture, mirrorOf } from "./debian/debian.ts";
import { tested } from "./debian/tested.ts";
import { run } from "./package/run.ts";
import { builtPackages, tagOf } from "./publish/built-files.ts";
import { Github, workflowVariable } from "./publish/github.ts";
import { unverifiedNewest } from "./publish/hosted-repository.ts";
import { type Change, publish } from "./publish/publication.ts";
import { packSources } from "./publish/sources.ts";
import { ReleaseError, reportFailure } from "./release/release-error.ts";
import { fixesSince, plainName, releaseOf, sourcesOf } from "./release/releases.ts";
import { createKeys, SigningKey } from "./release/signing-key.ts";

const usage =
  "Usage: node scripts/publish.ts create-keys FILE | newest | compare TAG | sources TAG | add TAG | promote BUILD | complete | keep-schedule";
const built = join(import.meta.dirname, "../dist/packages");

function setOutput(name: string, value: string): void {
  console.log(`${name}: ${value}`);
  appendFileSync(workflowVariable("GITHUB_OUTPUT"), `${name}=${value}\n`);
}

function createFirstKeys(file: string): void {
  if (file === "") throw new ReleaseError("USAGE", usage);
  if (existsSync(file))
    throw new ReleaseError("USAGE", `${file} already exists. Use that key, or name another file.`);
  const spare = createKeys(file);
  const key = new SigningKey(file);
  key.close();
  writeFileSync(`${file}.public`, key.keyring.toString("base64"));
  console.log(`Created the signing key ${file}. Back it up, and move ${spare} off this machine.`);
}

/** A build is due if its tag is new to edge, or if it fixes a vulnerability that the published build of the tag has. */
async function compare(tag: string, work: string): Promise<void> {
  const release = releaseOf(builtPackages(built, tag));
  const newest = await unverifiedNewest(new Github(), work);
  const isRebuild = newest !== undefined && tagOf(newest.version) === tag;
  setOutput("due", String(!isRebuild || fixesSince(newest, release).length > 0));
}

/** A rebuild omits the sources that the release of its tag already has. */
async function collectSources(tag: string, work: string): Promise<void> {
  const packages = builtPackages(built, tag);
  const inImage = JSON.parse(readFileSync(join(built, "image-packages.json"), "utf8"));
  const newest = await unverifiedNewest(new Github(), work);
  const published = newest !== undefined && tagOf(newest.version) === tag ? newest.packages : [];
  const onStick = globSync(join(built, "stick-sources.json")).flatMap((path) =>
    JSON.parse(readFileSync(path, "utf8")),
  );
  const all = new Set<string>([
    ...sourcesOf([...packages.flatMap(({ bundled }) => bundled), ...inImage]),
    ...onStick,
  ]);
  const wanted = [...all].filter((source) => !published.some(({ sources }) => sources.includes(source)));
  const keyring = join(work, "debian.gpg");
  run("sh", [join(import.meta.dirname, "debian/keyring.sh"), keyring]);
  const places = {
    lines: [tested.suite, ...tested.otherSuites].map(
      (suite) =>
        `deb-src [signed-by=${keyring} check-valid-until=no] ${mirrorOf(suite)} ${suite} main non-free-firmware`,
    ),
    architecture: machineArchitecture(),
    // No signed list covers these files, so the default is HTTPS.
    snapshot: process.env.MICROCEPH_DEBIAN_SNAPSHOT ?? "https://snapshot.debian.org",
  };
  await packSources(wanted, places, work, join(built, `sources_${plainName(packages[0].version)}.tar`));
}

/** The packages contain the keyring from the variable, and their clusters would refuse what another key has signed. */
function requireTrusted(key: SigningKey, work: string): void {
  const probe = join(work, "probe");
  writeFileSync(probe, key.sign("probe"));
  if (key.verify(probe, Buffer.from(workflowVariable("RELEASE_KEYRING"), "base64")) !== null) return;
  throw new ReleaseError(
    "KEY_INVALID",
    "The variable RELEASE_KEYRING lacks the public key of the secret RELEASE_KEY. Set both as docs/publish.md describes, and run all jobs again.",
  );
}

async function signAndPublish(change: Change, work: string): Promise<void> {
  const keyFile = join(work, "RELEASE_KEY");
  writeFileSync(keyFile, workflowVariable("RELEASE_KEY"), { mode: 0o600 });
  // The programs that read the built files must not inherit the key.
  delete process.env.RELEASE_KEY;
  const key = new SigningKey(keyFile);
  try {
    if (change.type === "add") requireTrusted(key, work);
    await publish(new Github(), key, change, join(work, "repository"));
  } finally {
    key.close();
  }
}

async function main([command, argument = ""]: readonly string[], work: string): Promise<void> {
  switch (command) {
    case "create-keys":
      return createFirstKeys(argument);
    case "newest":
      return setOutput("tag", tagOf((await unverifiedNewest(new Github(), work))?.version ?? "") ?? "");
    case "compare":
      return compare(argument, work);
    case "sources":
      return collectSources(argument, work);
    case "add":
      return signAndPublish({ type: "add", directory: built, tag: argument }, work);
    case "promote":
      return signAndPublish({ type: "promote", build: argument.trim() }, work);
    case "complete":
      return signAndPublish({ type: "none" }, work);
    case "keep-schedule":
      return new Github().call("PUT", "actions/workflows/release.yml/enable");
    default:
      throw new ReleaseError("USAGE", usage);
  }
}

{
  using work = mkdtempDisposableSync(join(tmpdir(), "microceph-publish-"));
  await main(process.argv.slice(2), work.path).catch(reportFailure);
}
