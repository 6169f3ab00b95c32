import { once } from "node:events";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { expect, it } from "vitest";
import { testMessage } from "#features/monitoring/alerts/message.ts";
import { send } from "#features/monitoring/alerts/send.ts";

it.each([
  ["the end of the mail", ".", "unconfirmed"],
  ["the request to send it", "DATA", "failed"],
])("reports a server that does not answer %s", async (_, lastLine, outcome) => {
  const timeout = new AbortController();
  await using server = createServer((socket) => {
    let isInMail = false;
    socket.write("220 ready\r\n");
    createInterface({ input: socket })
      .on("error", () => undefined)
      .on("line", (line) => {
        if (line === lastLine) timeout.abort();
        else if (!isInMail) socket.write(line === "DATA" ? "354 continue\r\n" : "250 ok\r\n");
        isInMail ||= line === "DATA";
      });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  const url = `smtp://127.0.0.1:${typeof address === "object" ? address?.port : address}`;
  const message = testMessage({ cluster: "home", node: "n1" }, 0);
  expect(await send({ kind: "mail", url, to: "me@example.org" }, message, timeout.signal)).toMatchObject({
    outcome,
  });
});

it("begins with TLS on port 465, also if the URL says smtp", async () => {
  const { promise: firstByte, resolve } = Promise.withResolvers<number | undefined>();
  await using server = createServer((socket) =>
    socket.once("data", (data: Buffer) => {
      resolve(data[0]);
      socket.destroy();
    }),
  );
  await once(server.listen(465, "127.4.6.5"), "listening");
  const destination = { kind: "mail", url: "smtp://127.4.6.5:465", to: "me@example.org" } as const;
  await send(destination, testMessage({ cluster: "home", node: "n1" }, 0), AbortSignal.timeout(5000));
  const tlsHandshake = 22;
  expect(await firstByte).toBe(tlsHandshake);
});
