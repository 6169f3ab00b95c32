import { once } from "node:events";
import { mkdir, readdir, stat } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { prepareIngress, removeIngress } from "#features/access/ingress/daemons.ts";
import { LocalIngress } from "#features/access/ingress/local-ingress.ts";
import { LocalS3Gateway } from "#features/access/s3/local-gateway.ts";
import { rgwSettings } from "#features/access/s3/radosgw.ts";
import type { GatewayConfig } from "#features/access/s3/spec.ts";
import { handle } from "#ids/ids.ts";
import { type FakeNode, fakeNode } from "../../../ceph/daemons/fake-node.ts";
import { emptyCluster, localNode } from "../../../control/services/local-node.ts";
import { testListener } from "../../../control/test-listener.ts";

const key = makeCephKey((size) => new Uint8Array(size), 0);
const self = handle("n1");
const number = (revision: number) => ({ generation: 1, revision });
let fake: FakeNode;
let gateway: LocalS3Gateway;
let port = 0;
/** Of the host; null while it has none. */
let address: string | null;
const { listen, stopListening } = testListener();

beforeEach(async () => {
  fake = await fakeNode();
  address = "127.0.0.2";
  const ingress = new LocalIngress(localNode(fake.deps));
  gateway = new LocalS3Gateway(
    localNode(fake.deps, { publicAddress: () => address, virtualPorts: () => ingress.virtualPorts() }),
  );
  port = await listen(0);
  await stopListening();
});

afterEach(async () => {
  await stopListening();
  await fake.remove();
});

/** What it starts is the test's own listener. */
function place(
  revision: number,
  confirm = async (): Promise<void> => void (await listen(port)),
  told: GatewayConfig = { port },
): Promise<void> {
  const signal = new AbortController().signal;
  const pair = told.tls && { certificate: `certificate ${told.tls.certificate[0]}`, key: "secret" };
  return gateway.deploy({
    key,
    config: told,
    secrets: { tls: pair },
    cluster: emptyCluster,
    by: number(revision),
    confirm,
    signal,
  });
}

