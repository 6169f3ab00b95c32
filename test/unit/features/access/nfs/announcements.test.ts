import { describe, expect, it } from "vitest";
import { nfsAnnouncements } from "#features/access/nfs/kind.ts";
import { exportKey } from "#test/support/entry-keys.ts";

describe("the announcements of an NFS gateway", () => {
  it("name the virtual IP only if the gateway follows that address", () => {
    const address = "192.0.2.10";
    const config = { cluster: "shares", port: 2049, bind: null, minVersion: 1 };
    const stored = {
      id: 1,
      pseudo: "/a",
      fs: "home",
      path: "/",
      readOnly: false,
      squash: "root",
      clients: [],
    };
    const announced = (placement: object) =>
      nfsAnnouncements(config, {
        services: { nfs: { ...config, targets: [], count: 1, ...placement }, [exportKey("/a")]: stored },
        virtualIp: { address, ports: [], services: [] },
        facts: { virtualIps: [{ address, since: "2026-01-01T00:00:00.000Z" }] },
      });
    expect(announced({ followsVip: true })).toMatchObject([{ type: "_nfs._tcp", address }]);
    expect(announced({})).toMatchObject([{ type: "_nfs._tcp", address: null }]);
  });
});
