import { randomUUID } from "node:crypto";
import { globSync } from "node:fs";
import { join } from "node:path";
import { AwsClient } from "aws4fetch";
import { waitUntil } from "#process/wait-until.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { capture, type RunResult, run } from "#scripts/lab/run.ts";
import { imageName } from "#scripts/package/image.ts";

const slow = { deadlineMs: 15 * 60_000 };
export const podman = async (...args: string[]): Promise<string> => (await run("podman", args, slow)).trim();
export const tryPodman = (...args: string[]): Promise<RunResult> => capture("podman", args, slow);

/**
 * The first arguments of every container's start. Under root, podman's default limits need CAP_SYS_RESOURCE. Its
 * default runtime, crun, refuses a host that has both versions of control groups.
 */
export const runArguments = [
  "run",
  "--pull=never",
  "--runtime=runc",
  "--ulimit=nofile=16384",
  "--ulimit=nproc=4096",
];

export const settings = {
  MICROCEPH_ACCESS_KEY: "my-key",
  MICROCEPH_SECRET_KEY: "my-secret/+=!@#%^&*?~",
  MICROCEPH_BUCKET: "first,second",
  MICROCEPH_OSD_SIZE: "2G",
};
export type Settings = typeof settings;

/** Returns the path of the image's archive, which is built from this checkout unless it is current. */
export async function builtArchive(): Promise<string> {
  await run("sh", [join(checkout, "scripts/package/build-for-tests.sh"), "image"], slow);
  const [archive] = globSync(join(checkout, "dist/packages/microceph-s3_*.tar"));
  if (archive === undefined) throw new Error("the build left no archive of the image in dist/packages");
  return archive;
}

/** Returns the image under test: MICROCEPH_TRIAL_IMAGE, which podman already has, or else a build of this checkout. */
export async function loadImage(): Promise<string> {
  if (process.env.MICROCEPH_TRIAL_IMAGE !== undefined) return process.env.MICROCEPH_TRIAL_IMAGE;
  await podman("load", "--input", await builtArchive());
  return imageName;
}

/** A new volume. Disposing of it also removes its containers. */
export class Volume implements AsyncDisposable {
  readonly #name = `microceph-test-${randomUUID()}`;
  readonly #image: string;
  #runs = 0;

  constructor(image: string) {
    this.#image = image;
  }

  /** Starts a container without any capability. Each container gets another address and host name. */
  async run(changes: Partial<Settings> = {}, { isOffline = false } = {}): Promise<Container> {
    const env = { ...settings, ...changes };
    this.#runs += 1;
    const network = isOffline
      ? ["--network=none"]
      : [`--network=slirp4netns:cidr=10.99.${this.#runs}.0/24`, "--publish=127.0.0.1::8080"];
    const id = await podman(
      ...[...runArguments, "--detach", "--cap-drop=all", "--security-opt=no-new-privileges", "--read-only"],
      ...[...network, `--volume=${this.#name}:/var/lib/microceph`],
      ...Object.entries(env).map(([name, value]) => `--env=${name}=${value}`),
      this.#image,
    );
    return new Container(id, env);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await podman("volume", "rm", "--force", "--time=0", this.#name);
  }
}

export class Container {
  readonly id: string;
  readonly #settings: Settings;
  #endpoint: string | undefined;

  constructor(id: string, env: Settings) {
    this.id = id;
    this.#settings = env;
  }

  async endpoint(): Promise<string> {
    this.#endpoint ??= `http://${await podman("port", this.id, "8080")}`;
    return this.#endpoint;
  }

  /** Sends a signed request through the published port. */
  async s3(path: string, request: RequestInit = {}, keys: Settings = this.#settings): Promise<Response> {
    const credentials = {
      accessKeyId: keys.MICROCEPH_ACCESS_KEY,
      secretAccessKey: keys.MICROCEPH_SECRET_KEY,
    };
    const client = new AwsClient({ ...credentials, service: "s3", region: "us-east-1", retries: 0 });
    // Ceph 20.2.4 denies a request whose Content-Type is not signed.
    const signed = { headers: { "content-type": "text/plain" }, aws: { allHeaders: true } };
    return client.fetch(`${await this.endpoint()}/${path}`, { ...request, ...signed });
  }

  shell(script: string): Promise<string> {
    return podman("exec", this.id, "sh", "-ec", script);
  }

  async logs(): Promise<string> {
    const { stdout, stderr } = await tryPodman("logs", "--timestamps", this.id);
    return stdout + stderr;
  }

  async isHealthy(): Promise<boolean> {
    return (await tryPodman("healthcheck", "run", this.id)).exitCode === 0;
  }

  async untilReady(): Promise<void> {
    const isReady = async (): Promise<true | undefined> => {
      const logs = await this.logs();
      if (logs.includes("Error: ")) throw new Error(logs);
      return logs.includes("microceph: ready") || undefined;
    };
    await waitUntil("the container to be ready", isReady, { deadlineMs: 330_000, intervalMs: 1000 });
  }

  async exitCode(): Promise<number> {
    return Number(await podman("wait", this.id));
  }
}
