import { createHook } from "node:async_hooks";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { expect, it, onTestFinished } from "vitest";
import { clientConnections } from "../../../../../src/features/access/ingress/client-connections.ts";

const hasIpv6 = networkInterfaces().lo?.some(({ address }) => address === "::1");

it.for([
  { listener: "127.0.7.1", own: "127.0.7.1", client: "127.0.7.2" },
  { listener: "::ffff:127.0.7.1", own: "127.0.7.1", client: "127.0.7.2" },
  { listener: "::1", own: "::1", client: "::1" },
])("lists a client of $listener, but no outgoing connection", async ({ listener, own, client }, { skip }) => {
  skip(listener.includes(":") && !hasIpv6);
  await using server = createServer().listen(0, listener);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: own, port, localAddress: client });
  using _ = { [Symbol.dispose]: () => socket.destroy() };
  await Promise.all([once(socket, "connect"), once(server, "connection")]);
  const clientPort = socket.localPort;
  expect(await clientConnections(own)).toContainEqual({ port, client, clientPort });
  expect(await clientConnections(client)).not.toContainEqual({
    port: clientPort,
    client: own,
    clientPort: port,
  });
  expect(await clientConnections("127.0.7.3")).toEqual([]);
});

it("starts no process", async () => {
  const resources: string[] = [];
  const hook = createHook({ init: (_id, type) => void resources.push(type) }).enable();
  onTestFinished(() => void hook.disable());
  await clientConnections("127.0.7.1");
  expect(resources).not.toContain("PROCESSWRAP");
});
