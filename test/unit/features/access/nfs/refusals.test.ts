import { describe, expect, it } from "vitest";
import { refusalsIn } from "#features/access/nfs/ganesha-log.ts";

/** A line as ganesha 15.13 writes it. */
const line = (client: string, minor: number): string =>
  `05/01/2027 04:32:03 : epoch 6b3c723d : n1 : nfs-ganesha-5468[${client}] [svc_3] nfs4_Compound :NFS4 :INFO :Unsupported minor version ${minor}\n`;

describe("the refusals in ganesha's log", () => {
  it("name the client, its version, the next version and the local time", () => {
    const at = new Date(2027, 0, 5, 4, 32, 3).getTime();
    expect(refusalsIn(line("::ffff:192.0.2.9", 0) + line("2001:db8::9", 1))).toEqual([
      { address: "192.0.2.9", protocol: "NFS 4.0", alternative: expect.stringContaining("nfsvers=4.1"), at },
      {
        address: "2001:db8::9",
        protocol: "NFS 4.1",
        alternative: expect.stringContaining("nfsvers=4.2"),
        at,
      },
    ]);
  });

  it("omit a line without an address", () => {
    expect(refusalsIn(line("none", 0))).toEqual([]);
  });
});
