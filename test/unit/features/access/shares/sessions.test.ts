import { expect, it } from "vitest";
import { nfsSessions, smbSessions } from "#features/access/shares/sessions.ts";

const of = (pid: number) => ({ server_id: { pid: String(pid) } });
const file = (filename: string, pid: number, writes = false) => ({
  service_path: "/volumes/a",
  filename,
  opens: { 1: { ...of(pid), access_mask: { WRITE_DATA: writes, APPEND_DATA: false } } },
});
const accounts = [
  { name: "alice", uid: 10_001 },
  { name: "bob", uid: 10_002 },
];
const shares = [{ name: "family", path: "/volumes/a" }];

it("gives each SMB connection its own users, shares and files", () => {
  const status = {
    sessions: {
      1: { ...of(7), uid: 10_001, hostname: "ipv4:192.0.2.5:50000" },
      2: { ...of(8), uid: 10_002, hostname: "ipv6:fd00::5:50001" },
      3: { ...of(9), uid: -1, hostname: "ipv4:192.0.2.9:50002" },
    },
    tcons: { 1: { ...of(7), service: "family" }, 2: { ...of(8), service: "IPC$" } },
    open_files: { a: file(".", 7), b: file("a.txt", 7), c: file("z.txt", 7, true) },
  };
  const listed = [
    { share: "family", path: "z.txt", writing: true },
    { share: "family", path: "a.txt", writing: false },
  ];
  expect(smbSessions(status, accounts, shares)).toMatchObject([
    { address: "192.0.2.5", users: ["alice"], shares: ["family"], open_files: { count: 2, listed } },
    { address: "fd00::5", users: ["bob"], shares: [], open_files: { count: 0 } },
  ]);
});

it("counts the open files that it does not list", () => {
  const files = Array.from({ length: 1_500 }, (_, index) => [index, file(`${index}`, 7)]);
  const sessions = { 1: { ...of(7), uid: 10_001, hostname: "ipv4:192.0.2.5:50000" } };
  const [session] = smbSessions({ sessions, open_files: Object.fromEntries(files) }, accounts, shares);
  expect([session?.open_files?.count, session?.open_files?.listed.length]).toEqual([1_500, 1_000]);
});

it("lists each NFS client once, and never the proxy in place of its clients", () => {
  const sockets = [
    { own: "192.0.2.100:2049", peer: "192.0.2.5:700" },
    { own: "192.0.2.100:2049", peer: "192.0.2.5:701" },
    { own: "[::ffff:192.0.2.1]:12049", peer: "[::ffff:192.0.2.100]:40000" },
    { own: "[::ffff:192.0.2.1]:12049", peer: "[::ffff:192.0.2.6]:700" },
    { own: "192.0.2.1:445", peer: "192.0.2.7:50000" },
  ];
  const sessions = nfsSessions(sockets, 12_049, { address: "192.0.2.100", port: 2049 });
  expect(sessions.map(({ address }) => address)).toEqual(["192.0.2.5", "192.0.2.6"]);
});
