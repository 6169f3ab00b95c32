import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { assertPortFree } from "#process/free-port.ts";

const servers: ReturnType<typeof createServer>[] = [];

async function listenOn(host: string): Promise<number> {
  const server = createServer();
  servers.push(server);
  server.listen({ host, port: 0 });
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

afterEach(async () => {
  for (const server of servers.splice(0)) {
    server.close();
    await once(server, "close");
  }
});

describe("a port that the daemon will need", () => {
  test.each(["0.0.0.0", "127.0.0.1", "::"])("in use on %s", async (host) => {
    const port = await listenOn(host);
    await expect(assertPortFree(port)).rejects.toMatchObject({ code: "PORT_IN_USE" });
  });

  test("free, twice in a row: the probe leaves nothing behind", async () => {
    const port = await listenOn("127.0.0.1");
    const [server] = servers.splice(0);
    server?.close();
    if (server) await once(server, "close");
    await assertPortFree(port);
    await assertPortFree(port);
  });
});

// A new network namespace has the kernel's default limit for privileged ports.
const inNamespace = ["--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
const canUnshare = spawnSync("unshare", [...inNamespace, "true"]).status === 0;

test.skipIf(!canUnshare)("a service without root is refused a privileged port", () => {
  const module = new URL("../../../src/control/services/free-port-of.ts", import.meta.url);
  const script = `const { assertPortFreeOn } = await import("${module}");
    process.setuid(65534);
    await assertPortFreeOn("n2", 8445);
    await assertPortFreeOn("n2", 445).catch(({ code, message }) => console.log(code, message));`;
  const output = execFileSync("unshare", [
    ...inNamespace,
    process.execPath,
    "--input-type=module",
    "-e",
    script,
  ]);
  expect(String(output)).toMatch(/^ADDRESS_UNAVAILABLE microcephd on n2 .* port 445$/m);
});
