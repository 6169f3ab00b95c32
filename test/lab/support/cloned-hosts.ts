import { join } from "node:path";
import { expect } from "vitest";
import type { ConditionReport } from "#api/contract/health.ts";
import { run } from "#scripts/lab/run.ts";
import { occupyPort } from "./busy-port.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

/** Copies a host's state directory, including its loop OSDs, and its machine ID. Returns the directory of the copy. */
export async function snapshotHost(lab: Lab, host: string): Promise<string> {
  const { files } = lab.hosts.node(host);
  const image = join(files.dir, "snapshot");
  await run("rm", ["-rf", image]);
  await run("mkdir", [image]);
  await run("cp", ["-a", "--sparse=always", files.state, join(files.etc, "machine-id"), image], minutes(2));
  return image;
}

/** Replaces the disk of a powered-off host with a snapshot. The host keeps its own MAC and IP addresses. */
export async function restoreHost(lab: Lab, host: string, image: string, hostName: string): Promise<void> {
  const { files } = lab.hosts.node(host);
  await run("find", [files.state, "-mindepth", "1", "-delete"]);
  await run("cp", ["-a", "--sparse=always", `${image}/state/.`, files.state], minutes(2));
  await run("cp", [join(image, "machine-id"), join(files.etc, "machine-id")]);
  await lab.run(host, ["hostname", hostName]);
}

export async function conditionsOf(lab: Lab, host: string): Promise<readonly ConditionReport[]> {
  return ((await lab.get(host, "/1.0/health")) as { conditions: ConditionReport[] }).conditions;
}

/** Waits until the host reports the condition, and returns its text. */
export function conditionText(lab: Lab, host: string, code: string): Promise<string> {
  return lab.waitFor(
    `${host} to report ${code}`,
    async (note) => {
      const conditions = await conditionsOf(lab, host);
      note(conditions);
      return conditions.find((condition) => condition.code === code)?.text;
    },
    { ...minutes(1), everyMs: 500 },
  );
}

export async function conditionCleared(lab: Lab, host: string, code: string): Promise<void> {
  await lab.waitFor(
    `${host} to clear ${code}`,
    async () => (await conditionsOf(lab, host)).every((condition) => condition.code !== code),
    { ...minutes(1), everyMs: 500 },
  );
}

const claimant = join(import.meta.dirname, "..", "fixtures", "id-claimant.ts");

/** Lets a bare host announce the ID of another host until it is powered off, and relay connections to `relayTo`. */
export async function claimIdOf(lab: Lab, stranger: string, host: string, relayTo: string): Promise<void> {
  const { self } = await lab.mesh(host);
  const detached = 'setsid "$@" </dev/null >/run/claimant.log 2>&1 &';
  await lab.run(stranger, ["sh", "-c", detached, "sh", process.execPath, claimant, self.id, relayTo]);
}

/** Waits until the host has connected twice to both of the stranger's ports, so that its first probes have ended. */
export async function claimExamined(lab: Lab, stranger: string, host: string): Promise<void> {
  const { ip } = await lab.node(host);
  await lab.waitFor(
    `${host} to probe the stranger`,
    async (note) => {
      const lines = (await lab.run(stranger, ["cat", "/run/claimant.log"])).split("\n");
      note(lines);
      return ["impostor", "relay"].every(
        (name) => lines.filter((line) => line === `${name} ${ip}`).length >= 2,
      );
    },
    { ...minutes(1), everyMs: 1000 },
  );
}

/** Boots a host on which another program listens on the port. Resolves when microcephd has exited because of that. */
export async function bootWithBusyPort(lab: Lab, host: string, port: number): Promise<void> {
  await occupyPort(lab, host, port);
  await expect(lab.start(host)).rejects.toThrow(`${port} is in use [PORT_IN_USE]`);
}
