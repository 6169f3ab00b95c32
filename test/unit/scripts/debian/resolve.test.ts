// The resolver with real apt. Signed directories play Debian's mirror, in this year and the next, and its snapshot service.
import { hash } from "node:crypto";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Debian, mirrorOf } from "#scripts/debian/debian.ts";
import { resolvePackages } from "#scripts/debian/resolve.ts";
import { isTested, type TestedList, tested } from "#scripts/debian/tested.ts";
import { writeTreeRepository } from "#scripts/lab/tree-packages.ts";
import { runtimePackages } from "#scripts/package/runtime/contents.ts";
import { type ArchiveState, publish } from "./local-archive.ts";
import { OpenPgpKey } from "./openpgp-key.ts";

const list: TestedList = {
  suite: "forky",
  otherSuites: ["sid"],
  programs: [
    { source: "ceph", binary: "ceph-mon", series: ["20.2"], version: "20.2.4" },
    { source: "etcd", binary: "etcd", series: ["3.5"], minimum: "3.5.26", version: "3.5.30" },
    { source: "samba", binary: "samba", series: ["4.25"], version: "2:4.25.1" },
  ],
  published: { forky: "2025-03-01T00:00:00Z" },
  sha256: { "ceph-mon_20.2.4_arm64.deb": hash("sha256", "ceph-mon 20.2.4") },
};
const packages = list.programs.map(({ binary }) => binary);

const ceph = (version: string, python: string): string[] => [
  `ceph/ceph-mon ${version} librados (= ${version}), python (${python})`,
  `ceph/librados ${version}`,
];
const forky = [
  ...ceph("20.2.4", "<< 3.15"),
  "etcd/etcd 3.5.30",
  "samba/samba 2:4.25.1",
  "python/python 3.14",
];
const thisYear = (...sid: string[]): ArchiveState => ({ date: "2025-03-01", suites: { forky, sid } });
const nextYear = (python = "3.14.9"): ArchiveState => ({
  date: "2026-03-01",
  suites: {
    forky: [...ceph("21.2.0", ">= 3"), "etcd/etcd 3.6.1", "samba/samba 2:4.27.0", `python/python ${python}`],
    sid: [...ceph("18.2.7", ">= 3"), "etcd/etcd 3.5.16", "etcd/etcd 3.50.1", "samba/samba 2:4.26.0"],
  },
});
const testedSet = (python = "3.14", samba = "2:4.25.1"): string =>
  `ceph-mon 20.2.4, etcd 3.5.30, librados 20.2.4, python ${python}, samba ${samba}`;

const key = new OpenPgpKey();
let work: string;
let mirror: string;
let snapshot: string;
let output = "";

beforeEach(() => {
  work = mkdtempSync(join(tmpdir(), "resolver-"));
  mirror = join(work, "mirror/debian");
  snapshot = join(work, "snapshot/archive/debian/20250301T050000Z");
  writeFileSync(join(work, "keys.gpg"), key.keyring());
  useSources("mirror/debian");
  // This machine's apt cannot use the network, and its owner has told it to accept unsigned archives.
  const settings = [
    `Dir::Etc "${work}"`,
    'Dir::Bin::Methods::http "false"',
    'Acquire::AllowInsecureRepositories "true"',
  ];
  const empty = ["parts", "sourceparts", "trustedparts"].map((name) => `Dir::Etc::${name} "/dev/null"`);
  writeFileSync(join(work, "settings"), [...settings, ...empty].map((line) => `${line};\n`).join(""));
  vi.stubEnv("APT_CONFIG", join(work, "settings"));
  vi.stubEnv("MICROCEPH_DEBIAN_SNAPSHOT", `copy:${work}/snapshot`);
});
afterEach(({ task }) => {
  if (task.result?.state === "fail") process.stderr.write(output);
  vi.unstubAllEnvs();
  rmSync(work, { recursive: true });
});

function useSources(...paths: string[]): void {
  writeFileSync(
    join(work, "sources.list"),
    paths.map((path) => `deb copy:${work}/${path} stable main\n`).join(""),
  );
}

function open(name: string, changes: Partial<TestedList> = {}): Debian {
  output = "";
  const report = (line: string): void => {
    output += `${line}\n`;
  };
  return new Debian({
    directory: join(work, name),
    architecture: "arm64",
    list: { ...list, ...changes },
    keyring: join(work, "keys.gpg"),
    report,
  });
}

const contents = (paths: readonly string[]): string =>
  paths
    .map((path) => readFileSync(path, "utf8"))
    .sort()
    .join(", ");

/** The contents of the files that a build gets. */
function build(changes: Partial<TestedList> = {}): string {
  const { archive, files } = resolvePackages(open("build", changes), { packages, allowUntested: false });
  return contents(files.map((file) => archive.downloads.path(file)));
}

/** The contents of the files that the demo and the tests get. Debian has no ceph-fuse for arm64. */
function demo(): string {
  writeTreeRepository(open("lab"), [...packages, "ceph-fuse"], join(work, "repository"));
  return contents(globSync(join(work, "repository/*.deb")));
}

