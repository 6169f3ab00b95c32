// The container image under Debian 13's Docker, with its default profiles of seccomp and AppArmor, in a virtual machine.
// image.test.ts covers what does not depend on the engine.
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { shownLines } from "#test/lab/support/manual.ts";
import { builtArchive } from "./support/container.ts";

/** Emulation is more than ten times slower than the host. */
const stepMs = 30 * 60_000;
const [build, load = "", start = "", waitUntilHealthy = ""] = shownLines("advanced/container.md").map(
  ({ text }) => text,
);
const curl =
  "curl --silent --show-error --fail-with-body --user KEY:SECRET --aws-sigv4 aws:amz:us-east-1:s3 --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD'";
const bucket = "http://127.0.0.1:8080/mybucket";
const composeFile = `
services:
  s3:
    image: localhost/microceph-s3
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["s3:/var/lib/microceph"]
    environment: { MICROCEPH_ACCESS_KEY: KEY, MICROCEPH_SECRET_KEY: SECRET, MICROCEPH_BUCKET: mybucket }
volumes:
  s3: { external: true }
`;

describe("the image under Docker", { timeout: stepMs }, () => {
  const vm = new DebianMachine(join(checkout, "dist", "docker-vm"));
  const ok = (command: string): Promise<string> => vm.ok(`cd /root && ${command}`, stepMs);
  const put = (name: string): Promise<string> =>
    ok(`head -c 3M /dev/urandom >${name} && sync ${name} && ${curl} --upload-file ${name} ${bucket}/${name}`);
  const compare = (name: string): Promise<string> => ok(`${curl} ${bucket}/${name} | cmp - ${name}`);

  beforeAll(async () => {
    const archive = await builtArchive();
    const image = {
      name: "docker",
      packages: ["docker.io", "docker-cli", "docker-compose", "apparmor", "curl"],
      files: { [`/root/dist/packages/${basename(archive)}`]: archive },
    };
    await vm.remove();
    await vm.up({ name: "docker", image, memoryMiB: 4096, processors: 2 });
  }, stepMs);
  afterAll(async () => {
    if (process.env.MICROCEPH_KEEP_VM !== "1") await vm.remove();
  });

  it("serves S3 after the manual's lines, as a confined user", async () => {
    expect(build).toBe("npm run package -- image");
    await ok(load);
    await ok(start);
    await ok(`${waitUntilHealthy} || { docker logs s3; exit 1; }`);
    await put("stopped");
    await compare("stopped");
    expect(
      await ok("docker exec s3 sh -c 'id -u; cat /proc/1/attr/current; grep Seccomp: /proc/1/status'"),
    ).toBe("1000\ndocker-default (enforce)\nSeccomp:\t2\n");
  });

  it("stops before Docker kills it, and keeps its objects in a container of Compose", async () => {
    await ok("docker stop s3");
    expect(await ok("docker wait s3"), await ok("docker logs s3 2>&1")).toBe("0\n");
    await ok(`docker rm s3 && cat >compose.yaml <<'END'${composeFile}END`);
    await ok("docker compose up --wait");
    await compare("stopped");
  });

  it("keeps an object that it acknowledged just before a power cut", async () => {
    await put("cut");
    await vm.powerOff();
    await vm.start();
    await ok("docker compose up --wait");
    await compare("cut");
    await compare("stopped");
  });
});
