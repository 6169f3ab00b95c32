import { describe, expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { followsAfter } from "#features/access/nfs/following.ts";
import { nfsPlacement } from "#features/access/nfs/placement.ts";
import type { NfsSpec } from "#features/access/nfs/spec.ts";
import { handle } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";

const settings = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
const spec: NfsSpec = { ...settings, targets: [], count: 1, followsVip: true };
const virtualIp = { address: "192.0.2.10", ports: [80], services: ["rgw"] };

describe("a gateway that follows the virtual IP", () => {
  it("keeps doing so until a request places it", () => {
    expect(followsAfter({ targets: [], bind_port: 2050 }, spec, virtualIp)).toBe(true);
    expect(followsAfter({ targets: [], count: 2 }, spec, virtualIp)).toBe(false);
    expect(followsAfter({ targets: ["n1"] }, spec, virtualIp)).toBe(false);
  });

  it("cannot be placed as well, or be behind the ingress", () => {
    const request = { targets: [], follow_vip: true };
    expect(() => followsAfter({ ...request, count: 2 }, null, virtualIp)).toThrow(
      "cannot be combined with --target",
    );
    expect(() => followsAfter(request, null, { ...virtualIp, services: ["nfs"] })).toThrow("forwards NFS");
  });

  it("gets its predecessor's rank, and only after the predecessor's removal is done", async () => {
    const deployment = daemonEntry(2, { type: "nfs", handle: "n1", ...settings, rank: 1 });
    const removal = (state: Entry["state"]): Entry =>
      daemonEntry(
        3,
        { type: "nfs", handle: "n1", nfs: { cluster: "share", rank: 1 } },
        { kind: kinds.daemonOut, state },
      );
    const fieldsAfter = async (...entries: Entry[]) => {
      const round = { spec, virtualIp, entries, members: [], deployed: [] };
      const rules = await nfsPlacement({
        ...round,
        isHost: () => true,
        refusals: () => 0,
        later: () => undefined,
      });
      return rules.deploymentFields?.(handle("n2"));
    };
    expect(await fieldsAfter()).toEqual({ rank: 0 });
    expect(await fieldsAfter(deployment)).toBeNull();
    expect(await fieldsAfter(deployment, removal("open"))).toBeNull();
    expect(await fieldsAfter(deployment, removal("done"))).toEqual({ rank: 1 });
  });
});
