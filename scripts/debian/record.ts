// Records in tested.json the versions, hashes and dates that the mirror has today for the tested series.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { architectures } from "../package/architectures.ts";
import { run } from "../package/run.ts";
import { openDebian, runtimeCache } from "../package/runtime/build.ts";
import { runtimePackages } from "../package/runtime/contents.ts";
import { type Resolution, resolvePackages } from "./resolve.ts";
import { orExit, ResolverError } from "./resolver-error.ts";
import { tested, testedListPath } from "./tested.ts";

const checkout = join(import.meta.dirname, "../..");

function resolveOnMirror(architecture: string): Resolution {
  const debian = openDebian(runtimeCache(checkout), architecture);
  const resolution = resolvePackages(debian, {
    packages: runtimePackages(architecture),
    allowUntested: true,
  });
  if (resolution.untested.size === 0 && resolution.places.every((place) => place === "mirror"))
    return resolution;
  throw new ResolverError(
    "UNTESTED_SERIES",
    `Nothing was recorded, because the mirror lacks a tested series for ${architecture}. Name its successor in ${testedListPath} first.`,
  );
}

const resolutions = architectures
  .filter((one) => !one.isExperimental)
  .map(({ name }) => orExit(() => resolveOnMirror(name)));
const files = resolutions
  .flatMap((one) => one.files)
  .filter(({ source }) => tested.programs.some((one) => one.source === source));
const lists = resolutions[0]?.archive.lists ?? [];
const recorded: typeof tested = {
  ...tested,
  programs: tested.programs.map((program) => ({
    ...program,
    version: files.find(({ name }) => name === program.binary)?.sourceVersion ?? program.version,
  })),
  published: Object.fromEntries(
    lists.map(({ source, published }) => [source.suite, published.toISOString()]),
  ),
  sha256: Object.fromEntries(files.map(({ file, sha256 }) => [file, sha256]).sort()),
};
writeFileSync(testedListPath, JSON.stringify(recorded));
run(join(checkout, "node_modules/.bin/biome"), ["format", "--write", testedListPath]);
