import { expect, it } from "vitest";
import { type ClientFacts, keyUsers, type MonitorSession } from "#ceph/plan/key-users.ts";

const onMember: MonitorSession = { entity: "client.admin", globalId: 7, address: "10.0.0.1", host: "n1" };
const n1 = { name: "n1", addresses: ["10.0.0.1"], kernel: [] };
const mapped = { ...n1, kernel: [{ entity: "client.admin", what: "/dev/rbd0 (images/a)" }] };

it.each<[string, Partial<ClientFacts>, string[]]>([
  ["ignores microcephd's own session", { sessions: [onMember] }, []],
  [
    "lists a program on a member that uses storage",
    { sessions: [onMember], storageClients: [7] },
    ["a client on n1"],
  ],
  [
    "lists any session of another key on a member",
    { sessions: [{ ...onMember, entity: "client.a" }] },
    ["a client on n1"],
  ],
  [
    "lists an idle client.admin outside the cluster",
    { sessions: [{ ...onMember, address: "10.0.0.9", host: "pc" }] },
    ["pc (10.0.0.9)"],
  ],
  ["lists a mapped image that has no session", { members: [mapped] }, ["/dev/rbd0 (images/a) on n1"]],
  [
    "lists a mapped image once",
    { members: [mapped], sessions: [{ ...onMember, host: "" }], storageClients: [7] },
    ["/dev/rbd0 (images/a) on n1"],
  ],
])("%s", (_, facts, clients) => {
  const users = keyUsers({ sessions: [], storageClients: [], members: [n1], ...facts });
  expect(users.map(({ client }) => client)).toEqual(clients);
});
