import { expect, it } from "vitest";
import { findObstacle } from "#features/access/ingress/obstacles.ts";

/** A standby for a gateway that needs no package and no port, with its state on the file system of `run`. */
function standby(run: string) {
  const gateway = {
    ...{ type: "smb", title: "SMB gateway", packages: [], followsVirtualIp: () => true },
    spec: { safeParse: (data: unknown) => ({ success: true, data }) },
  };
  const cephNode = {
    kinds: { services: [gateway], virtualIp: () => ({ address: "192.0.2.10" }) },
    daemons: { of: () => ({ isHere: false }) },
    deps: { paths: { run } },
  };
  const services = { smb: { targets: [], count: 1 } };
  return { deps: { cephNode }, document: { view: () => ({ services }) } } as never;
}

it("a host without free space is unfit for the virtual IP", async () => {
  expect(await findObstacle(standby(import.meta.dirname))).toBeUndefined();
  // The proc file system reports no free blocks.
  expect(await findObstacle(standby("/proc"))).toBe("its system disk has no space for the SMB gateway");
});
