import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, it } from "vitest";
import { listens, sendsBanner } from "#ceph/daemons/listens.ts";

it.each([
  ["a daemon that runs", "ceph v2\n", true],
  ["a frozen daemon", "", false],
])("tells %s by its banner", async (_what, banner, lives) => {
  const server = createServer((socket) => socket.on("error", () => undefined).write(banner));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const place = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  expect([await listens(place), await sendsBanner(place)]).toEqual([true, lives]);
  server.close();
  expect([await listens(place), await sendsBanner(place)]).toEqual([false, false]);
});
