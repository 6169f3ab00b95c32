import { noise } from "@libp2p/noise";
import { tcp } from "@libp2p/tcp";
import { yamux } from "@libp2p/yamux";
import { createLibp2p, type Libp2p } from "libp2p";
import { expect, it, onTestFinished, vi } from "vitest";
import { jsonFrames } from "#mesh/host/frames.ts";
import { noiseWithoutExceptions } from "#mesh/host/noise-frames.ts";

type Encrypter = typeof noiseWithoutExceptions;

async function host(encrypter: Encrypter): Promise<Libp2p> {
  const made = await createLibp2p({
    addresses: { listen: ["/ip4/127.0.0.1/tcp/0"] },
    transports: [tcp()],
    connectionEncrypters: [encrypter()],
    streamMuxers: [yamux()],
  });
  onTestFinished(async () => await made.stop());
  return made;
}

/** Echoes messages of several sizes, and counts the exceptions of both ends' decoders. */
async function exceptionsWith(other: Encrypter, signal: AbortSignal): Promise<number> {
  const [near, far] = await Promise.all([host(noiseWithoutExceptions), host(other)]);
  const messages = [1, 2_000, 200_000].map((length) => "x".repeat(length));
  await far.handle("/echo", async (stream) => {
    const frames = jsonFrames(stream, 2 ** 20);
    for (const _ of messages) await frames.write(await frames.read(signal), signal);
  });
  const frames = jsonFrames(await near.dialProtocol(far.getMultiaddrs(), "/echo"), 2 ** 20);
  let exceptions = 0;
  const apply = (target: RangeErrorConstructor, _self: unknown, [message]: string[]): RangeError => {
    if (message?.includes("int16BE")) exceptions += 1;
    return target(message);
  };
  vi.stubGlobal("RangeError", new Proxy(RangeError, { apply }));
  onTestFinished(() => void vi.unstubAllGlobals());
  for (const message of messages) {
    await frames.write(message, signal);
    expect(await frames.read(signal)).toBe(message);
  }
  return exceptions;
}

it("reads packets without an exception", async ({ signal }) => {
  expect(await exceptionsWith(noiseWithoutExceptions, signal)).toBe(0);
});

it("works with an unpatched peer, which throws after each packet", async ({ signal }) => {
  expect(await exceptionsWith(noise, signal)).toBeGreaterThanOrEqual(3);
});
