import { once } from "node:events";
import { createServer } from "node:http";
import { expect, it } from "vitest";
import { GatewayProbe } from "#features/access/s3/probe.ts";

it("looks up a new bucket after each answer, and the same bucket for as long as its lookup fails", async () => {
  const statuses = [404, 500, 500, 404];
  const buckets: string[] = [];
  await using server = createServer(({ url = "" }, response) => {
    if (url !== "/") buckets.push(url);
    response.writeHead(url === "/" ? 200 : (statuses.shift() ?? 0), { "x-amz-request-id": "1" }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  const config = { port: typeof address === "object" ? (address?.port ?? 0) : 0 };
  const probe = new GatewayProbe();
  const run = () => probe.run(config, new AbortController().signal);
  const failure = { problem: expect.stringContaining("cannot read"), external: true, lacksStorage: true };
  expect([await run(), await run(), await run(), await run()]).toEqual([null, failure, failure, null]);
  expect(buckets).toEqual([0, 1, 1, 1].map((number) => `/microceph-probe-${number}`));
});
