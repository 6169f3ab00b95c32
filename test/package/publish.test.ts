// The release workflow's own steps against a stand-in for GitHub, with real GnuPG, apt, skopeo and a real registry. Small
// packages replace the build and the release check. published-life.test.ts has the real package. Both run on amd64.
import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { type Channel, channels, listEntryOf } from "#features/lifecycle/releases/channels.ts";
import { FileStore } from "#features/lifecycle/releases/file-store.ts";
import { originAt } from "#features/lifecycle/releases/origins.ts";
import { readChannel, readList } from "#features/lifecycle/releases/read-channel.ts";
import type { Release } from "#features/lifecycle/releases/release-list.ts";
import { capture, run } from "#scripts/lab/run.ts";
import { Github } from "#scripts/publish/github.ts";
import { type Change, publish } from "#scripts/publish/publication.ts";
import { packSources } from "#scripts/publish/sources.ts";
import { sha256Of } from "#scripts/release/package-file.ts";
import { createKeys, SigningKey } from "#scripts/release/signing-key.ts";
import { GithubStandIn } from "./support/github-stand-in.ts";
import {
  allPassed,
  promoted,
  promotion,
  ReleaseWorkflow,
  schedule,
  tagPush,
} from "./support/release-workflow.ts";
import { smallBuild } from "./support/small-build.ts";
import { stockTree } from "./support/stock-tree.ts";

const work = mkdtempSync(join(tmpdir(), "publish-"));
const otherKey = join(work, "other.asc");
const slow = { deadlineMs: 300_000 };
const { signal } = new AbortController();
const build = (day: number): string => `1.0.0+ceph20.2.4.2027010${day}`;

let github: GithubStandIn;
let workflow: ReleaseWorkflow;
let key: SigningKey;
let stock: string;

beforeAll(async () => {
  github = await GithubStandIn.start();
  workflow = await ReleaseWorkflow.setUp(github, work);
  stock = await stockTree("trixie", ["ca-certificates"]);
  createKeys(otherKey);
  key = new SigningKey(workflow.keyFile);
});

afterAll(() => {
  vi.unstubAllEnvs();
  github?.close();
  workflow?.close();
  key?.close();
  rmSync(work, { recursive: true, force: true });
});

/** Downloads a channel's newest package as a member does, and returns its build. */
async function readAsMember(channel: Channel, keyring = key.keyring): Promise<string | undefined> {
  const state = mkdtempSync(join(work, "member-"));
  const source = { location: github.downloadUrl, key: keyring.toString("base64") };
  const { index } = await readChannel(source, channel, state, signal);
  const [release] = await readList(join(state, "updates", `${index.list}.json`));
  for (const { file, size, sha256 } of release?.packages ?? []) {
    const origin = originAt(`${source.location}/${file}`);
    await new FileStore(state).obtain({ type: "deb", size, sha256 }, async () => [origin], signal);
  }
  return release?.version;
}

const openIssues = () => github.state.issues.filter(({ state }) => state === "open");

/** Pastes the lines of the release notes into a stock Debian 13 whose only apt source is the one in those lines. */
async function installFromNotes(): Promise<string> {
  const input = `apt-get -qq -y --no-download install ca-certificates >/dev/null 2>&1
rm -rf /etc/apt/sources.list /etc/apt/apt.conf.d/*prox*; umask 077
${workflow.installLines}
echo "exit $?, installed: $(dpkg-query -W -f '\${Version}' microceph-mesh 2>/dev/null), left: $(grep -rl 127.0.0.1 /etc/apt; ls /var/tmp)."`;
  const script = `mount -t tmpfs none "$1" && cd "$1" && mkdir upper work root &&
    mount -t overlay none -o "lowerdir=$0,upperdir=upper,workdir=work" root && mount --rbind /dev root/dev &&
    exec env -i PATH=/usr/sbin:/usr/bin chroot root bash -c "$2" 2>&1`;
  const mountPoint = mkdtempSync(join(work, "machine-"));
  return (await capture("unshare", ["--mount", "sh", "-c", script, stock, mountPoint, input], slow)).stdout;
}

async function imageBuild(channel: Channel): Promise<string> {
  const image = `docker://${workflow.variables.REGISTRY}/some-owner/mesh/microceph-s3:${channel}`;
  return JSON.parse(await run("skopeo", ["inspect", "--tls-verify=false", image], slow)).Labels.version;
}

