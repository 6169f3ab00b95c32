import { expect, it } from "vitest";
import { legacyKernelClients } from "#features/cluster/config/encryption.ts";

const session = (entity_name: string, type: string, addr: string, remote_host = "") => ({
  entity_name,
  socket_addr: { type, addr },
  remote_host,
});

it("names only the kernels that use msgr1, on whichever monitor they are", async () => {
  const sessions = {
    "mon.n1": [
      session("client.qemu", "v1", "192.0.2.5:4000", "hypervisor"),
      session("client.laptop", "v2", "192.0.2.6:4000"),
      session("client.tablet", "any", "192.0.2.8:0"),
      session("client.first", "none", "192.0.2.9:0"),
      session("osd.1", "v1", "192.0.2.2:4000"),
    ],
    "mon.n2": [session("client.old", "v1", "192.0.2.7:4000"), session("client.old", "v1", "192.0.2.7:4001")],
  };
  const run = async ([, monitor]: readonly string[]) => sessions[monitor === "mon.n1" ? monitor : "mon.n2"];
  expect(await legacyKernelClients({ run }, ["n1", "n2"], {})).toEqual([
    "client.first at 192.0.2.9",
    "client.old at 192.0.2.7",
  ]);
});
