// The release command with real GnuPG, dpkg and apt, on small packages of our own.
import { execFileSync, spawnSync } from "node:child_process";
import {
  appendFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it, vi } from "vitest";
import { createKeys } from "#scripts/release/signing-key.ts";
import { makePackage as buildPackage, markAsChecked } from "#test/support/release-repository.ts";

const work = mkdtempSync(join(tmpdir(), "release-"));
const repository = join(work, "repository");
const keys = join(work, ".config/microceph-mesh");
afterAll(() => rmSync(work, { recursive: true, force: true }));

function release(...args: string[]) {
  const script = join(import.meta.dirname, "../../scripts/release.ts");
  const options = {
    encoding: "utf8",
    env: { ...process.env, HOME: work, MICROCEPH_RUNTIME_CACHE: work },
  } as const;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [script, "--repository", repository, ...args],
    options,
  );
  return `${stdout}${stderr}exit ${status}`;
}

function makePackage(version: string, samba: string, fixes: string[], architecture = "amd64") {
  return buildPackage(work, version, { samba, fixes, architecture, ceph: "20.2.4", etcd: "3.5.30" });
}

/** The bytes of the package that apt downloads from a channel. */
function download(channel: string) {
  const state = mkdtempSync(join(work, "apt-"));
  mkdirSync(join(state, "lists/partial"), { recursive: true });
  const source = `deb [signed-by=${repository}/microceph-mesh.gpg] copy:${repository} ${channel} main\n`;
  writeFileSync(join(state, "sources.list"), source);
  const settings = [
    ...[
      `Dir::Etc::sourcelist=${state}/sources.list`,
      "Dir::Etc::sourceparts=-",
      `Dir::State::lists=${state}/lists`,
    ],
    ...[
      `Dir::Cache=${state}`,
      "Dir::State::status=/dev/null",
      "APT::Sandbox::User=root",
      "APT::Architecture=amd64",
    ],
  ].flatMap((setting) => ["-o", setting]);
  for (const command of [["update"], ["download", "microceph-mesh"]]) {
    execFileSync("apt-get", [...settings, ...command], { cwd: state, stdio: "pipe" });
  }
  return readFileSync(globSync(join(state, "*.deb"))[0] ?? "");
}

const notes = (channel: string) => readFileSync(join(repository, "dists", channel, "releases.md"), "utf8");

it("publishes and promotes the same bytes, lists fixes by channel, and signs nothing that was changed", () => {
  const first = makePackage("1.0~1+ceph20", "2:4.25.1-1", ["CVE-2026-1111"]);
  expect(release("--promote", "stable")).toMatch(/^Error: The signing key .* does not exist/);
  expect(release("mistyped.deb")).toMatch(/^Error: The package mistyped.deb does not exist/);
  expect(release(first)).toMatch(/created the signing key.*\[LAYOUTS_UNCHECKED\]\nexit 4/s);
  for (const architecture of ["amd64", "arm64"]) markAsChecked(work, architecture, "sample");
  expect(release(first)).toMatch(/candidate: no release.*exit 0/s);
  expect(release("--promote", "stable")).toMatch(/--promote candidate \[CHANNEL_EMPTY\]\nexit 3/);
  expect(release("--promote", "candidate")).toContain("candidate: 1.0~1+ceph20");
  expect(release(makePackage("1.0~2", "2:4.25.2-1", ["CVE-2026-1111", "CVE-2026-2222"]))).toContain("exit 0");

  const third = makePackage("1.0", "2:4.26.0-1", ["CVE-2026-1111", "CVE-2026-2222", "CVE-2026-3333"]);
  const spare = ["--key", join(keys, "release-key.spare.asc")];
  expect(release(third)).toMatch(/samba 2:4.26.0-1 .*--allow-untested. \[UNTESTED_SERIES\]\nexit 4/);
  expect(download("edge")).not.toEqual(readFileSync(third));
  const anyway = (...args: string[]) => release("--allow-untested", ...args);
  expect(anyway(...spare, third)).toMatch(/warning: .* untested samba.*exit 0/s);
  expect(anyway(third)).toContain("exit 0");
  expect(download("edge")).toEqual(readFileSync(third));
  expect(download("candidate")).toEqual(readFileSync(first));
  expect(release("--promote", "candidate")).toContain("candidate: 1.0 for amd64\n");
  expect(download("candidate")).toEqual(readFileSync(third));
  expect(anyway(makePackage("1.0", "2:4.26.0-1", [], "arm64"))).toContain("edge: 1.0 for amd64, arm64\n");
  expect(anyway(third)).toContain("edge: 1.0 for amd64, arm64\n");
  expect(release("--promote", "candidate")).toContain("candidate: 1.0 for amd64, arm64\n");
  expect(download("edge")).toEqual(readFileSync(third));
  expect(notes("edge")).toContain("- samba: CVE-2026-3333\n");
  expect(notes("candidate")).toContain("- samba: CVE-2026-2222, CVE-2026-3333\n");
  expect(notes("candidate")).toContain("- samba 2:4.26.0-1\n- zlib 1.3\n");
  const list = ["--homedir", work, "--list-packets", join(repository, "microceph-mesh.gpg")];
  const packets = execFileSync("gpg", list, { encoding: "utf8", stdio: "pipe" });
  expect(packets.match(/public key packet/g)).toHaveLength(2);
  expect(packets).not.toMatch(/secret/i);

  expect(release(makePackage("1.0", "2:4.25.9-1", []))).toContain("[VERSION_REFUSED]\nexit 4");
  expect(release(makePackage("1.1~1.mod+ceph20", "2:4.25.9-1", []))).toContain("not committed");
  createKeys(join(work, "other.asc"));
  expect(release("--key", join(work, "other.asc"), third)).toContain("[REPOSITORY_UNVERIFIED]");
  appendFileSync(join(repository, "pool/microceph-mesh_1.0_amd64.deb"), "x");
  expect(release("--promote", "stable")).toContain("[REPOSITORY_UNVERIFIED]");
  expect(notes("stable")).not.toContain("1.0");
  rmSync(join(repository, "dists/candidate/InRelease"));
  expect(release(third)).toContain("InRelease is missing");
});

it("leaves no copy of the private key behind when it is killed", async () => {
  const [key, temporary] = [join(work, "killed.asc"), mkdtempSync(join(work, "tmp-"))];
  createKeys(key);
  const script = `import { SigningKey } from "${import.meta.dirname}/../../scripts/release/signing-key.ts";
    new SigningKey("${key}");
    console.log(fs.globSync("${temporary}/*/private-keys-v1.d/*").length);
    process.kill(0, "SIGKILL");`;
  const command = ["--wait", process.execPath, "--input-type=module", "--eval", script];
  const { stdout } = spawnSync("setsid", command, {
    encoding: "utf8",
    env: { ...process.env, TMPDIR: temporary },
  });
  expect(stdout).toBe("1\n");
  await vi.waitFor(() => expect(readdirSync(temporary)).toEqual([]), 30_000);
});
