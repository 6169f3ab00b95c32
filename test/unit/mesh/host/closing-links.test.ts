import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Connection, MultiaddrConnection } from "@libp2p/interface";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { Links } from "#mesh/host/links.ts";
import type { MeshHost } from "#mesh/host/mesh-host.ts";
import { TcpListener } from "#mesh/host/tcp-listener.ts";
import { generateIdentity } from "#mesh/identity/node-identity.ts";
import { LobbyHost } from "#mesh/lobby/lobby-host.ts";
import { Random } from "#test/support/virtual-time.ts";
import { connectAll, isUp, MeshNodes } from "../support/mesh-nodes.ts";
import { quietLog } from "../support/quiet-log.ts";

const seed = Number(process.env.SIM_SEED ?? 1);
const rounds = Number(process.env.LINK_ROUNDS ?? 80);
const soon = { deadlineMs: 5000 };

/** The errors that would have ended the daemon. */
let fatal: string[] = [];
const record = (error: unknown): void => {
  fatal.push(error instanceof Error ? (error.stack ?? error.message) : String(error));
};
const nodes = new MeshNodes();

beforeEach(() => {
  fatal = [];
  process.on("uncaughtException", record).on("unhandledRejection", record);
});
afterEach(async () => {
  await nodes.stop();
  process.off("uncaughtException", record).off("unhandledRejection", record);
  vi.restoreAllMocks();
});

const transportOf = (connection: Connection): MultiaddrConnection => Reflect.get(connection, "maConn");
const socketOf = (connection: Connection): Socket => Reflect.get(transportOf(connection), "socket");

/** The ways in which a link ends. */
const endings: readonly ((connection: Connection) => void)[] = [
  (connection) => connection.abort(new Error("test")),
  (connection) => void connection.close().catch(() => connection.abort(new Error("test"))),
  (connection) => transportOf(connection).abort(new Error("the socket has failed")),
  (connection) => socketOf(connection).destroy(),
  (connection) => socketOf(connection).end(),
  (connection) => socketOf(connection).write(Buffer.from([0, 20, ...randomBytes(20)])),
];

/** Waits for a few turns of the event loop or for none, and then for a few microtasks. */
async function randomMoment(random: Random): Promise<void> {
  for (let turns = random.pick([0, 0, 1, 2, 3, 5]); turns > 0; turns -= 1) await nextTurn();
  for (let steps = random.pick([0, 0, 1, 2, 3, 5, 8, 13]); steps > 0; steps -= 1) await Promise.resolve();
}

async function atRandomMoments(random: Random, actions: readonly (() => unknown)[]): Promise<void> {
  await Promise.allSettled(actions.map((action) => randomMoment(random).then(action)));
}

it(`a member survives links that close at any moment (seed ${seed})`, { timeout: 300_000 }, async () => {
  const random = new Random(seed);
  const opened = vi.spyOn(Links.prototype, "opened");
  const [a, b] = (await nodes.start(2)) as [MeshHost, MeshHost];
  for (const mesh of [a, b]) {
    mesh.handle("echo", async (_from, body) => body);
    mesh.offerTunnel("echo", () => new PassThrough());
    mesh.subscribe("events", () => undefined);
  }
  await connectAll([a, b]);
  const work = (from: MeshHost, to: MeshHost) => [
    () => from.request(to.self, "echo", "x", soon),
    () => from.request(to.self, "echo", "x".repeat(100_000), soon),
    () => from.publish("events", "x"),
    async () => (await from.openTunnel(to.self, "echo")).end(Buffer.alloc(300_000)).resume(),
  ];

  for (let round = 0; round < rounds; round += 1) {
    const open = opened.mock.calls.map(([one]) => one).filter(({ status }) => status === "open");
    const victim = random.pick(open);
    const closed = new Promise((resolve) => victim.addEventListener("close", resolve));
    await atRandomMoments(random, [...work(a, b), ...work(b, a), () => random.pick(endings)(victim)]);
    await closed;
    expect(fatal, `round ${round}`).toEqual([]);
    a.dialHint(b.self, ["127.0.0.1"], b.port);
    await Promise.all([isUp(a, b.self), isUp(b, a.self)]);
  }

  await vi.waitFor(async () => expect(await a.request(b.self, "echo", "last", soon)).toBe("last"), 20_000);
  expect(fatal).toEqual([]);
});

it(`the lobby survives links that close at any moment (seed ${seed})`, { timeout: 300_000 }, async () => {
  const random = new Random(seed);
  const rate = { burst: 10 * rounds, perSecond: 1000 };
  const limits = { perAddress: rate, total: rate };
  const lobby = async (): Promise<LobbyHost> => {
    const host = new LobbyHost(
      { identity: await generateIdentity(), listen: ["127.0.0.1"], port: 0, limits },
      { handler: async (_from, request) => request, log: quietLog },
    );
    await host.start();
    onTestFinished(() => host.stop());
    return host;
  };
  const [a, b] = [await lobby(), await lobby()];
  const ask = () => a.ask({ address: "127.0.0.1", port: b.port }, "x", soon);
  const { dial } = TcpListener.prototype;
  const closing = vi.spyOn(TcpListener.prototype, "dial").mockImplementation(async function (
    this: TcpListener,
    ...target
  ) {
    const connection = await dial.apply(this, target);
    void atRandomMoments(random, [() => random.pick(endings)(connection)]);
    return connection;
  });

  for (let round = 0; round < rounds; round += 1) await Promise.allSettled([ask()]);

  closing.mockRestore();
  expect((await ask()).reply).toBe("x");
  expect(fatal).toEqual([]);
});