describe("the gateway of a node", () => {
  it("is started at its port, and is found there again at boot", async () => {
    await place(5);
    expect([...fake.units.keys()]).toEqual(["rgw.n1"]);
    const spec = fake.units.get("rgw.n1");
    expect(spec?.argv).toEqual([
      ...["radosgw", "-f", "-n", "client.rgw.n1", "-c", fake.deps.paths.cephConf],
      ...[
        "--keyring",
        join(fake.deps.paths.dataDir("rgw", "n1"), "keyring"),
        `--rgw-frontends=beast port=${port}`,
      ],
    ]);
    expect(spec?.extraArgs).toContain(`--rgw-frontends=beast port=${port} tcp_nodelay=1`);
    fake.units.clear();
    await gateway.start();
    expect(fake.units.get("rgw.n1")).toEqual(spec);
  });

  it("speaks TLS with the certificate that it was given last, and keeps no other's key", async () => {
    const tls = (letter: string): GatewayConfig => ({
      port: null,
      tls: { port, certificate: letter.repeat(64) },
    });
    await place(5, undefined, tls("a"));
    const folder = fake.deps.paths.dataDir("rgw", "n1");
    const base = join(folder, "a".repeat(16));
    expect(fake.units.get("rgw.n1")?.argv.at(-1)).toBe(
      `--rgw-frontends=beast ssl_port=${port} ssl_certificate=${base}.crt ssl_private_key=${base}.key`,
    );
    expect((await stat(`${base}.key`)).mode & 0o777).toBe(0o600);
    await stopListening();
    await place(6, undefined, tls("b"));
    const files = (await readdir(folder)).sort();
    expect(files).toEqual([`${"b".repeat(16)}.crt`, `${"b".repeat(16)}.key`, "keyring", "settings.json"]);
    await stopListening();
    fake.units.clear();
    await gateway.start();
    expect(fake.units.get("rgw.n1")?.argv.at(-1)).toContain(`${"b".repeat(16)}.crt`);
  });

  describe("beside an ingress that has the same port", () => {
    const front = (host: string): string =>
      `--rgw-frontends=beast endpoint=${host}:${port} endpoint=127.0.0.1:${port}`;
    const told = (): string | undefined => fake.units.get("rgw.n1")?.argv.at(-1);
    const ingress = (at: number): Promise<void> =>
      prepareIngress(fake.deps, self, { vip: "127.0.0.9", prefix: 24, port: at, interface: "lo" });

    it("leaves the virtual IP to it as long as it is there", async () => {
      await place(5);
      expect(told()).toBe(`--rgw-frontends=beast port=${port}`);
      await ingress(port + 1);
      await gateway.rebind();
      expect(told()).toBe(`--rgw-frontends=beast port=${port}`);
      await ingress(port);
      await gateway.rebind();
      expect(told()).toBe(front("127.0.0.2"));
      expect(await gateway.undo({ port })).toBe(true);
      await stopListening();
      await place(6);
      expect(told()).toBe(front("127.0.0.2"));
      // haproxy has the former port until it serves at the other.
      await ingress(port + 1);
      await gateway.rebind();
      expect(told()).toBe(front("127.0.0.2"));
      await removeIngress(fake.deps, self);
      await gateway.rebind();
      expect(told()).toBe(`--rgw-frontends=beast port=${port}`);
    });

    it("follows its host's address, which may come late at boot", async () => {
      await ingress(port);
      address = null;
      await expect(place(5)).rejects.toMatchObject({ code: "ADDRESS_UNAVAILABLE" });
      address = "127.0.0.2";
      // What listens at another address is not in its way.
      const other = createServer().listen({ host: "127.0.0.9", port });
      const own = createServer((socket) => socket.destroy());
      await once(other, "listening");
      try {
        await place(5, async () => void (await once(own.listen({ host: "127.0.0.1", port }), "listening")));
        address = null;
        await gateway.start();
        expect(told()).toBe(front("127.0.0.2"));
        address = "127.0.0.3";
        await gateway.rebind();
        expect(told()).toBe(front("127.0.0.3"));
      } finally {
        other.close();
        own.close();
      }
    });
  });

  it("serves although its relay cannot start, and names the obstacle until the gateway is removed", async () => {
    await fake.remove();
    fake = await fakeNode(async (program, args) =>
      program === "ip" && args.includes("add")
        ? { exitCode: 2, stdout: "", stderr: "Operation not permitted" }
        : undefined,
    );
    gateway = new LocalS3Gateway(localNode(fake.deps));
    await gateway.relay.configure({ vip: "127.0.0.9", listensOnIpv6: false, digests: [], peers: [] });
    await place(5);
    expect([...fake.units.keys()]).toEqual(["rgw.n1"]);
    expect(gateway.relay.obstacle).toContain("Operation not permitted");
    await gateway.remove(number(6));
    expect(gateway.relay.obstacle).toBeUndefined();
  });

  it("fails a restart only if the relay worked before", async () => {
    await place(5);
    const obstacle = vi.spyOn(gateway.relay, "obstacle", "get");
    vi.spyOn(gateway.relay, "verify").mockImplementation(
      async () => void obstacle.mockReturnValue("no answer"),
    );
    const restart = { report: vi.fn(), signal: new AbortController().signal };
    await expect(gateway.restart(restart)).rejects.toThrow("its relay has failed: no answer");
    await gateway.restart(restart);
  });

  it("removes its relay's rules and files when the node leaves its cluster", async () => {
    const directory = fake.deps.paths.dataDir("rgw-relay", self);
    await mkdir(directory, { recursive: true });
    await gateway.forget();
    expect(fake.calls).toContainEqual(["ip", "-4", "rule", "flush", "table", "7300"]);
    await expect(stat(directory)).rejects.toMatchObject({ code: "ENOENT" });
  });

  it("is not begun where another program listens, nor once the decision is overtaken", async () => {
    await listen(port);
    await expect(place(5)).rejects.toMatchObject({ code: "PORT_IN_USE" });
    await stopListening();
    await expect(place(5, () => Promise.reject(new Error("overtaken")))).rejects.toThrow("overtaken");
    expect([fake.units.size, await rgwSettings(fake.deps, self)]).toEqual([0, null]);
  });

  it("goes for a later decision only, and then does not start at boot", async () => {
    await place(5);
    expect(await gateway.remove(number(4))).toBe(false);
    expect(fake.units.size).toBe(1);
    expect(await gateway.remove(number(6))).toBe(true);
    expect(await gateway.remove(number(6))).toBe(false);
    await gateway.start();
    expect([fake.units.size, await rgwSettings(fake.deps, self)]).toEqual([0, null]);
  });

  it("that never ran is taken back; the one before it is not", async () => {
    await place(5);
    // The runner of this test says of no unit that it runs.
    expect(await gateway.undo({ port: port + 1 })).toBe(true);
    expect(fake.units.size).toBe(1);
    expect(await gateway.undo({ port })).toBe(true);
    expect(fake.units.size).toBe(0);
  });

  it("that was told something else has no way back: the next decision changes it again", async () => {
    await place(5);
    await stopListening();
    const ended = new AbortController();
    const told = { port: port + 1 };
    const by = { key, config: told, secrets: {}, cluster: emptyCluster, by: number(6), signal: ended.signal };
    await expect(gateway.deploy({ ...by, confirm: async () => ended.abort() })).rejects.toThrow();
    expect(await gateway.undo(told)).toBe(false);
    expect(await rgwSettings(fake.deps, self)).toEqual(told);
    await place(7);
    expect(await gateway.undo({ port })).toBe(true);
  });
});
