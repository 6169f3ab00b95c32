import { expect, it } from "vitest";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { shareText } from "#features/access/shares/share-text.ts";

const share: ShareRow = {
  ...{ name: "photos", fs: "shares", path: "/photos", writer: "smb", all_users: false, users: ["alice"] },
  ...{ read_only_users: [], clients: [], quota_bytes: null, used_bytes: 0, time_machine: false },
  ...{ smb_clients: [], nfs_clients: [], endpoints: [], gateways_fail_over: true },
};

it("shows the keys and exports that bypass a share's users", () => {
  const text = shareText({
    ...share,
    direct_clients: ["laptop"],
    other_exports: [
      { pseudo_path: "/listed", clients: ["192.0.2.7"], read_only: true },
      { pseudo_path: "/all", clients: [], read_only: false },
    ],
  });
  expect(text.match(/(?<=^Other access: ).*/gm)).toEqual([
    "the client laptop can read and write without a password, with its Ceph key",
    "192.0.2.7 can read without a password, through the NFS export /listed",
    "everybody can read and write without a password, through the NFS export /all",
  ]);
  expect(shareText(share)).not.toMatch(/other access/i);
});

it("asks for a virtual IP only if the cluster has none", () => {
  const noteFor = (needs: ShareRow["failover_needs"]): string =>
    shareText({ ...share, gateways_fail_over: false, failover_needs: needs });
  expect(noteFor(["second-member"])).toMatch(/the cluster needs a second machine\.\n$/);
  expect(noteFor(["second-member", "virtual-ip"])).toContain("a second machine, and a virtual IP");
  expect(noteFor(undefined)).toMatch(/its gateway's host fails\.\n$/);
});
