import { once } from "node:events";
import { mkdtempDisposable } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type ApiResponse, exchange } from "#api/exchange.ts";

/** Ask a server that sends this, so many bytes at a time, and hangs up. */
async function answered(text: string, step = 1, signal?: AbortSignal): Promise<ApiResponse> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "mc-exchange-"));
  const socketPath = join(folder.path, "socket");
  const bytes = Buffer.from(text);
  await using server = createServer(async (socket) => {
    await once(
      socket.on("error", () => undefined),
      "data",
    );
    for (let at = 0; at < bytes.length; at += step) {
      socket.write(bytes.subarray(at, at + step));
      await new Promise(setImmediate);
    }
    socket.end();
  });
  await once(server.listen(socketPath), "listening");
  return await exchange({
    socketPath,
    method: "GET",
    path: "/",
    headers: {},
    payload: "",
    deadlineMs: 9_000,
    signal,
  });
}

test.each(["", "Content-Length: 5\r\n"])("puts an answer together from single bytes: %j", async (length) => {
  expect(await answered(`HTTP/1.1 404 Not Found\r\n${length}\r\ngrün`)).toEqual({
    status: 404,
    content: "grün",
  });
});

test.each([0, 1_000_000])("takes an answer of %i bytes", async (size) => {
  const { content } = await answered(
    `HTTP/1.1 200 OK\r\ncontent-length: ${size}\r\n\r\n${"x".repeat(size)}`,
    50_000,
  );
  expect(content).toHaveLength(size);
});

test.each(["", "HTTP/1.1 200 OK\r\n", "HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\n{}"])(
  "refuses an answer that is cut off: %j",
  (text) => expect(answered(text)).rejects.toMatchObject({ code: "ECONNRESET" }),
);

test("refuses a head without an end", () =>
  expect(answered("x".repeat(20_000), 5_000)).rejects.toThrow(/Parse Error/));

test("does not ask for a caller who has given up", () =>
  expect(answered("", 1, AbortSignal.abort())).rejects.toMatchObject({ code: "CANCELLED" }));
