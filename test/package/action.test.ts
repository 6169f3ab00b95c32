// The steps of action.yml on a stock Debian machine, from a copy of the tree without Git's directory, as a runner has it.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { checkout } from "#scripts/lab/layout.ts";
import { type RunResult, run } from "#scripts/lab/run.ts";
import { type StockMachine, StockNetwork } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";

interface Action {
  readonly inputs: Record<string, { default: string }>;
  readonly runs: { readonly steps: readonly { id?: string; run?: string; env?: Record<string, string> }[] };
}

const action = parse(readFileSync(join(checkout, "action.yml"), "utf8")) as Action;
const slow = { deadlineMs: 40 * 60_000 };

/** Copies the files that Git tracks to `/action` below this root. */
async function copyAction(root: string): Promise<void> {
  mkdirSync(join(root, "action"));
  const copy = 'git -C "$0" ls-files -z | tar -C "$0" --null -T - -c | tar -C "$1" -x';
  await run("sh", ["-ec", copy, checkout, join(root, "action")], slow);
}

it("has the inputs of MicroCeph's action", () => {
  expect(Object.keys(action.inputs).join(" ")).toBe("channel devname accesskey secretkey bucket osdsize");
});

// This part needs Debian's archive and npm's registry, so it runs in a chroot with this machine's network.
it("builds a package with Ceph 20 on a machine with only Node and npm, and caches it", {
  timeout: slow.deadlineMs,
}, async () => {
  const root = mkdtempSync(join(process.env.MICROCEPH_TRIAL ?? "/var/tmp", "microceph-action-"));
  onTestFinished(async () => void (await run("rm", ["-rf", "--one-file-system", root], slow)));
  await run("cp", ["-a", "--reflink=auto", `${await stockTree("trixie", [])}/.`, root], slow);
  await copyAction(root);
  await run("sh", [join(import.meta.dirname, "support/add-node.sh"), join(root, "usr/local")], slow);
  cpSync("/etc/ssl/certs/ca-certificates.crt", join(root, "etc/ssl/certs/ca-certificates.crt"));
  await run("chroot", [root, "apt-get", "install", "-qq", "libatomic1"], slow);
  const enter = `mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"
    exec chroot "$0" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin MICROCEPH_PACKAGE_DIR=/cache \\
      NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt sh /action/scripts/action-package.sh`;
  const findPackage = async (): Promise<string> =>
    (await run("unshare", ["--mount", "--pid", "--fork", "sh", "-ec", enter, root], slow)).trim();

  const built = await findPackage();
  expect(await run("dpkg-deb", ["--field", join(root, built), "Description"])).toContain("contains Ceph 20.");
  expect(readdirSync(join(root, "cache"))).toEqual([basename(built)]);
  expect(await findPackage()).toBe(`/cache/${basename(built)}`);
});

