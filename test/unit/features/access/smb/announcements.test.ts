import { describe, expect, it } from "vitest";
import type { AnnouncementContext } from "#control/services/announcement.ts";
import { fitsTextRecord } from "#discovery/core/shared-name.ts";
import { smbAnnouncements } from "#features/access/smb/announcements.ts";
import { peer } from "../../../mesh/membership/fixtures.ts";
import { sampleShare, servicesWith } from "../shares/samples.ts";

const config = { port: 445, serverName: "CEPH-0123456789" };
const address = "192.0.2.10";
const announced = (context: Partial<AnnouncementContext>) =>
  smbAnnouncements(config, { services: servicesWith(sampleShare()), virtualIp: null, facts: {}, ...context });

describe("the announcements of the SMB gateway", () => {
  it("are empty while no share is offered by SMB", () => {
    expect(announced({ services: servicesWith(sampleShare({ smb: false, nfs: true })) })).toEqual([]);
  });

  it("name the virtual IP only if the gateway follows that address and its member holds it", () => {
    const virtualIp = { address, ports: [], services: [] };
    const facts = { virtualIps: [{ address, since: "2026-01-01T00:00:00.000Z" }] };
    const pinned = { ...servicesWith(sampleShare()), smb: { ...config, targets: [peer("A")], count: 1 } };
    expect(announced({ virtualIp, facts })).toMatchObject([{ type: "_smb._tcp", address }]);
    expect(announced({ virtualIp })).toMatchObject([{ address: null }]);
    expect(announced({ virtualIp, facts, services: pinned })).toMatchObject([{ address: null }]);
  });

  it("list as many backup targets as a text record holds", () => {
    const shares = Array.from({ length: 99 }, (_, at) =>
      sampleShare({ name: `mac ${at}`, timeMachine: true }),
    );
    const [, targets] = announced({ services: servicesWith(sampleShare(), ...shares) });
    expect(targets?.txt?.slice(0, 2)).toEqual(["sys=waMa=0,adVF=0x100", "dk0=adVN=mac 0,adVF=0x82"]);
    expect(targets?.txt?.length).toBeGreaterThan(30);
    expect(targets && fitsTextRecord(targets)).toBe(true);
  });
});
