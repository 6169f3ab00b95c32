import { expect, it } from "vitest";
import { omapValuesIn, slowClientsText } from "#features/access/nfs/slow-clients.ts";

it("reads the records that ganesha 15 has written", () => {
  const output = `7726244667666202625
value (40 bytes) :
00000000  3a 3a 66 66 66 66 3a 31  30 2e 37 37 2e 33 33 2e  |::ffff:10.77.33.|
00000010  31 34 2d 28 31 36 3a 32  35 33 31 65 35 61 38 30  |14-(16:2531e5a80|
00000020  31 35 65 39 66 32 31 29                           |15e9f21)|
00000028

`;
  const record = "::ffff:10.77.33.14-(16:2531e5a8015e9f21)";
  expect(omapValuesIn(output + output)).toEqual([record, record]);
});

const linux = "Linux NFSv4.0 laptop/192.0.2.9";
const recordOf = (name: string): string => `::ffff:192.0.2.1-(${name.length}:${name})`;

it.each([
  [linux, "use NFS 4.0: laptop at 192.0.2.1. To"],
  [Buffer.from(linux).toString("hex"), "use NFS 4.0: laptop at 192.0.2.1. To"],
  ["Linux NFSv4.0 a\u001b[2J`b`", "use NFS 4.0: a at 192.0.2.1. To"],
  ["Libnfs pid:7 1798906750", "use NFS 4.0: 192.0.2.1. To"],
  ["0x3c22fb0010020801", "is unknown: 192.0.2.1. To"],
])("names the client %j once", (name, expected) => {
  expect(slowClientsText([recordOf(name), recordOf(name)])).toContain(expected);
});

it("says nothing about clients of later versions", () => {
  expect(slowClientsText([recordOf("Linux NFSv4.2 desktop")])).toBeNull();
});
