import { getEventListeners, once } from "node:events";
import { createServer } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { probeTimeoutMs } from "#control/services/probes.ts";
import { relayPort } from "#features/access/s3/relay-config.ts";
import { answersThroughRelay } from "#features/access/s3/relay-probe.ts";

/** The relay's port is fixed, so each process uses a loopback address of its own. */
const host = `127.73.${(process.pid >> 8) & 255}.${process.pid & 255}`;

it.each([
  { tls: false, answers: true },
  { tls: false, answers: false },
  { tls: true, answers: false },
])("leaves no timer and no listener behind: %o", async ({ tls, answers }) => {
  await using relay = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.on("data", (data) => {
      if (!answers) vi.advanceTimersByTime(probeTimeoutMs);
      else if (data.includes("HEAD")) socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
    });
  }).listen(relayPort, host);
  await once(relay, "listening");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { signal } = new AbortController();
  expect(await answersThroughRelay({ host, vip: "192.0.2.9", token: "token", tls }, signal)).toBe(answers);
  expect(vi.getTimerCount()).toBe(0);
  await vi.waitFor(() => expect(getEventListeners(signal, "abort")).toEqual([]));
});