function sourcesOf(day: number): string[] {
  const input = github.asset(`v1.0.0/sources_1.0.0-ceph20.2.4.2027010${day}.tar.00`)?.content ?? "";
  return (
    execFileSync("tar", ["-t"], { input, encoding: "utf8" })
      .match(/[^/]+(?=\/\w+\.dsc)/g)
      ?.sort() ?? []
  );
}

it("publishes nothing before the first tag, after a failed check, for a tag of another version, or with another key", async () => {
  await workflow.run(schedule, "plan: success, build: skipped, publish: skipped");
  const PREPARED = smallBuild(work, build(1));
  const failed = "plan: success, build: failure, publish: skipped";
  await workflow.run(tagPush, failed, { PREPARED, CHECK: "fails" });
  expect(await workflow.run({ ...tagPush, ref_name: "v1.0.1" }, failed, { PREPARED })).toContain(
    "[VERSION_REFUSED]",
  );
  const log = await workflow.run(tagPush, "plan: success, build: success, publish: failure", {
    PREPARED,
    CHECK: "changes",
  });
  expect(log).toContain("_amd64.deb: FAILED");
  expect(log).toContain(`built for ${github.downloadUrl} with ${key.keyring.toString("base64")}\n`);
  const untrusted = "plan: success, build: success, publish: failure";
  expect(await workflow.run(tagPush, untrusted, { PREPARED }, otherKey)).toContain("[KEY_INVALID]");
  expect(github.state.releases).toEqual([]);
});

it("publishes a tag in edge with its sources and image, and a stock Debian 13 installs it", async () => {
  await workflow.run(tagPush, allPassed, {
    PREPARED: smallBuild(work, build(1), { fixes: ["CVE-2026-1111"] }),
  });
  expect([await readAsMember("edge"), await readAsMember("stable")]).toEqual([build(1), undefined]);
  expect(sourcesOf(1)).toEqual(["bash_5", "linux_6", "samba_1", "zlib_1.3"]);
  const stick = "microceph-stick_1_amd64.img";
  const [image, sum] = [github.asset(`v1.0.0/${stick}`)?.content, github.text(`v1.0.0/${stick}.sha256`)];
  expect(sum).toBe(`${sha256Of(Buffer.from(image ?? []))}  ${stick}\n`);
  expect(await imageBuild("edge")).toBe(build(1));
  const output = await installFromNotes();
  expect(output).toContain(`exit 0, installed: ${build(1)}, left: .`);
  expect(output).not.toMatch(/^W: /m);
  for (const url of workflow.notes.match(/http:\S+\/download\/[^\s)]+/g) ?? [])
    expect((await fetch(url)).status).toBe(200);

  await workflow.run(promotion(build(1)), promoted);
  expect(await readAsMember("stable")).toBe(build(1));
  expect(github.state.releases.filter(({ prerelease }) => !prerelease)).toMatchObject([
    { tag_name: "v1.0.0" },
  ]);
});

it("only keeps its schedule enabled while Debian has no fix, or while the rebuild fails its check", async () => {
  const PREPARED = smallBuild(work, build(2), { fixes: ["CVE-2026-1111"] });
  expect(await workflow.run(schedule, allPassed, { PREPARED })).not.toContain("npm run verify");
  expect(github.writes).toEqual(["PUT actions/workflows/release.yml/enable"]);
  const fixed = smallBuild(work, build(2), { fixes: ["CVE-2026-1111", "CVE-2026-2222"] });
  await workflow.run(schedule, "plan: success, build: failure, publish: success", {
    PREPARED: fixed,
    CHECK: "fails",
  });
  expect(github.writes).toEqual(["PUT actions/workflows/release.yml/enable"]);
});

it("rebuilds for a security fix, notifies the maintainer, and promotes with the issue's command", async () => {
  Object.assign(github.state.releases.find(({ tag_name }) => tag_name === "v1.0.0") ?? {}, {
    body: `Mine.\n${workflow.notes}`,
  });
  const PREPARED = smallBuild(work, build(3), { samba: "2", fixes: ["CVE-2026-1111", "CVE-2026-2222"] });
  await workflow.run(schedule, allPassed, { PREPARED });
  expect([await readAsMember("edge"), await readAsMember("stable")]).toEqual([build(3), build(1)]);
  expect(sourcesOf(3)).toEqual(["bash_5", "samba_2"]);
  expect(await imageBuild("stable")).toBe(build(1));
  expect(openIssues()).toMatchObject([{ body: expect.stringMatching(/\n\n- samba: CVE-2026-2222$/) }]);

  const named = / -f build=(\S+)/.exec(openIssues()[0]?.body ?? "")?.[1] ?? "";
  const spareKey = join(work, "key.spare.asc");
  await workflow.run(promotion(named), promoted, {}, spareKey);
  expect([await readAsMember("stable"), await imageBuild("stable")]).toEqual([build(3), build(3)]);
  expect(openIssues()).toEqual([]);
  expect(workflow.notes).toMatch(/^Mine\.\n.*The channel `stable`/s);
  expect(await installFromNotes()).toContain(`exit 0, installed: ${build(3)}, left: .`);
});

