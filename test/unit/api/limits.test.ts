import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import { describe, expect, it } from "vitest";
import { bodyLimitBytes, connectionLimits } from "#api/limits.ts";
import { raw, runServer } from "./running-server.ts";

const curl = { "user-agent": "curl/8" };
const tooMany = { code: "TOO_MANY_CONNECTIONS", message: expect.stringContaining("too many connections") };

function follow(socketPath: string): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    get({ socketPath, path: "/1.0/events", agent: false }, resolve).on("error", reject);
  });
}

describe("too large a body", () => {
  it("is answered with 413", async () => {
    await using running = await runServer();
    const announced = { "content-length": String(bodyLimitBytes + 1) };
    const reply = await raw(running.socketPath, "POST", "/1.0/disks", "", announced);
    expect(reply).toMatchObject({
      status: 413,
      body: { error_code: 413, metadata: { code: "BODY_TOO_LARGE" } },
    });
  });

  it("is no daemon that went away, for our client", async () => {
    await using running = await runServer();
    const added = running.client.addDisks({ path: ["x".repeat(8 * bodyLimitBytes)] });
    await expect(added).rejects.toMatchObject({ code: "BODY_TOO_LARGE" });
  });
});

it("does not repeat a large invalid body in its reply", async () => {
  await using running = await runServer();
  const keys = Object.fromEntries(Array.from({ length: 50_000 }, (_, index) => [`key${index}`, 1]));
  const reply = await raw(running.socketPath, "POST", "/1.0/users", JSON.stringify(keys));
  expect(reply.status).toBe(400);
  expect(JSON.stringify(reply.body).length).toBeLessThan(4_000);
});

describe("too many callers", () => {
  it("are told so, while the CLI is answered; a place that is left is free again", async () => {
    await using running = await runServer();
    const { socketPath, client } = running;
    const streams: IncomingMessage[] = [];
    while (streams.length < connectionLimits.shared) streams.push(await follow(socketPath));
    expect(streams.filter(({ statusCode }) => statusCode !== 200)).toEqual([]);
    const byCurl = async (): Promise<number> =>
      (await raw(socketPath, "GET", "/1.0", undefined, curl)).status;

    await expect(client.events().next()).rejects.toMatchObject(tooMany);
    expect(await byCurl()).toBe(429);
    await client.metrics();
    await client.events({ follow: false }).next();
    expect((await running.server.inject({ method: "GET", path: "/1.0", body: null })).status).toBe(200);

    streams[0]?.destroy();
    await expect.poll(byCurl, { timeout: 10_000 }).toBe(200);
  }, 60_000);

  it("include the CLI once its own places are taken", async () => {
    await using running = await runServer({ connections: { shared: 1, reserved: 0, idle: 4 } });
    await follow(running.socketPath);
    await expect(running.client.metrics()).rejects.toMatchObject(tooMany);
  });

  it("that ask nothing keep nobody out, and end no stream", async () => {
    await using running = await runServer({ connections: { shared: 2, reserved: 0, idle: 1 } });
    const stream = await follow(running.socketPath);
    const silent: Socket = connect(running.socketPath);
    await once(silent, "connect");
    await Promise.all([once(silent, "close"), running.client.metrics()]);
    expect(stream.destroyed).toBe(false);
  });
});
