import { randomUUID } from "node:crypto";
import { expect, it } from "vitest";
import { listenForMeasurement, measureLink } from "#features/monitoring/bench/measure-link.ts";

const { signal } = new AbortController();

it("measures a connection that presents the listener's token, and no other", async () => {
  const listener = await listenForMeasurement("127.0.0.1");
  await expect(measureLink({ ...listener, token: randomUUID() }, signal)).rejects.toMatchObject({
    code: "PEER_UNREACHABLE",
  });
  const { latencyMs, bytesPerSecond } = await measureLink(listener, signal);
  expect(latencyMs).toBeGreaterThan(0);
  expect(bytesPerSecond).toBeGreaterThan(0);
});

it("gives two listeners different ports", async () => {
  const listeners = [await listenForMeasurement("127.0.0.1"), await listenForMeasurement("127.0.0.1")];
  expect(listeners[0]?.port).not.toBe(listeners[1]?.port);
  await Promise.all(listeners.map((listener) => measureLink(listener, signal)));
});