describe("while the mirror has the tested series", () => {
  it("takes the newest fix that can be downloaded and installed, and no library of another suite", () => {
    const samba = ["2:4.26.0", "2:4.25.11", "2:4.25.10 missing", "2:4.25.9"].map(
      (rest) => `samba/samba ${rest}`,
    );
    publish(mirror, key, thisYear(...samba, "python/python 3.14.1"));
    writeFileSync(join(mirror, "pool/samba_2:4.25.11.deb"), "samba 2:4.25.99");
    expect(build()).toBe(testedSet("3.14", "2:4.25.9"));
    expect(output).toContain("because 2:4.25.11 cannot be downloaded or installed");
    expect(output).toContain("forky (2025-03-01), sid (2025-03-01) have expired");
    expect(output).not.toContain("snapshot");
  });

  it.each([
    ["3.14.2", "3.14.2"],
    ["3.15", "3.14"],
  ])(
    "with the security fix %s of a library takes %s, and dates the result by the older suite",
    (fix, taken) => {
      publish(mirror, key, thisYear());
      publish(`${mirror}-security`, key, {
        date: "2025-05-01",
        suites: { "trixie-security": [`python/python ${fix}`] },
      });
      useSources("mirror/debian", "mirror/debian-security");
      expect(build({ otherSuites: ["trixie-security"] })).toBe(testedSet(taken));
      expect(output).toContain("fixes up to 2025-03-01");
      expect(output.includes("are left out")).toBe(fix !== taken);
    },
  );

  it("refuses a recorded version with another hash", () => {
    publish(mirror, key, thisYear());
    const sha256 = { "librados_20.2.4_arm64.deb": hash("sha256", "other") };
    expect(() => build({ sha256 })).toThrow(expect.objectContaining({ code: "HASH_MISMATCH" }));
  });

  it("refuses a mirror that another key has signed", () => {
    publish(mirror, new OpenPgpKey(), thisYear());
    expect(demo).toThrow(expect.objectContaining({ code: "PACKAGES_UNAVAILABLE" }));
  });
});

describe("with next year's Debian", () => {
  it.each([
    ["the demo", demo],
    ["the build", build],
  ])("%s takes the tested series from the snapshot service, with today's libraries", (_, run) => {
    publish(mirror, key, nextYear());
    publish(snapshot, key, thisYear());
    expect(run()).toBe(testedSet("3.14.9"));
    expect(output).toContain(
      "ceph 20.2.4 from Debian's snapshot service. It lacks all fixes since 2025-03-01",
    );
    expect(output).toMatch(/fixes up to 2025-03-01, \d{3,} days ago/);
  });

  it("takes the libraries from the snapshot service too if today's do not fit", () => {
    publish(mirror, key, nextYear("3.15"));
    publish(snapshot, key, thisYear());
    expect(build()).toBe(testedSet());
  });

  it("prefers the cache with its later fixes, unless a file in it is damaged", () => {
    publish(mirror, key, { ...thisYear("samba/samba 2:4.25.7"), date: "2025-06-01" });
    build();
    publish(mirror, key, nextYear());
    publish(snapshot, key, thisYear());
    expect(build()).toBe(testedSet("3.14.9", "2:4.25.7"));
    expect(output).toContain("samba 2:4.25.7 from the cache. It lacks all fixes since 2025-06-01");
    expect(output).not.toContain("snapshot");
    writeFileSync(join(work, "build/debs/samba_2%3a4.25.7_arm64.deb"), "samba 2:4.25.8");
    expect(build()).toBe(testedSet("3.14.9"));
  });

  it("stops the build and warns in the demo if the snapshot service has a wrong signature", () => {
    publish(mirror, key, nextYear());
    publish(snapshot, new OpenPgpKey(), thisYear());
    const nearest = "ceph-mon 21.2.0, etcd 3.6.1, librados 21.2.0, python 3.14.9, samba 2:4.26.0";
    expect(build).toThrow(/ceph 21.2.0 \(tested: 20.2\), etcd 3.6.1 .* --allow-untested/);
    expect(demo()).toBe(nearest);
    const warnings = /untested ceph 21.2.0 .* untested samba 2:4.26.0 .* Our Samba module .* is left out/s;
    expect(output).toMatch(warnings);
    expect(readFileSync(join(work, "repository/warnings"), "utf8")).toMatch(warnings);
  });
});

it("does not take another vendor's repository for Debian", () => {
  publish(join(work, "vendor/debian"), key, { ...thisYear(), origin: "Vendor" });
  publish(mirror, key, thisYear());
  useSources("vendor/debian", "mirror/debian");
  expect(mirrorOf("forky")).toBe(`copy:${mirror}/`);
  useSources("ubuntu", "vendor/debian");
  expect(mirrorOf("forky")).toBe("http://deb.debian.org/debian/");
});

it.each(tested.programs)(
  "the committed list records a tested version of $source, with its hashes",
  (program) => {
    expect(isTested(program.version, program)).toBe(true);
    for (const architecture of ["amd64", "arm64"]) {
      expect(runtimePackages(architecture)).toContain(program.binary);
      expect(Object.keys(tested.sha256)).toContainEqual(
        expect.stringMatching(`^${program.binary}_.*_${architecture}`),
      );
    }
  },
);
