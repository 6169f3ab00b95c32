import { trustedSource } from "#features/lifecycle/releases/contract.ts";
import { publisherFiles } from "#features/lifecycle/releases/publisher.ts";

/**
 * The files, by their paths beside `programs`, with which a package names the repository that publishes it. There are none
 * unless MICROCEPH_PUBLISH_URL is set. Throws if that URL, or the keyring in MICROCEPH_PUBLISH_KEYRING, is unusable.
 */
export function publisherContents(env: NodeJS.ProcessEnv): Map<string, Buffer> {
  const { MICROCEPH_PUBLISH_URL: location, MICROCEPH_PUBLISH_KEYRING: key = "" } = env;
  if (!location) return new Map();
  const source = trustedSource.safeParse({ location, key: key.replace(/\s/g, "") }).data;
  if (source === undefined) {
    throw new Error(
      "MICROCEPH_PUBLISH_URL must be the repository's URL, and MICROCEPH_PUBLISH_KEYRING its public keyring in base64. On GitHub, set the variable RELEASE_KEYRING as docs/publish.md describes.",
    );
  }
  return new Map([
    [`dist/${publisherFiles.location}`, Buffer.from(`${source.location}\n`)],
    [`dist/${publisherFiles.key}`, Buffer.from(source.key, "base64")],
  ]);
}
