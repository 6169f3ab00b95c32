import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { readPublisher } from "#features/lifecycle/releases/publisher.ts";
import { publisherContents } from "#scripts/package/publisher.ts";
import { sampleKey } from "#test/support/release-repository.ts";

const location = "https://forge.example/owner/name/releases/download";

function builtWith(env: NodeJS.ProcessEnv) {
  using root = mkdtempDisposableSync(join(tmpdir(), "publisher-"));
  mkdirSync(join(root.path, "dist"));
  for (const [path, content] of publisherContents(env)) writeFileSync(join(root.path, path), content);
  return readPublisher(join(root.path, "dist"));
}

it("names a repository only in a package that was built for one", () => {
  expect(builtWith({})).toBeNull();
  const wrapped = sampleKey().replace(/.{76}/g, "$&\n");
  expect(builtWith({ MICROCEPH_PUBLISH_URL: location, MICROCEPH_PUBLISH_KEYRING: wrapped })).toMatchObject({
    location,
    key: sampleKey(),
  });
  expect(() => builtWith({ MICROCEPH_PUBLISH_URL: location })).toThrow("RELEASE_KEYRING");
});
