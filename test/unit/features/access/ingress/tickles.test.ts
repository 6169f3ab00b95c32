import { expect, it, vi } from "vitest";
import { clientConnections } from "#features/access/ingress/tickles.ts";

it("lists the connections of clients in both address families, but not the host's outgoing ones", async () => {
  const listening = ["0      50     0.0.0.0:445 0.0.0.0:*", "0      4096   *:2049 *:*"];
  const established = [
    "0      0      [::ffff:192.0.2.100]:2049 [::ffff:192.0.2.7]:871",
    "0      312    192.0.2.100:445   192.0.2.8:50112  timer:(on,200ms,0)",
    "0      0      192.0.2.100:41234 192.0.2.2:3300",
    "0      0      [2001:db8::100]:445 [fe80::9]%lan0:40000 timer:(keepalive,4min,0)",
  ];
  const lines = [
    ...listening.map((line) => `LISTEN ${line}`),
    ...established.map((line) => `ESTAB  ${line}`),
  ];
  const run = vi.fn(async () => ({ exitCode: 0, stdout: `${lines.join("\n")}\n`, stderr: "" }));
  expect(await clientConnections({ run }, "192.0.2.100", new AbortController().signal)).toEqual([
    { port: 2049, client: "192.0.2.7", clientPort: 871 },
    { port: 445, client: "192.0.2.8", clientPort: 50112 },
    { port: 445, client: "fe80::9", clientPort: 40000 },
  ]);
  expect(run).toHaveBeenCalledOnce();
});
