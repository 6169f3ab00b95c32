import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, type TestContext } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { capture, run } from "#scripts/lab/run.ts";
import {
  boundVolume,
  type CsiVolume,
  definition,
  driver,
  driverTypes,
  type KubernetesObject,
  namespace,
  plugins,
} from "./kubernetes-objects.ts";

const deadlineMs = 400_000;

/** A real API server with the controllers for volumes. It has no nodes, so the tests act as the ceph-csi operator. */
export class Kubernetes {
  readonly #directory: string = mkdtempSync(join(tmpdir(), "kubernetes-"));
  readonly #env: Record<string, string>;
  readonly #server: ChildProcessWithoutNullStreams;

  private constructor(programs: string) {
    const directory = this.#directory;
    this.#env = {
      PATH: `${programs}:/usr/bin:/usr/sbin`,
      HOME: directory,
      KUBECONFIG: join(directory, "kubeconfig"),
    };
    const script = join(checkout, "test/lab/support/kubernetes-server.sh");
    this.#server = spawn("unshare", ["--net", "--pid", "--kill-child", "sh", script, directory], {
      env: this.#env,
    });
  }

  /** Starts an empty cluster that ends with the test. Without the programs, the test is skipped, or fails with CI=true. */
  static async start(test: TestContext): Promise<Kubernetes> {
    const programs = await capture("sh", [join(checkout, "scripts/lab/kubernetes.sh")], { deadlineMs });
    if (programs.exitCode === 3 && process.env.CI !== "true") test.skip(programs.stderr.trim());
    expect(programs.exitCode, programs.stderr).toBe(0);
    const cluster = new Kubernetes(programs.stdout.trim());
    const server = cluster.#server;
    const closed = once(server, "close");
    server.stderr.pipe(process.stderr);
    test.onTestFinished(async () => {
      server.stdin.destroy();
      await closed;
      rmSync(cluster.#directory, { recursive: true });
    });
    expect(String(await Promise.race([once(server.stdout, "data"), closed]))).toBe("ready\n");
    return cluster;
  }

  /** @param line arguments, separated by spaces */
  kubectl(line: string, input = ""): Promise<string> {
    return run("nsenter", this.#inNetwork("kubectl", ...line.split(" ")), {
      env: this.#env,
      input,
      deadlineMs,
    });
  }

  async paste(
    script: readonly string[],
    variables: Record<string, string> = {},
  ): Promise<{ output: string; hasFailed: boolean }> {
    const options = { env: { ...this.#env, ...variables }, input: script.join("\n"), deadlineMs };
    const { exitCode, stdout, stderr } = await capture("nsenter", this.#inNetwork("sh"), options);
    return { output: stdout + stderr, hasFailed: exitCode !== 0 };
  }

  /** Pastes a script that must succeed, and returns its output. */
  async run(script: readonly string[], variables: Record<string, string> = {}): Promise<string> {
    const { output, hasFailed } = await this.paste(script, variables);
    expect(hasFailed, output).toBe(false);
    return output;
  }

  async list(kinds: string): Promise<KubernetesObject[]> {
    return JSON.parse(await this.kubectl(`get ${kinds} -A -o json`)).items;
  }

  /** Creates or updates the objects, including their status. */
  async apply(...objects: KubernetesObject[]): Promise<void> {
    const list = (items: KubernetesObject[]): string =>
      JSON.stringify({ apiVersion: "v1", kind: "List", items });
    await this.kubectl("apply --server-side -f -", list(objects));
    const reporting = objects.filter(({ status }) => status !== undefined);
    if (reporting.length > 0)
      await this.kubectl("apply --server-side --subresource status -f -", list(reporting));
  }

  installOperator(): Promise<void> {
    return this.#define("csi.ceph.io", "Namespaced", ["Driver", "ClientProfile", "CephConnection"]);
  }

  installSnapshots(): Promise<void> {
    return this.#define("snapshot.storage.k8s.io", "Cluster", [
      "VolumeSnapshotClass",
      "VolumeSnapshotContent",
    ]);
  }

  /** Adds both drivers with ready plugins. */
  installDrivers(space: string, prefix = ""): Promise<void> {
    const names = driverTypes.map((type) => `${prefix}${type}.csi.ceph.com`);
    return this.apply(
      namespace(space),
      ...names.flatMap((name) => [driver(space, name), ...plugins(space, name)]),
    );
  }

  /** Adds persistent volumes, each bound to a claim of the same name. */
  async addVolumes(volumes: Readonly<Record<string, CsiVolume>>): Promise<void> {
    await this.apply(...Object.entries(volumes).flatMap(([name, csi]) => boundVolume(name, csi)));
    await this.untilBound();
  }

  async untilBound(): Promise<void> {
    await this.kubectl("wait pv,pvc --all --for jsonpath={.status.phase}=Bound --timeout 120s");
  }

  async #define(group: string, scope: string, kinds: readonly string[]): Promise<void> {
    await this.apply(...kinds.map((kind) => definition(group, scope, kind)));
    await this.kubectl("wait crd --all --for condition=Established --timeout 120s");
  }

  #inNetwork(...command: string[]): string[] {
    return ["--target", String(this.#server.pid), "--net", ...command];
  }
}
