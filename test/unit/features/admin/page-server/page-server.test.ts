import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import type { CertificatePair } from "#control/services/given-certificate.ts";
import { addAccount } from "#features/admin/accounts/account-admin.ts";
import { type PageServer, type PageServerDeps, servePage } from "#features/admin/page-server/page-server.ts";
import { issueServerCertificate } from "#features/cluster/certificates/issue.ts";
import { certificateOf, keepCertificate } from "#features/cluster/certificates/own-certificate.ts";
import { MemoryStore } from "#test/support/memory-store.ts";
import { TestCluster } from "../accounts/test-members.ts";

const store = new MemoryStore();
const member = await new TestCluster().add("n1");
const others = new Map(
  await Promise.all(
    ["nas.local", "127.0.0.2"].map(
      async (host) => [host, await issueServerCertificate([host], null, Date.now())] as const,
    ),
  ),
);
const deps = {
  api: { mesh: vi.fn(), fingerprint: vi.fn(), join: vi.fn(), joinByToken: vi.fn(), jobs: vi.fn() },
  checkSetupSecret: vi.fn(async () => {}),
  exchangeAccounts: vi.fn(async (): Promise<string[]> => []),
  addAdministrator: vi.fn(async () => {}),
  links: { accepts: (session: string) => session === "good", logOut: vi.fn() },
  accounts: member.signIn,
  redeem: async () => ({ session: "good" }),
  hasAccounts: async () => true,
  memberPages: () => [],
  certificateFor: (host: string) => others.get(host) ?? pair,
  authority: () => null,
  nodeName: (id) => id,
  call: vi.fn(async () => ({})),
  changeSharePassword: vi.fn(async () => ({ applied: true })),
} satisfies PageServerDeps;
let folder = "";
let pair: CertificatePair;
let server: PageServer;

/** As a client that trusts the node's own certificate, and no other. */
function ask(path: string, body?: object, session = "good", more = {}): Promise<IncomingMessage> {
  const headers = { authorization: `Bearer ${session}`, "content-type": "application/json", ...more };
  const options = { method: body ? "POST" : "GET", ca: pair.certificate, headers, agent: false };
  return new Promise((resolve, reject) => {
    request(`https://127.0.0.1:${server.port}${path}`, options, (answer) => resolve(answer.resume()))
      .on("error", reject)
      .end(body && JSON.stringify(body));
  });
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "page-server-"));
  for (const name of ["page.html", "page.js", "page.css", "other.js"])
    await writeFile(join(folder, name), `${name} PAGE_VERSION`);
  pair = await certificateOf(store, () => ["127.0.0.1", "::1"], Date.now());
  server = await servePage({ port: 0, folder }, deps);
});
afterAll(async () => {
  await server.close();
  await rm(folder, { recursive: true });
});

it("keeps its certificate", async () => {
  expect(await certificateOf(store, () => [], Date.now())).toEqual(pair);
});

it("does not overwrite a certificate that is stored while it issues one", async () => {
  const values = new Map<string, unknown>();
  const empty = {
    get: (key: string) => values.get(key),
    put: (key: string, value: unknown) => void values.set(key, value),
  };
  const issuing = certificateOf(empty, () => [], Date.now());
  keepCertificate(empty, pair);
  expect(await issuing).toEqual(pair);
  expect([...values.values()]).toEqual([pair]);
});

it("serves its three files, which may load nothing from elsewhere", async () => {
  expect((await ask("/")).headers["content-security-policy"]).toContain(
    "default-src 'none'; script-src 'self';",
  );
  for (const path of ["/other.js", "/1.0/status"]) expect((await ask(path)).statusCode, path).toBe(404);
});

it("compresses its files, and lets a browser reuse its copies", async () => {
  const { headers } = await ask("/page.js", undefined, "", { "accept-encoding": "gzip, br" });
  expect(headers).toMatchObject({ "content-encoding": "gzip", "cache-control": "no-cache" });
  expect((await ask("/page.js")).headers["content-encoding"]).toBeUndefined();
  const cached = { "if-none-match": headers.etag };
  expect((await ask("/page.js", undefined, "", cached)).statusCode).toBe(304);
  expect((await ask("/page.css", undefined, "", cached)).statusCode).toBe(200);
});

it("names the version of its files in every answer, and has another version once the script has changed", async () => {
  const version = (await ask("/call", { name: "status", input: {} }, "expired")).headers["page-version"];
  const before = (await ask("/")).headers;
  expect(before["page-version"]).toBe(version);
  await server.close();
  await writeFile(join(folder, "page.js"), "a newer script");
  server = await servePage({ port: 0, folder }, deps);
  // The HTML contains the version, so a browser must not reuse its copy.
  const after = await ask("/", undefined, "", { "if-none-match": before.etag });
  expect(after.statusCode).toBe(200);
  expect(after.headers["page-version"]).not.toBe(version);
});

it("passes a call on to the member that it names", async () => {
  expect(
    (await ask("/call", { name: "addDisks", input: { path: ["/dev/sdb"] }, target: "n2" })).statusCode,
  ).toBe(200);
  expect(deps.call).toHaveBeenLastCalledWith(
    { name: "addDisks", input: { path: ["/dev/sdb"] }, target: "n2" },
    "(sign-in link)",
  );
});

it("passes on only ten passphrases at once, whichever route or member they are for", async () => {
  const input = { name: "usb", passphrase: "a guessed passphrase" };
  const status = async (body: object) => (await ask("/call", body)).statusCode;
  for (let guess = 0; guess < 10; guess++)
    expect(await status({ name: "testBackupPassphrase", input })).toBe(200);
  expect(await status({ name: "testBackupPassphrase", input, target: "n2" })).toBe(429);
  expect(await status({ name: "addBackupTarget", input: { ...input, url: "/mnt/usb" } })).toBe(429);
  expect(await status({ name: "runBackup", input: { name: "usb" } })).toBe(200);
});

