// The version of what is built from this checkout.
//   version.ts          print it
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { run } from "./run.ts";

export interface BuildVersion {
  /**
   * `0.1.0` for the unchanged commit with the tag `v0.1.0`. Any other build is a prerelease of the next release, such as
   * `0.1.0~202611290034.d2a4abc1`, and ends in `.mod` if the checkout has changes. dpkg orders `~` before the release.
   */
  readonly version: string;
  /** Seconds since 1970: of every file that is built. */
  readonly epoch: number;
  /** Whether the checkout has changes that are not committed. */
  readonly changed: boolean;
}

export function buildVersion(root: string): BuildVersion {
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { version: string };
  // A source archive, which a GitHub Action runs from, has no history. Its files have the time of their commit.
  if (!existsSync(join(root, ".git"))) {
    const modified = Math.floor(statSync(join(root, "package.json")).mtimeMs / 1000);
    const facts = { epoch: Number(process.env.SOURCE_DATE_EPOCH ?? modified), changed: false };
    return { ...facts, version: versionOfCheckout({ ...facts, version, tag: "none", commit: "nogit" }) };
  }
  const git = (...args: string[]): string => run("git", ["--no-optional-locks", "-C", root, ...args]).trim();
  const epoch = Number(process.env.SOURCE_DATE_EPOCH ?? git("log", "-1", "--format=%ct"));
  const changed = git("status", "--porcelain") !== "";
  const hasTag = (relation: string): boolean => git("tag", relation, "HEAD", "--list", `v${version}`) !== "";
  const tag = hasTag("--points-at") ? "here" : hasTag("--merged") ? "earlier" : "none";
  const commit = git("rev-parse", "HEAD");
  return { version: versionOfCheckout({ version, tag, commit, epoch, changed }), epoch, changed };
}

export interface CheckoutFacts extends Omit<BuildVersion, "version"> {
  /** The version in package.json. */
  readonly version: string;
  /** Where the tag of that version is: on this commit, on one of its ancestors, or on neither. */
  readonly tag: "here" | "earlier" | "none";
  readonly commit: string;
}

export function versionOfCheckout({ version, tag, commit, epoch, changed }: CheckoutFacts): string {
  if (tag === "here" && !changed) return version;
  // A build that follows a release must order after it, even if package.json has not been changed yet.
  const next = tag === "none" ? version : version.replace(/\d+$/, (patch) => String(Number(patch) + 1));
  const stamp = new Date(epoch * 1000).toISOString().replace(/[-:T]/g, "").slice(0, 12);
  return `${next}~${stamp}.${commit.slice(0, 8)}${changed ? ".mod" : ""}`;
}

if (import.meta.main) console.log(buildVersion(join(import.meta.dirname, "..", "..")).version);
