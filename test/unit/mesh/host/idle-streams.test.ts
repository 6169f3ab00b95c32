import type { Connection, Stream } from "@libp2p/interface";
import { noise } from "@libp2p/noise";
import { tcp } from "@libp2p/tcp";
import { createLibp2p, type Libp2p } from "libp2p";
import { afterEach, describe, expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { peerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import { jsonFrames } from "#mesh/host/frames.ts";
import { streamIdleTimeoutMs } from "#mesh/host/idle-streams.ts";
import { maxRpcFrameBytes, type RequestOptions, Rpc, rpcProtocol } from "#mesh/host/rpc.ts";
import { yamuxWithSafeWrites } from "#mesh/host/yamux.ts";
import { quietLog } from "../support/quiet-log.ts";

const question = { deadlineMs: 10_000, mayArriveLate: true };
const order = { deadlineMs: 10_000 };
const patience = { timeout: 10_000, interval: 5 };

const running: Libp2p[] = [];
afterEach(async () => {
  vi.useRealTimers();
  await Promise.all(running.splice(0).map((host) => host.stop()));
});

async function host(): Promise<Libp2p> {
  const made = await createLibp2p({
    addresses: { listen: ["/ip4/127.0.0.1/tcp/0"] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamuxWithSafeWrites()],
  });
  running.push(made);
  return made;
}

/** One that asks, and one that answers `echo` with its body, or with `accept` as it pleases. */
async function pair(accept?: (stream: Stream) => Promise<void>) {
  const [near, far] = await Promise.all([host(), host()]);
  const server = new Rpc({ connectionTo: () => undefined, log: quietLog });
  server.handle("echo", async (_from, body) => body);
  const opened: Stream[] = [];
  await far.handle(rpcProtocol, (stream, from) => {
    opened.push(stream);
    return accept ? accept(stream) : server.accept(stream, from);
  });
  const connection: Connection = await near.dial(far.getMultiaddrs());
  const client = new Rpc({ connectionTo: () => connection, log: quietLog });
  const ask = (method: string, body: Json, options: RequestOptions = question): Promise<Json> =>
    client.request(peerId(far.peerId.toString()), method, body, options);
  const open = (): number[] => [connection.streams, opened].map((all) => all.filter(isOpen).length);
  return { ask, server, connection, opened, open };
}

const isOpen = ({ status }: Stream): boolean => status === "open";

describe("requests that may come late", () => {
  it("share a stream, also after a refusal and a reply that is too large", async () => {
    const { ask, server, opened } = await pair();
    server.handle("refuse", () => Promise.reject(new MicrocephError("NOT_FOUND", "nothing")));
    server.handle("large", async () => "x".repeat(maxRpcFrameBytes));
    expect(await ask("echo", 1)).toBe(1);
    await expect(ask("refuse", null)).rejects.toMatchObject({ code: "NOT_FOUND" });
    await expect(ask("large", null)).rejects.toMatchObject({ code: "INTERNAL" });
    const long = "y".repeat(3_000_000);
    for (const body of [long, long, 2]) expect((await ask("echo", body)) === body).toBe(true);
    expect(opened).toHaveLength(1);
  });

  it("leave every other request a new stream", async () => {
    const { ask, opened, open } = await pair();
    await ask("echo", 1);
    expect([await ask("echo", 2, order), await ask("echo", 3, order)]).toEqual([2, 3]);
    expect(opened).toHaveLength(3);
    await vi.waitFor(() => expect(open()).toEqual([1, 1]), patience);
  });

  it("do not wait for each other, and leave two streams", async () => {
    const { ask, server, open } = await pair();
    const all = Promise.withResolvers<void>();
    let here = 0;
    server.handle("together", async (_from, body) => {
      if (++here === 8) all.resolve();
      await all.promise;
      return body;
    });
    await ask("echo", 0);
    const numbers = [1, 2, 3, 4, 5, 6, 7, 8];
    expect(await Promise.all(numbers.map((n) => ask("together", n)))).toEqual(numbers);
    await vi.waitFor(() => expect(open()).toEqual([2, 2]), patience);
  });

  it("never get the answer to one that was given up, whose handler is told", async () => {
    const { ask, server } = await pair();
    const [begun, told] = [Promise.withResolvers<void>(), Promise.withResolvers<Json>()];
    server.handle("slow", (_from, _body, signal) => {
      signal.addEventListener("abort", () => told.resolve("late"));
      begun.resolve();
      return told.promise;
    });
    await ask("echo", 1);
    const stop = new AbortController();
    const slow = ask("slow", null, { ...question, signal: stop.signal });
    await begun.promise;
    stop.abort();
    await expect(slow).rejects.toMatchObject({ code: "CANCELLED" });
    await told.promise;
    expect(await ask("echo", 2)).toBe(2);
  });

  it("use one stream for polls that are ten seconds apart", async () => {
    const { ask, opened } = await pair();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    for (let poll = 0; poll < 6; poll += 1) {
      await ask("echo", poll);
      await vi.advanceTimersByTimeAsync(10_000);
    }
    expect(opened).toHaveLength(1);
  });

  it("end their stream at both ends when no more come", async () => {
    const { ask, open } = await pair();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    await ask("echo", 1);
    await vi.advanceTimersByTimeAsync(streamIdleTimeoutMs - 1);
    expect(open()).toEqual([1, 1]);
    await vi.advanceTimersByTimeAsync(1);
    vi.useRealTimers();
    await vi.waitFor(() => expect(open()).toEqual([0, 0]), patience);
  });

  it("take another stream when the other end has ended theirs", async () => {
    const { ask, opened, open } = await pair();
    await ask("echo", 1);
    opened[0]?.abort(new Error("ended there"));
    await vi.waitFor(() => expect(open()).toEqual([0, 0]), patience);
    expect(await ask("echo", 2)).toBe(2);
  });

  it("do not hold up the stop of who answers", async () => {
    const { ask, server, open } = await pair();
    await ask("echo", 1);
    await server.stop();
    await vi.waitFor(() => expect(open()).toEqual([0, 0]), patience);
  });
});

describe("with a member of a version that answers once on a stream", () => {
  const signal = new AbortController().signal;

  it("each request has its own", async () => {
    const { ask, opened, open } = await pair(async (stream) => {
      const frames = jsonFrames(stream, maxRpcFrameBytes);
      await frames.write({ v: 1, body: fieldsOf(await frames.read(signal)).body as Json }, signal);
      await stream.close();
    });
    expect([await ask("echo", 1), await ask("echo", 2)]).toEqual([1, 2]);
    expect(opened).toHaveLength(2);
    await vi.waitFor(() => expect(open()).toEqual([0, 0]), patience);
  });

  it("its request is answered as it knows it, and the stream ends", async () => {
    const { connection } = await pair();
    const stream = await connection.newStream(rpcProtocol);
    const frames = jsonFrames(stream, maxRpcFrameBytes);
    await frames.write({ v: 1, method: "echo", deadlineMs: 1000, body: 1 }, signal);
    expect(await frames.read(signal)).toEqual({ v: 1, body: 1 });
    await vi.waitFor(() => expect(stream.remoteWriteStatus).toBe("closed"), patience);
  });
});
