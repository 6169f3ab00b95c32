import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { untilForwarded } from "#features/access/s3/forwarding.ts";

/** Gives these answers in turn, and repeats the last one. A number is the instance of a gateway. */
async function serve(answers: (number | "no gateway" | "reset")[]): Promise<number> {
  const server = createServer((_, response) => {
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    if (answer === "reset") response.destroy();
    else if (answer === "no gateway") response.writeHead(503).end();
    else response.setHeader("x-amz-request-id", `tx0000${answers.length}-006b37f1a2-${answer}-default`).end();
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

async function forwarded(answers: Parameters<typeof serve>[0], deadlineMs?: number): Promise<boolean> {
  const virtualIp = { address: "127.0.0.1", ports: [await serve(answers)], services: ["rgw"] };
  return untilForwarded({ port: await serve([41]) }, virtualIp, new AbortController().signal, deadlineMs);
}

it("waits until the virtual IP leads to this gateway", async () => {
  const answers: Parameters<typeof serve>[0] = [52, "no gateway", 41, 52];
  expect(await forwarded(answers)).toBe(true);
  expect(answers).toEqual([52]);
});

it("gives up if only other gateways answer", async () => {
  expect(await forwarded([52], 0)).toBe(false);
});

it("does not wait for a virtual IP that does not answer", async () => {
  expect(await forwarded(["reset"], 0)).toBe(true);
});
