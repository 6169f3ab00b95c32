// A maintainer's repository, set up as docs/publish.md describes. It needs Debian's skopeo and docker-registry.
import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { expect } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { runtimeCache } from "#scripts/package/runtime/build.ts";
import { NodeMirror } from "#test/support/node-mirror.ts";
import type { GithubStandIn } from "./github-stand-in.ts";
import { runWorkflow, type Trigger } from "./workflow-runner.ts";

type Texts = Readonly<Record<string, string>>;

const slow = { deadlineMs: 300_000 };
export const tagPush: Trigger = { event_name: "push", ref_name: "v1.0.0" };
export const schedule: Trigger = { event_name: "schedule", ref_name: "main" };
export const allPassed = "plan: success, build: success, publish: success";
export const promoted = "plan: skipped, build: skipped, publish: success";

export function promotion(build: string): Trigger {
  return { event_name: "workflow_dispatch", ref_name: "main", inputs: { build } };
}

/**
 * The programs that the build job calls. `npm` copies the build in PREPARED. Without that variable, it really builds the
 * package, but only for this machine's architecture, with the running Node.js, and without the check of the modules' layouts. The release check takes
 * over an hour, so a stand-in passes unless CHECK is `fails`. The image is always the small one in PREPARED or IMAGE,
 * and the stick is a few bytes.
 */
const standInPrograms = {
  sudo: 'exec "$@"',
  gh: "true",
  npm: `case "$*" in
    "run package -- --all --node amd64=dist/node/amd64 --node arm64=dist/node/arm64")
      [ "$(cat dist/node/amd64/bin/node dist/node/arm64/bin/node)" = linux-x64linux-arm64 ] || exit 1
      echo "built for $MICROCEPH_PUBLISH_URL with $MICROCEPH_PUBLISH_KEYRING"
      ln -s "${checkout}/node_modules" .
      if [ -n "$PREPARED" ]; then cp -r "$PREPARED" dist/packages; else
        unset APT_CONFIG MICROCEPH_DEBIAN_SNAPSHOT MICROCEPH_CHECK_LAYOUTS; PATH=$(echo "$PATH" | cut -d : -f 2-)
        MICROCEPH_RUNTIME_CACHE="${runtimeCache(checkout)}" sh scripts/package.sh --allow-untested
      fi ;;
    "run verify -- --release") [ "$CHECK" != fails ] && cd dist/packages && sha256sum ./*_amd64.deb >VERIFIED &&
      if [ "$CHECK" = changes ]; then for deb in ./*_amd64.deb; do echo >>"$deb"; done; fi ;;
    "run package -- image --node amd64=dist/node/amd64") [ -z "$IMAGE" ] || cp "$IMAGE"/* dist/packages ;;
    "run package -- stick --package dist/packages/microceph-mesh_1.0.0+"*_amd64.deb) cd dist/packages
      echo '["bash=5", "linux=6"]' >stick-sources.json; echo stick >microceph-stick_1_amd64.img
      sha256sum microceph-stick_1_amd64.img >microceph-stick_1_amd64.img.sha256 ;;
    "run package -- snap --node amd64=dist/node/amd64") ;;
    *) exit 1 ;;
  esac`,
};

/** Copies the checkout's files, as they are now, into a new Git repository with the tag `v1.0.0`. */
async function createTaggedTree(tree: string): Promise<void> {
  const script = `mkdir "$1"; cd "$0"
    git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$1"
    cd "$1"; sed -i 's/^  "version": .*/  "version": "1.0.0",/' package.json
    git init -q; git add -A; git -c user.name=Maintainer -c user.email=maintainer@localhost commit -qm 1.0.0; git tag v1.0.0`;
  await run("sh", ["-ec", script, checkout, tree], slow);
}

function registryAddress(registry: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    registry.on("error", reject).on("exit", () => reject(new Error("the registry has ended")));
    createInterface(registry.stderr ?? expect.unreachable()).on("line", (line) => {
      const address = /listening on (127\.0\.0\.1:\d+)/.exec(line)?.[1];
      if (address !== undefined) resolve(address);
    });
  });
}

