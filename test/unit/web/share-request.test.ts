import { expect, it } from "vitest";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { listsOf, nobody } from "#web/model/share-access.ts";
import { changeRequest, type ShareForm, shareFormProblem } from "#web/model/share-request.ts";

const endpoint = {
  protocol: "smb",
  read_only: false,
  address: "192.0.2.1",
  host_name: null,
  port: 445,
  problem: null,
} as const;
const share: ShareRow = {
  name: "photos",
  fs: "shares",
  path: "/photos",
  writer: "smb",
  all_users: false,
  users: ["alice", "bob"],
  read_only_users: ["carol"],
  clients: [],
  smb_clients: [],
  nfs_clients: [],
  quota_bytes: 12_345_678,
  used_bytes: 0,
  time_machine: false,
  endpoints: [endpoint],
  gateways_fail_over: true,
};
const unchanged: ShareForm = {
  smb: true,
  nfs: false,
  access: listsOf(share),
  users: [],
  smbClients: [],
  nfsClients: [],
  quota: undefined,
  timeMachine: false,
};
const noChange = { name: "photos", add_users: [], add_read_only_users: [], remove_users: [] };

it.each<[string, Partial<ShareForm>, object]>([
  ["nothing", {}, {}],
  [
    "the users",
    { access: { ...nobody, users: ["carol"], readOnlyUsers: ["alice"] } },
    { add_users: ["carol"], add_read_only_users: ["alice"], remove_users: ["bob"] },
  ],
  ["the quota", { quota: null }, { quota_bytes: null }],
  ["NFS for all clients", { nfs: true, nfsClients: ["*"] }, { nfs: true, nfs_clients: ["*"] }],
  ["NFS for one server", { nfs: true, nfsClients: ["192.0.2.7"] }, { nfs: true, nfs_clients: ["192.0.2.7"] }],
  ["the list for SMB", { smbClients: ["192.0.2.0/24"] }, { smb_clients: ["192.0.2.0/24"] }],
])("sends only what has changed: %s", (_, change, request) => {
  expect(changeRequest(share, { ...unchanged, ...change })).toEqual({ ...noChange, ...request });
});

it.each<Partial<ShareForm>>([{ access: nobody }, { nfs: true }])(
  "refuses an empty list, for which the API would use a default: %j",
  (change) => {
    expect(shareFormProblem(unchanged, true)).toBeNull();
    expect(shareFormProblem({ ...unchanged, ...change }, true)).not.toBeNull();
  },
);

it("does not preselect all users for a share without SMB, and sends that choice", () => {
  const nfsOnly: ShareRow = { ...share, all_users: true, endpoints: [{ ...endpoint, protocol: "nfs" }] };
  expect(listsOf(nfsOnly).allUsers).toBe(false);
  const form = { ...unchanged, access: { ...unchanged.access, allUsers: true } };
  expect(changeRequest(nfsOnly, form)).toMatchObject({ smb: true, all_users: true });
});