describe("a runner with a cached package", () => {
  let network: StockNetwork;
  let machine: StockMachine;
  const inputs = { accesskey: "mykey", secretkey: "mysecret/+=", bucket: "s3://mybucket", osdsize: "1G" };
  const directory = "/home/runner/temp/microceph-mesh-package";

  function asRunner(script: string): Promise<RunResult> {
    writeFileSync(join(network.directory, "n1/step.sh"), script);
    return machine.type("runuser --login runner --command 'bash -e -o pipefail /step.sh'");
  }

  /** Runs a step as a runner does, and returns its result and outputs. */
  async function step(id: string, given: Record<string, string> = {}) {
    const { run: script, env = {} } = action.runs.steps.find((one) => one.id === id) ?? {};
    const evaluate = (expression: string): string => {
      const name = /^\$\{\{ inputs\.(\w+) \}\}$/.exec(expression)?.[1];
      if (name !== undefined) return given[name] ?? `${action.inputs[name]?.default}`;
      expect(expression).toContain(" steps.package.outputs.directory ");
      return directory;
    };
    const variables = Object.entries(env).map(([name, value]) => `export ${name}='${evaluate(value)}'`);
    const result =
      await asRunner(`export GITHUB_ACTION_PATH=/action RUNNER_TEMP=~/temp GITHUB_OUTPUT=~/outputs
      : >"$GITHUB_OUTPUT"; ${[...variables, script].join("\n")}`);
    return { ...result, outputs: await machine.ok("cat /home/runner/outputs") };
  }

  beforeAll(async () => {
    const tree = await stockTree("trixie", [builtPackage(), "sudo", "curl"]);
    network = await StockNetwork.create();
    machine = await network.add(tree);
    await copyAction(join(network.directory, "n1"));
    await machine.ok(`set -e; apt-get install -y sudo; useradd --create-home runner; mkdir -p ${directory}
      echo 'runner ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/runner`);
    machine.put(builtPackage(), join(directory, basename(builtPackage())));
  });
  afterAll(() => network?.remove());

  it("changes the cache's key only when the sources change", async () => {
    const { outputs } = await step("package");
    expect(outputs).toMatch(
      new RegExp(`^key=microceph-mesh-x86_64-\\d{4}-\\d\\d-[0-9a-f]{64}\ndirectory=${directory}\n$`),
    );
    await machine.ok("mkdir /action/dist; touch /action/dist/built /action/package.json");
    expect((await step("package")).outputs).toBe(outputs);
    await machine.ok("echo >>/action/src/version/version.ts");
    expect((await step("package")).outputs).not.toBe(outputs);
  });

  it.each([
    [{ bucket: "x; y" }, "is not a valid bucket name"],
    [{ osdsize: "huge" }, "is not a valid OSD size"],
    [{ secretkey: "a b c" }, "The secret key must have"],
  ])("refuses %j before it installs anything", async (given, words) => {
    expect(await step("s3", given)).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(words) });
    await machine.ok("test ! -e /usr/bin/microceph");
  });

  it("gets Ceph 20, and a warning if its channel names another release", async () => {
    const { exitCode, stdout, stderr, outputs } = await step("s3", { ...inputs, channel: "reef/stable" });
    expect(exitCode, `${stdout}${stderr}`).toBe(0);
    expect(outputs).toBe("s3config=/home/runner/microceph.source\n");
    expect(stdout).toMatch(/^::warning::The channel reef\/stable is not available.* ceph version 20\./m);
    expect((await asRunner("ceph --version")).stdout).toMatch(/^ceph version 20\./);
    const { overall } = JSON.parse((await asRunner("sudo ceph versions")).stdout) as { overall: object };
    expect(Object.keys(overall)).toEqual([expect.stringMatching(/^ceph version 20\./)]);
    await machine.ok("test ! -e /usr/sbin/policy-rc.d && ! systemctl is-enabled microcephd");
  });

  it("uploads and downloads an object over TLS with the settings in the output file", async () => {
    expect(await machine.ok("cd /home/runner; stat -c '%U %a' microceph.source; cat microceph.source")).toBe(
      `runner 600
S3_SERVER_URL=https://${machine.address}
S3_ACCESS_KEY=mykey
S3_SECRET_KEY=mysecret/+=
S3_BUCKET=mybucket
S3_REGION=default
S3_CA_BUNDLE_PATH=/var/lib/microceph/s3-ca.pem
`,
    );
    const transfer = await asRunner(`. ./microceph.source; head -c 5000000 /dev/urandom >object
      s3() { curl -fsS --cacert "$S3_CA_BUNDLE_PATH" --aws-sigv4 "aws:amz:$S3_REGION:s3" \\
        --user "$S3_ACCESS_KEY:$S3_SECRET_KEY" "$S3_SERVER_URL/$S3_BUCKET/object" "$@"; }
      s3 --upload-file object; s3 --output copy; cmp object copy`);
    expect(transfer).toMatchObject({ exitCode: 0, stderr: "" });
  });

  it("refuses to run on a machine that has a cluster", async () => {
    const refusal = { exitCode: 3, stdout: "", stderr: expect.stringContaining("[ALREADY_INITIALIZED]") };
    expect(await step("s3")).toMatchObject(refusal);
  });
});
