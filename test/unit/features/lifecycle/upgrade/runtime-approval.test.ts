import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { installedPrograms } from "#features/cluster/restarts/installed-programs.ts";
import type { MemberInstallation } from "#features/cluster/restarts/member-programs.ts";
import {
  approveSeries,
  pendingSeries,
  refusedApproval,
  withdrawApproval,
} from "#features/lifecycle/upgrade/runtime-approval.ts";
import type { MemberWork } from "#node/define-job.ts";
import { partialMember } from "#test/support/partial-member.ts";

const ceph = "ceph version 20.2.4 (0) tentacle (stable)";
const newEtcd = { pending_ceph: ceph, pending_etcd: "3.6.11" };
const newBoth = { ...newEtcd, pending_ceph: "ceph version 21.2.0 (0) umbrella (stable)" };

function member(name: string, changes: object = {}): MemberInstallation {
  const programs = installedPrograms.parse({ ceph, etcd: "3.5.30", product: "", ...changes });
  return { name, handle: name, programs, problem: "" };
}

it("needs a new series of etcd on every member", () => {
  expect(refusedApproval([member("n1", newEtcd), member("n2")])).toMatch(
    /^etcd 3\.6 must .* n2 \(etcd 3\.5\.30\)/,
  );
  expect(refusedApproval([member("n1", newEtcd), member("n2", { etcd: "3.6.11" })])).toBeNull();
});

it("asks for the approval of an etcd that apt has installed under a running voter", () => {
  const replaced = member("n1", { etcd: "3.6.11", running_etcd: "3.5.30" });
  expect(pendingSeries([replaced])).toEqual([{ program: "etcd", series: "3.6" }]);
  expect(refusedApproval([replaced, member("n2")])).toMatch(/^etcd 3\.6 must .* n2 /);
  expect(refusedApproval([member("n1", { etcd: "3.6.11", running_etcd: "3.5.16" })])).toMatch(
    /^n1 cannot .* First install a package that provides etcd 3\.5\.26/,
  );
});

it("approves the pending series until an undo, but never during a rollout", async () => {
  const settings: Record<string, string> = {};
  const open = [{ kind: kinds.turn }];
  const cluster = partialMember({
    journal: { openEntries: () => open, members: () => new Map() },
    document: {
      view: () => ({ settings, nodes: {}, labels: {} }),
      setSetting: (name, value) => Object.assign(settings, { [name]: value }),
    },
  });
  const approve = (): Promise<void> =>
    approveSeries(pendingSeries([member("n1", newBoth)]), { cluster } as MemberWork);
  await expect(approve()).rejects.toThrow("Ceph 21 and etcd 3.6 cannot be confirmed during an update");
  expect(settings).toEqual({});
  open.pop();
  await approve();
  expect(settings).toEqual({ "upgrade.approved-release": "21", "upgrade.approved-etcd": "3.6" });
  withdrawApproval([member("n1", newEtcd)], cluster);
  expect(settings).toEqual({ "upgrade.approved-release": "21", "upgrade.approved-etcd": null });
});
