// Real repositories, as `npm run release` writes them, with small packages.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkedMarker } from "#scripts/package/runtime/layouts/verify.ts";
import { readPackage } from "#scripts/release/package-file.ts";
import { Repository } from "#scripts/release/repository.ts";
import { createKeys, SigningKey } from "#scripts/release/signing-key.ts";

/**
 * Part of a repository that `TestRepository` wrote, for tests that run without GnuPG. Its channel edge has the release
 * 9.1 for amd64 and arm64, without the packages. `stranger.gpg` is the key of another repository. `unusable` has
 * an index that a revoked key has signed, and an index from the year 2099.
 */
export const signedSample: string = join(import.meta.dirname, "signed-repository");

export function sampleKey(name = "microceph-mesh.gpg"): string {
  return readFileSync(join(signedSample, name), "base64");
}

export interface PackageContents {
  readonly architecture?: string;
  readonly ceph?: string;
  readonly etcd?: string;
  readonly samba?: string;
  /** The CVE IDs in Samba's changelog. */
  readonly fixes?: readonly string[];
  /** The size of a file with random content. */
  readonly bytes?: number;
}

/** Builds a package below `work`, and returns its path. By default, its Ceph and etcd suit every member. */
export function makePackage(work: string, version: string, contents: PackageContents = {}): string {
  const { architecture = "amd64", ceph = "", etcd = "", samba = "1", fixes = [], bytes = 0 } = contents;
  const tree = mkdtempSync(join(work, "package-"));
  const runtime = join(tree, "opt/microceph/packaged");
  for (const directory of [runtime, join(tree, "DEBIAN")])
    mkdirSync(directory, { recursive: true, mode: 0o755 });
  const records = {
    manifest: { prefix: "/opt/microceph/sample", ceph, etcd },
    packages: [{ name: "samba", source: "samba", sourceVersion: samba, builtUsing: ["zlib=1.3"] }],
    "security-fixes": { samba: fixes },
  };
  for (const [name, value] of Object.entries(records))
    writeFileSync(join(runtime, `${name}.json`), JSON.stringify(value));
  writeFileSync(join(runtime, "payload"), randomBytes(bytes));
  const control = `Package: microceph-mesh\nVersion: ${version}\nArchitecture: ${architecture}\nMaintainer: a\nDescription: b\n`;
  writeFileSync(join(tree, "DEBIAN/control"), `${control}${etcd === "" ? "" : `Bundled-Etcd: ${etcd}\n`}`);
  execFileSync("dpkg-deb", ["-Znone", "--build", tree, `${tree}.deb`]);
  return `${tree}.deb`;
}

/** Lets `npm run release` publish a runtime, with `cache` as MICROCEPH_RUNTIME_CACHE. */
export function markAsChecked(cache: string, architecture: string, prefix: string): void {
  mkdirSync(join(cache, architecture), { recursive: true });
  writeFileSync(checkedMarker(cache, architecture, prefix), "");
}

/** A repository with a key of its own, in a new directory below `work`. Call `close` at the end. */
export class TestRepository {
  readonly directory: string;
  readonly #key: SigningKey;

  constructor(work: string) {
    const parent = mkdtempSync(join(work, "repository-"));
    this.directory = join(parent, "files");
    createKeys(join(parent, "key.asc"));
    this.#key = new SigningKey(join(parent, "key.asc"));
  }

  /** The public keyring in base64, as the API takes it. */
  get key(): string {
    return this.#key.keyring.toString("base64");
  }

  /** Publishes the packages of one version in the channel edge. */
  publish(...packages: string[]): void {
    new Repository(this.directory, this.#key).add(packages.map(readPackage));
  }

  read(path: string): string {
    return readFileSync(join(this.directory, path), "utf8");
  }

  close(): void {
    this.#key.close();
  }
}