it("refuses a wrong signature and a wrong hash in apt, in a member and in the workflow", async () => {
  const intact = structuredClone(github.state);
  const change = (path: string, from: string): void => {
    github.state = structuredClone(intact);
    const content = Buffer.from(github.asset(path)?.content ?? []);
    content.write("X", content.indexOf(from));
    Object.assign(github.asset(path) ?? {}, { content });
  };
  const refusal = async (name: string, secret?: string): Promise<string> => {
    const log = await workflow.run(
      promotion(name),
      "plan: skipped, build: skipped, publish: failure",
      {},
      secret,
    );
    expect(github.writes).toEqual(["PUT actions/workflows/release.yml/enable"]);
    return log;
  };
  const notInstalled = /exit 100, installed: , left: \.$/m;

  expect(await refusal("$(false) 9")).toContain(`one of its builds: ${build(3)}, ${build(1)} [USAGE]`);
  expect(await refusal(build(3), otherKey)).toContain("signed with another key");
  const stranger = new SigningKey(otherKey);
  stranger.close();
  await expect(readAsMember("stable", stranger.keyring)).rejects.toMatchObject({ code: "UPDATE_UNVERIFIED" });

  change("dists/stable/InRelease", "Label");
  expect(await installFromNotes()).toMatch(new RegExp(`is not signed.*${notInstalled.source}`, "ms"));
  await expect(readAsMember("stable")).rejects.toMatchObject({ code: "UPDATE_UNVERIFIED" });
  expect(await refusal(build(3))).toContain("[REPOSITORY_UNVERIFIED]");

  change("pool/microceph-mesh_1.0.0-ceph20.2.4.20270103_amd64.deb", "CVE");
  expect(await installFromNotes()).toMatch(new RegExp(`Hash Sum mismatch.*${notInstalled.source}`, "ms"));
  await expect(readAsMember("stable")).rejects.toMatchObject({ code: "UPDATE_UNVERIFIED" });
  expect(await refusal(build(3))).toContain("[REPOSITORY_UNVERIFIED]");

  change("pool/microceph-mesh.gpg", "release key");
  expect(await installFromNotes()).toMatch(new RegExp(`Hash Sum mismatch.*${notInstalled.source}`, "ms"));

  github.state = structuredClone(intact);
  github.state.assets = github.state.assets.filter(
    (asset) => asset !== github.asset("dists/stable/InRelease"),
  );
  expect(await refusal(build(3))).toContain("has lost its file InRelease");
  github.state = intact;
});

/** Checks each public index against the files that it names, and returns each channel's newest build. */
function expectWhole(): (string | undefined)[] {
  const expectFile = (path: string, hash: string): void =>
    expect(sha256Of(Buffer.from(github.asset(path)?.content ?? [])), path).toBe(hash);
  return channels.map((channel) => {
    const stanzas = github.text(`dists/${channel}/Packages`).matchAll(/^Filename: (.+)\n.*\nSHA256: (.+)$/gm);
    for (const [, file = "", hash = ""] of stanzas) expectFile(file, hash);
    if (github.asset(`dists/${channel}/InRelease`) === undefined) return undefined;
    const list = listEntryOf(github.text(`dists/${channel}/InRelease`))?.sha256 ?? "";
    expectFile(`dists/${channel}/${list}`, list);
    const releases: Release[] = JSON.parse(github.text(`dists/${channel}/${list}`));
    for (const { file, sha256 } of releases.flatMap(({ packages }) => packages)) expectFile(file, sha256);
    return releases[0]?.version;
  });
}

/** apt refuses a channel whose `Packages` is not the one that `InRelease` names. */
function expectReadableByApt(): void {
  for (const channel of channels) {
    const packages = github.text(`dists/${channel}/Packages`);
    expect(github.text(`dists/${channel}/InRelease`)).toContain(
      ` ${sha256Of(packages)} ${packages.length} Packages\n`,
    );
  }
}

