import { once } from "node:events";
import { createServer, type OutgoingHttpHeaders } from "node:http";
import { expect, it } from "vitest";
import type { ProbeFailure } from "#control/services/daemon-kind.ts";
import { probeHttp } from "#control/services/probes.ts";

it.each<[string, number, OutgoingHttpHeaders, ProbeFailure | null]>([
  ["the service", 403, { "X-Own": "1" }, null],
  ["a broken service", 500, { "X-Own": "1" }, { problem: expect.stringContaining("500"), external: false }],
  ["a busy service", 503, { "X-Own": "1" }, { problem: expect.stringContaining("503"), external: true }],
  ["another web server", 200, {}, { problem: expect.stringContaining("already in use"), conclusive: true }],
])("judges an answer of %s", async (_, status, headers, expected) => {
  await using server = createServer((__, response) => response.writeHead(status, headers).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  const port = typeof address === "object" ? (address?.port ?? 0) : 0;
  const target = { host: "127.0.0.1", port, tls: false, ownHeaders: ["x-own"] };
  const failure = await probeHttp(target, new AbortController().signal);
  expect(failure).toEqual(expected);
});
