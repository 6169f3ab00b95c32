import { expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { connectedClients, describeUse } from "#features/cluster/config/connected-clients.ts";
import { partialMember } from "#test/support/partial-member.ts";

const unknown = "The clients of osd.0 could not be listed, because it did not answer in time.";

it.each([
  { when: "its member reports the timeout", answers: true, up: true, use: unknown },
  { when: "its member does not answer either", answers: false, up: true, use: unknown },
  { when: "it is marked down", answers: true, up: false, use: null },
  { when: "its member is revoked", answers: true, up: true, revoked: "n1", use: null },
])("judges the clients of a silent OSD if $when", async ({ answers, up, revoked, use }) => {
  const timeout = new MicrocephError("DEADLINE_EXCEEDED", "timed out");
  const metadata = {
    sessions: [],
    storage_clients: [],
    silent_daemons: ["osd.0"],
    kernel: [],
    addresses: [],
  };
  const cluster = partialMember({
    self: "n1",
    journal: { members: () => new Map([["n1", { name: "n1", handle: "n1" }]]) },
    document: { view: () => ({ labels: {}, nodes: { n1: { osds: [{ osd: 0, uuid: "a" }] } } }) },
    addressesOf: () => [],
    cephView: { osds: new Map([[0, { up }]]) },
    deps: {
      inject: async () => (answers ? { body: { type: "sync", metadata } } : Promise.reject(timeout)),
      cephNode: {
        commands: {
          quorumStatus: async () => ({ quorum: ["n1"] }),
          run: async (args: readonly string[]) => (args.includes("osd.0") ? Promise.reject(timeout) : []),
        },
      },
    },
  });
  const clients = await connectedClients(cluster, new AbortController().signal, revoked);
  expect(describeUse(clients, "client.admin")).toBe(use);
});