it("never leaves an index without its packages, at whichever request a publication ends", async () => {
  const permissions = { contents: "write", issues: "write" };
  const env = { ...workflow.variables, ...github.variables, GITHUB_TOKEN: github.issueToken(permissions) };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  // The other tests cover the registry, and skopeo would take most of the time of these 250 publications.
  symlinkSync("/bin/true", join(workflow.programs, "skopeo"));
  vi.spyOn(console, "log").mockReturnValue();
  const attempt = (change: Change, failingWrite: number | null = null, staysDown = true): Promise<void> => {
    Object.assign(github, { writes: [], failingWrite, staysDown });
    return publish(new Github(), key, change, mkdtempSync(join(work, "attempt-")));
  };
  const add = (day: number): Change => {
    const directory = smallBuild(work, build(day), { fixes: [`CVE-2026-000${day}`] });
    writeFileSync(join(directory, `sources_${day}.tar.00`), "sources");
    return { type: "add", directory, tag: "v1.0.0" };
  };
  const interruptEverywhere = async (change: Change, expected: (string | undefined)[]): Promise<void> => {
    const before = structuredClone(github.state);
    const earlier = expectWhole();
    await attempt(change);
    const count = github.writes.length;
    expect(count).toBeGreaterThan(15);
    for (let write = 1; write <= count; write += 1) {
      github.state = structuredClone(before);
      await expect(attempt(change, write)).rejects.toMatchObject({ code: "GITHUB_FAILED" });
      expectWhole();
      if (earlier[0] !== undefined) {
        // The next scheduled run has no build, and must leave each channel at its old or its new release.
        await attempt({ type: "none" });
        expectReadableByApt();
        for (const [at, newest] of expectWhole().entries())
          expect([earlier[at], expected[at]]).toContain(newest);
      }
      await attempt(change);
      expectReadableByApt();
      expect(expectWhole()).toEqual(expected);
      expect(github.state.assets.filter(({ name }) => name.endsWith(".new"))).toEqual([]);
      expect(openIssues()).toHaveLength(expected[2] === undefined || expected[0] === expected[2] ? 0 : 1);
    }
  };

  github.state = { lastId: 0, releases: [], assets: [], issues: [] };
  await interruptEverywhere(add(1), [build(1), undefined, undefined]);
  for (const change of [add(2), { type: "promote", build: build(2) } as const, add(3)]) await attempt(change);
  // The fourth release displaces the first one, which no other channel has.
  await interruptEverywhere(add(4), [build(4), build(2), build(2)]);
  expect(github.state.assets.filter(({ tag, name }) => tag === "pool" && name.includes("20270101"))).toEqual(
    [],
  );
  const beforePromotion = structuredClone(github.state);
  const lastPromotion = { type: "promote", build: build(4) } as const;
  await interruptEverywhere(lastPromotion, [build(4), build(4), build(4)]);

  // A job that survives the failed request leaves every channel readable by itself.
  github.state = structuredClone(beforePromotion);
  await attempt(lastPromotion);
  for (const index of github.writes.keys()) {
    github.state = structuredClone(beforePromotion);
    await expect(attempt(lastPromotion, index + 1, false)).rejects.toMatchObject({ code: "GITHUB_FAILED" });
    expectReadableByApt();
  }
});

it("takes a source from the mirror if it is there, and stops if no place has it", async () => {
  const mirror = mkdtempSync(join(work, "mirror-"));
  writeFileSync(join(mirror, "acl_2-1.dsc"), "mirror");
  const files = `Checksums-Sha256:\n ${sha256Of("mirror")} 6 acl_2-1.dsc`;
  writeFileSync(
    join(mirror, "Sources"),
    `Package: acl\nBinary: acl\nVersion: 1:2-1\nDirectory: .\n${files}\n`,
  );
  const places = {
    lines: [`deb-src [trusted=yes] copy:${mirror} ./`],
    architecture: "amd64",
    snapshot: `${github.url}/snapshot`,
  };
  const pack = (...sources: string[]) =>
    packSources(sources, places, mkdtempSync(join(work, "sources-")), join(mirror, "all.tar"));
  await pack("acl=1:2-1", "acl=1");
  const listing = execFileSync("tar", ["-tf", ...globSync(join(mirror, "all.tar.*"))], { encoding: "utf8" });
  expect(listing.match(/.*[^/\n]$/gm)?.sort()).toEqual([
    "sources/acl_1/acl.dsc",
    "sources/acl_2-1/acl_2-1.dsc",
  ]);
  await expect(pack("lost=1")).rejects.toMatchObject({ code: "SOURCES_UNAVAILABLE" });
});
