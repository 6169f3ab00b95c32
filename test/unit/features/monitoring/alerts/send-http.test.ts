import { once } from "node:events";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, expect, it } from "vitest";
import { testMessage } from "#features/monitoring/alerts/message.ts";
import { send } from "#features/monitoring/alerts/send.ts";

const message = testMessage({ cluster: "küche", node: "n1" }, 0);
const { signal } = new AbortController();

let server: Server;
let host = "";
let respond: (response: ServerResponse) => void;
let requests: Record<"method" | "url" | "authorization" | "body", string | undefined>[];

beforeEach(async () => {
  requests = [];
  respond = (response) => response.end();
  server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    requests.push({ method, url, authorization: headers.authorization, body: await text(request) });
    respond(response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterEach(() => {
  server.closeAllConnections();
  server.close();
});

it("posts JSON to a webhook, with the URL's credentials", async () => {
  const url = `http://me:p%40ss@${host}/hook?key=1`;
  expect(await send({ kind: "webhook", url }, message, signal)).toEqual({ outcome: "delivered" });
  expect(requests).toMatchObject([
    { method: "POST", url: "/hook?key=1", authorization: `Basic ${btoa("me:p@ss")}` },
  ]);
  expect(JSON.parse(requests[0]?.body ?? "")).toEqual({
    ...message,
    text: `[küche] Test alert\n${message.body}`,
  });
});

it("keeps a chat server from turning a name into a link or a mention", async () => {
  const body = "pool <!channel> & <https://example.org|more>";
  await send({ kind: "webhook", url: `http://${host}/` }, { ...message, body }, signal);
  expect(JSON.parse(requests[0]?.body ?? "")).toMatchObject({
    body,
    text: `${message.title}\npool &lt;!channel&gt; &amp; &lt;https://example.org|more&gt;`,
  });
});

it("posts Gotify's fields, and requests a heartbeat URL without a body", async () => {
  await send(
    { kind: "gotify", url: `http://${host}/message?token=T` },
    { ...message, severity: "error" },
    signal,
  );
  await send({ kind: "heartbeat", url: `http://${host}/ping` }, message, signal);
  expect(requests).toMatchObject([
    {
      url: "/message?token=T",
      body: JSON.stringify({ title: message.title, message: message.body, priority: 8 }),
    },
    { method: "GET", url: "/ping", body: "" },
  ]);
});

it.each([302, 401, 500])("reports status %i without the URL or the server's text", async (status) => {
  respond = (response) =>
    response.writeHead(status, "s3cret", { location: `http://${host}/next` }).end("s3cret");
  const delivery = await send({ kind: "webhook", url: `http://${host}/s3cret` }, message, signal);
  expect(delivery).toMatchObject({ outcome: "failed", error: expect.stringContaining(`status ${status}`) });
  expect(JSON.stringify(delivery)).not.toContain("s3cret");
  expect(requests).toHaveLength(1);
});

it("distinguishes a server that does not answer from one that never got the message", async () => {
  const timeout = new AbortController();
  respond = () => timeout.abort();
  expect(await send({ kind: "webhook", url: `http://${host}/` }, message, timeout.signal)).toMatchObject({
    outcome: "unconfirmed",
  });
  expect(await send({ kind: "webhook", url: `https://${host}/` }, message, signal)).toMatchObject({
    outcome: "failed",
  });
});

it("gives Discord a text within its limit, which can mention nobody", async () => {
  const body = `@everyone ${"x".repeat(3000)}`;
  await send({ kind: "webhook", url: `http://${host}/api/webhooks/123/a-B_c` }, { ...message, body }, signal);
  expect(JSON.parse(requests[0]?.body ?? "")).toMatchObject({
    content: `${message.title}\n${body}`.slice(0, 2000),
    allowed_mentions: { parse: [] },
  });
});
