import { expect, it } from "vitest";
import { refusalsIn } from "#features/access/smb/refusals.ts";
import { latestRefusals } from "#features/monitoring/doctor/examine-node.ts";

const now = new Date(2027, 0, 5, 12).getTime();
const signIn = (kind: string, remote: string, user = "anna"): string =>
  `[2027/01/05 11:00:00.123456,  2] auth/auth_log.c:860(log_authentication_event_human_readable)
  Auth: [SMB2,(null)] user [WORKGROUP]\\[${user}] at [Tue, 05 Jan 2027 11:00:00.123456 UTC] with [${kind}] status [NT_STATUS_WRONG_PASSWORD] workstation [SCANNER] remote host [${remote}] mapped to [WORKGROUP]\\[${user}]. local host [ipv4:10.0.0.1:445] \n`;
const smb1 = (address: string, time = "2027/01/05 11:00:00"): string =>
  `[${time}]\n  Auth: [SMB] with [SMB1] status [NT_STATUS_NOT_SUPPORTED] remote host [${address}]\n`;
const named = (...lines: string[]): string[] =>
  latestRefusals(refusalsIn(lines.join("")), now).map(({ address, protocol }) => `${address} ${protocol}`);

it("names the clients that used an old protocol, but not those with a wrong password", () => {
  expect(
    named(
      signIn("NTLMv2", "ipv4:10.0.0.5:5000"),
      signIn("NTLMv1", "ipv4:10.0.0.6:5000"),
      signIn("LANMan", "ipv6:fd00::7:5000"),
      smb1("fd00::8"),
    ),
  ).toEqual(["fd00::8 SMB1", "fd00::7 LANMan", "10.0.0.6 NTLMv1"]);
});

it("names each device once, at most five of them, and none after 24 hours", () => {
  const flood = Array.from({ length: 200 }, (_, at) => smb1(`10.0.0.${at >> 1}`));
  expect(named(...flood)).toEqual([99, 98, 97, 96, 95].map((host) => `10.0.0.${host} SMB1`));
  expect(named(smb1("10.0.0.5", "2027/01/04 11:59:00"))).toEqual([]);
});

it("repeats no text that a client has put into its user name", () => {
  const forged = (kind: string, remote: string): string =>
    signIn("NTLMv2", "ipv4:10.0.0.5:5000", `] with [${kind}] status [] remote host [${remote}`);
  expect(named(forged("SMB1", "example.com"), forged("constructor", "10.0.0.9"))).toEqual([]);
});
