// Each case shows a fault of the unpatched library, and has a row under "Workarounds" in src/mesh/README.md. If a case
// fails after an update of the library, delete the workaround that it names, its row and the case.
import { readFileSync } from "node:fs";
import net from "node:net";
import tty from "node:tty";
import { gossipsub } from "@libp2p/gossipsub";
import { identify } from "@libp2p/identify";
import type { Connection, Stream, StreamCloseEvent } from "@libp2p/interface";
import { noise } from "@libp2p/noise";
import { tcp } from "@libp2p/tcp";
import { ipPortToMultiaddr, multiaddrConnectionPair } from "@libp2p/utils";
import { yamux } from "@libp2p/yamux";
import { multiaddr } from "@multiformats/multiaddr";
import { createLibp2p } from "libp2p";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { gossipOptions } from "#mesh/host/gossip.ts";
import { TcpListener } from "#mesh/host/tcp-listener.ts";
import { topicName } from "#mesh/host/topics.ts";
import { yamuxWithSafeWrites } from "#mesh/host/yamux.ts";
import { cluster } from "../support/mesh-nodes.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

async function plainHost() {
  const host = await createLibp2p({
    addresses: { listen: ["/ip4/127.0.0.1/tcp/0"] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    services: { identify: identify(), pubsub: gossipsub(gossipOptions(cluster)) },
  });
  onTestFinished(async () => await host.stop());
  return host;
}

/** Opens a stream between two hosts, and returns both of its ends. */
async function plainStream() {
  const [client, server] = await Promise.all([plainHost(), plainHost()]);
  const accepted = Promise.withResolvers<Stream>();
  await server.handle("/test", accepted.resolve);
  const connection = await client.dial(server.getMultiaddrs());
  return { connection, near: await connection.newStream("/test"), far: await accepted.promise };
}

const socketOf = (connection: Connection): net.Socket =>
  Reflect.get(Reflect.get(connection, "maConn"), "socket");
const next = <T extends Event>(target: EventTarget, type: string) =>
  new Promise<T>((resolve) => target.addEventListener(type, (event) => resolve(event as T), { once: true }));

const faults: Record<string, Record<string, () => Promise<void>>> = {
  "tcp-listener.ts": {
    "The connection manager gives two callers the same connection": async () => {
      const [client, server] = await Promise.all([plainHost(), plainHost()]);
      expect(await client.dial(server.getMultiaddrs())).toBe(await client.dial(server.getMultiaddrs()));
    },
    "The signal of a dial also closes the established connection": async () => {
      const server = await plainHost();
      const listener = new TcpListener({ maxConnections: 1, idleMs: 60_000 });
      const client = await createLibp2p({
        transports: [listener.factory],
        connectionEncrypters: [noise()],
        streamMuxers: [yamux()],
      });
      onTestFinished(async () => await client.stop());
      const dial = new AbortController();
      const { components } = listener;
      const connection = await tcp()(components).dial(multiaddr(String(server.getMultiaddrs()[0])), {
        upgrader: components.upgrader,
        signal: dial.signal,
      });
      dial.abort();
      expect(socketOf(connection).destroyed).toBe(true);
    },
    "A dial omits the zone of a link-local address": async () => {
      const connect = vi.spyOn(net, "connect").mockImplementation(() => {
        throw new Error("not dialled");
      });
      await expect((await plainHost()).dial(multiaddr("/ip6zone/lo/ip6/fe80::1/tcp/1"))).rejects.toThrow();
      expect(connect.mock.lastCall?.[0]).toMatchObject({ host: "fe80::1" });
    },
    "An incoming socket is dropped if its address has a zone": async () => {
      // The listener makes this call for each socket, and destroys the socket if the call throws.
      expect(String(ipPortToMultiaddr("fe80::1", 1))).toBe("/ip6/fe80::1/tcp/1");
      expect(() => ipPortToMultiaddr("fe80::1%lo", 1)).toThrow();
    },
  },
  "batched-writes.ts": {
    "Each message is a separate write to the socket": async () => {
      const { connection, near } = await plainStream();
      const writes = vi.spyOn(
        socketOf(connection) as net.Socket & { _writeGeneric(): void },
        "_writeGeneric",
      );
      for (let sent = 0; sent < 3; sent += 1) near.send(Buffer.from("message"));
      expect(writes.mock.calls.length).toBeGreaterThanOrEqual(3);
    },
  },
  "noise-frames.ts": {
    "Noise throws and catches an exception after each packet": async () => {
      const { near, far } = await plainStream();
      const apply = vi.fn((target: RangeErrorConstructor, _self: unknown, [text]: string[]) => target(text));
      vi.stubGlobal("RangeError", new Proxy(RangeError, { apply }));
      near.send(Buffer.from("message"));
      await next(far, "message");
      expect(String(apply.mock.results.map(({ value }) => value))).toContain("int16BE");
    },
  },
  "yamux.ts": {
    "yamux throws in a microtask if the connection closes while a stream opens": async () => {
      const microtasksWith = (make: typeof yamuxWithSafeWrites) => {
        const [connection] = multiaddrConnectionPair();
        const muxer = make({ enableKeepAlive: false })().createStreamMuxer(connection);
        using queued = vi.spyOn(globalThis, "queueMicrotask").mockReturnValue();
        void muxer.createStream();
        void connection.close();
        const tasks = queued.mock.calls.flat();
        return () => tasks.map((task) => task());
      };
      expect(microtasksWith(yamux)).toThrow("Cannot write to a stream that is closing");
      expect(microtasksWith(yamuxWithSafeWrites)).not.toThrow();
    },
  },
  "stream-duplex.ts": {
    "A stream reports a lost connection as `end` and `close`, without an error": async () => {
      const { connection, far } = await plainStream();
      const events = Promise.all([next<StreamCloseEvent>(far, "close"), next(far, "end")]);
      socketOf(connection).end();
      expect((await events)[0].error).toBeUndefined();
    },
  },
  "libp2p-logger.ts": {
    "Each new stream asks the kernel whether standard error is a terminal": async () => {
      const { connection } = await plainStream();
      const isatty = vi.spyOn(tty, "isatty");
      await connection.newStream("/test");
      expect(isatty).toHaveBeenCalled();
    },
  },
  "gossip-repair.ts": {
    "gossipsub stays silent when the older of two connections to a peer closes": async () => {
      const [client, server] = await Promise.all([plainHost(), plainHost()]);
      const [sender, receiver] = [client.services.pubsub, server.services.pubsub];
      const topic = topicName(cluster, "heads");
      for (const pubsub of [sender, receiver]) pubsub.subscribe(topic);
      const older = await client.dial(server.getMultiaddrs());
      const isHeard = async () => (await sender.publish(topic, Buffer.from("x"))).recipients.length > 0;
      await vi.waitUntil(isHeard, 10_000);
      const newer = await client.dial(server.getMultiaddrs(), { force: true });
      await next(server, "peer:identify");
      await older.close();
      for (let beat = 0; beat < 2; beat += 1) await next(sender, "gossipsub:heartbeat");
      expect(newer.status).toBe("open");
      expect(await isHeard()).toBe(false);
    },
  },
};

describe.each(Object.entries(faults))("%s is still needed", (_file, cases) => {
  for (const [fault, show] of Object.entries(cases)) it(fault, show);
});

it("the README lists exactly these faults", () => {
  const readme = readFileSync(new URL("../../../../src/mesh/README.md", import.meta.url), "utf8");
  const rows = readme.split("## Workarounds")[1]?.matchAll(/^\| (.+?)\. \| `([\w-]+\.ts)`/gm) ?? [];
  expect([...rows].map(([, fault, file]) => `${file}: ${fault}`)).toEqual(
    Object.entries(faults).flatMap(([file, cases]) => Object.keys(cases).map((fault) => `${file}: ${fault}`)),
  );
});