export class ReleaseWorkflow {
  readonly keyFile: string;
  /** The first directory on a job's PATH. */
  readonly programs: string;
  readonly variables: Texts;
  readonly #github: GithubStandIn;
  readonly #work: string;
  readonly #registry: ChildProcess;
  readonly #nodeMirror: NodeMirror;

  private constructor(
    github: GithubStandIn,
    work: string,
    registry: ChildProcess,
    address: string,
    nodeMirror: NodeMirror,
  ) {
    this.#github = github;
    this.#work = work;
    this.#registry = registry;
    this.#nodeMirror = nodeMirror;
    this.keyFile = join(work, "key.asc");
    this.programs = join(work, "bin");
    this.variables = {
      PATH: `${this.programs}:${dirname(process.execPath)}:${process.env.PATH}`,
      LD_LIBRARY_PATH: process.env.LD_LIBRARY_PATH ?? "",
      REGISTRY: address,
      HOME: work,
      APT_CONFIG: join(work, "apt.conf"),
      MICROCEPH_DEBIAN_SNAPSHOT: `${github.url}/snapshot`,
      MICROCEPH_NODE_MIRROR: nodeMirror.urls.mirror,
      MICROCEPH_NODE_KEYRING: nodeMirror.urls.keyring,
    };
  }

  static async setUp(github: GithubStandIn, work: string): Promise<ReleaseWorkflow> {
    const put = (path: string, text: string, mode = 0o644): void => {
      mkdirSync(dirname(join(work, path)), { recursive: true });
      writeFileSync(join(work, path), text, { mode });
    };
    await createTaggedTree(join(work, "tree"));
    await run(
      process.execPath,
      [join(work, "tree/scripts/publish.ts"), "create-keys", join(work, "key.asc")],
      slow,
    );
    for (const [name, script] of Object.entries(standInPrograms))
      put(`bin/${name}`, `#!/bin/sh\n${script}\n`, 0o755);
    // apt's requests for Debian's archive end at the stand-in.
    put(
      "apt.conf",
      `Dir::Etc::parts "${mkdtempSync(join(work, "empty-"))}";\nAcquire::http::Proxy "${github.url}";\n`,
    );
    put("registry.yml", "version: 0.1\nstorage: {inmemory: {}}\nhttp: {addr: '127.0.0.1:0'}\n");
    const registry = spawn("docker-registry", ["serve", join(work, "registry.yml")], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    const address = await registryAddress(registry);
    put(".config/containers/registries.conf", `[[registry]]\nlocation = "${address}"\ninsecure = true\n`);
    put(".config/containers/policy.json", '{"default": [{"type": "insecureAcceptAnything"}]}');
    return new ReleaseWorkflow(github, work, registry, address, await NodeMirror.start());
  }

  /** The release notes of the tag. */
  get notes(): string {
    return this.#github.state.releases.find(({ tag_name }) => tag_name === tagPush.ref_name)?.body ?? "";
  }

  get installLines(): string {
    return /```sh\n(.*?)```/s.exec(this.notes)?.[1] ?? expect.unreachable("the notes have no lines");
  }

  /** Runs the workflow, whose jobs must have the expected results, and returns the output of its steps. */
  async run(trigger: Trigger, expected: string, more: Texts = {}, secret = this.keyFile): Promise<string> {
    this.#github.writes = [];
    const { results, log } = await runWorkflow(join(checkout, ".github/workflows/release.yml"), trigger, {
      ...{ github: this.#github, tree: join(this.#work, "tree"), work: this.#work },
      variables: { ...this.variables, ...more },
      secrets: { RELEASE_KEY: readFileSync(secret, "utf8") },
      vars: { RELEASE_KEYRING: readFileSync(`${this.keyFile}.public`, "utf8") },
    });
    expect(results, log).toBe(expected);
    expect(log).not.toContain("PRIVATE KEY");
    return log;
  }

  close(): void {
    this.#registry.kill();
    this.#nodeMirror.close();
  }
}