it.each([
  [401, { name: "status", input: {} }, "other"],
  [409, { name: "addDisks", input: { path: ["/dev/sdb"], wipe: true } }, "good"],
  [403, { name: "removePool", input: { pool: "a" } }, "good"],
  [403, { name: "openPage", input: {} }, "good"],
  [403, { name: "constructor", input: {} }, "good"],
  [403, [], "good"],
  [403, { name: "createExport", input: { pseudo_path: "/a", fs: "f", path: "/volumes/a" } }, "good"],
  [
    403,
    { name: "createExport", input: { pseudo_path: "/a", fs: "f", path: "/volumes/a", clients: [] } },
    "good",
  ],
  [403, { name: "createExport", input: { pseudo_path: "/a", fs: "f", clients: ["*"] } }, "good"],
  [
    403,
    { name: "createExport", input: { pseudo_path: "/a", fs: "f", path: "/volumes/..", clients: ["*"] } },
    "good",
  ],
])("answers %i to %j", async (status, body, session) => {
  deps.call.mockClear();
  expect((await ask("/call", body, session)).statusCode).toBe(status);
  expect(deps.call).not.toHaveBeenCalled();
});

it.each([
  [{ host: "127.0.0.2" }, "127.0.0.2"],
  [{ host: "127.0.0.2", servername: "nas.local" }, "nas.local"],
])("presents a client with %j the certificate of %s", async (options, host) => {
  const socket = connectTls({ ...options, port: server.port, ca: others.get(host)?.certificate });
  await once(socket, "secureConnect");
  socket.destroy();
});

it("lets a viewer's session read, and refuses its changes", async () => {
  const credentials = { name: "bob", password: "quiet blue kettle" };
  await addAccount({ ...credentials, role: "viewer" }, member);
  const session = await member.signIn.signIn({ ...credentials, code: "", stay: false }, "192.0.2.1");
  expect((await ask("/call", { name: "status", input: {} }, session)).statusCode).toBe(200);
  expect((await ask("/call", { name: "approve", input: { nodes: ["n4"] } }, session)).statusCode).toBe(403);
  await ask("/logout", {}, session);
  expect((await ask("/session", {}, session)).statusCode).toBe(401);
}, 30_000);

it.each([
  [400, "/sign-in", { name: 7 }, ""],
  [401, "/own/password", {}, "other"],
  [400, "/own/two-step", { password: "x", secret: null }, "good"],
])("answers %i at %s to %j", async (status, path, body, session) => {
  expect((await ask(path, body, session)).statusCode).toBe(status);
});

it("exports a folder to named clients", async () => {
  const input = { pseudo_path: "/a", fs: "f", path: "/volumes/a", clients: ["192.0.2.0/24"] };
  expect((await ask("/call", { name: "createExport", input })).statusCode).toBe(200);
});

it("ends the caller's session at a logout", async () => {
  expect((await ask("/logout", {})).statusCode).toBe(200);
  expect(deps.links.logOut).toHaveBeenCalledExactlyOnceWith("good");
});

it.each([
  ["one address", 1],
  ["many addresses", 50],
])(
  "serves users, and keeps a call in progress, while %s holds 200 idle connections",
  async (_, addresses) => {
    const [begun, slow] = [Promise.withResolvers<void>(), Promise.withResolvers<object>()];
    deps.call.mockImplementationOnce(() => {
      begun.resolve();
      return slow.promise;
    });
    const inProgress = ask("/call", { name: "status", input: {} });
    await begun.promise;
    const idle = Array.from({ length: 200 }, (_, n) =>
      connect({ host: "127.0.0.1", port: server.port, localAddress: `127.0.0.${1 + (n % addresses)}` }).on(
        "error",
        () => {},
      ),
    );
    await Promise.all(idle.map((socket) => once(socket, "connect")));
    expect((await ask("/")).statusCode).toBe(200);
    slow.resolve({});
    expect((await inProgress).statusCode).toBe(200);
    for (const socket of idle) socket.destroy();
  },
);

it("names its own limit when it refuses a large request", async () => {
  const body = JSON.stringify({ name: "x".repeat(70_000) });
  const options = { method: "POST", ca: pair.certificate, headers: { "content-type": "application/json" } };
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`https://127.0.0.1:${server.port}/call`, options, resolve).on("error", reject).end(body);
  });
  expect(await json(answer)).toMatchObject({ error: "the request is larger than 65536 bytes" });
});

it("names a port that is taken", async () => {
  await expect(servePage({ port: server.port, folder }, deps)).rejects.toMatchObject({
    code: "PORT_IN_USE",
  });
});

it("redirects plain HTTP to HTTPS", async () => {
  const { status, headers } = await fetch(`http://127.0.0.1:${server.port}/any`, { redirect: "manual" });
  expect([status, headers.get("location")]).toEqual([307, `https://127.0.0.1:${server.port}/`]);
});

it("lets a share's user try only a few passwords, and needs no session", async () => {
  const body = { name: "alice", current_password: "a guess", password: "a new password" };
  const statuses = [];
  for (let attempt = 0; attempt < 11; attempt += 1)
    statuses.push((await ask("/share-password", body, "")).statusCode);
  expect(statuses).toEqual([...Array(10).fill(200), 429]);
  expect(deps.changeSharePassword).toHaveBeenCalledTimes(10);
});
