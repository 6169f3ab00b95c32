import { expect, it } from "vitest";
import { parseLocation } from "#features/protection/backup/targets/location.ts";
import { readingsOf, sftpAddressOf, sftpUrlOf } from "#features/protection/backup/targets/sftp-address.ts";

it.each([
  ["sftp://me@nas:2222/srv/pool", "sftp://me@nas:2222//srv/pool", "sftp://me@nas:2222/./srv/pool"],
  ["sftp://me@nas/srv/pool", "sftp:me@nas:/srv/pool", "sftp:me@nas:./srv/pool"],
  ["sftp:me@nas:2222/srv/pool", "sftp://me@nas:2222//srv/pool", "sftp:me@nas:./2222/srv/pool"],
  ["sftp:me@nas:2222:/srv/100%", "sftp://me@nas:2222//srv/100%25", "sftp:me@nas:./2222:/srv/100%"],
  ["sftp://me@[2001:db8::1]/a", "sftp://me@[2001:db8::1]:22//a", "sftp://me@[2001:db8::1]:22/./a"],
])("spells both readings of %s, and neither spelling is ambiguous", (url, ...spellings) => {
  expect(Object.values(readingsOf(url) ?? {}).map(sftpUrlOf)).toEqual(spellings);
  expect(spellings.map(readingsOf)).toEqual([null, null]);
});

it.each([
  "sftp:me@nas:backups",
  "sftp:me@nas:2027 Backups",
  "sftp:me@nas:/2222/a",
  "s3:https://nas/2222",
  "/mnt/a",
])("has one reading of %s", (url) => expect(readingsOf(url)).toBeNull());

it.each([22, 2222])("writes any directory as an address with the port %i", (port) => {
  for (const path of ["/srv/Zoë's Fotos", "./a+b & 100% #1?", "/home/me@work"]) {
    const address = { user: "me", host: "nas.example", port, path };
    expect(sftpAddressOf(parseLocation(sftpUrlOf(address)).url)).toEqual(address);
  }
});
