import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, it } from "vitest";
import { testMessage } from "#features/monitoring/alerts/message.ts";
import { sendMail } from "#features/monitoring/alerts/send-mail.ts";

it("shows no part of a password that crosses the end of the quoted answer", async () => {
  await using server = createServer((client) => client.end(`554 ${"-".repeat(140)}s3cret-password\r\n`));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `smtp://me:s3cret-password@127.0.0.1:${(server.address() as AddressInfo).port}`;
  const message = testMessage({ cluster: "home", node: "n1" }, 0);
  const delivery = await sendMail(
    { kind: "mail", url, to: "you@example.org" },
    message,
    AbortSignal.timeout(20_000),
  );
  expect(delivery).toEqual({ outcome: "failed", error: expect.stringContaining("---***") });
});
