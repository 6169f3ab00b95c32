// Delivers alerts to Debian's ntfy and to the SMTP server aiosmtpd, which both listen on the loopback interface.
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { Delivery } from "#features/monitoring/alerts/delivery.ts";
import { type Message, testMessage } from "#features/monitoring/alerts/message.ts";
import { send } from "#features/monitoring/alerts/send.ts";
import { run } from "#scripts/lab/run.ts";
import { type Mail, smtpServer, unpackAlertServers } from "#test/lab/support/alert-receivers.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { freePort } from "#test/support/free-port.ts";

const message: Message = {
  ...testMessage({ cluster: "home", node: "n1" }, 0),
  severity: "error",
  title: "[küche] Disk sdb in n3 has failed & needs <you>",
  body: "2 of 3 copies remain.\n.\nReplace it: größer",
};
const { signal } = new AbortController();
const patient = { timeout: 30_000 };

labSuite("alerts to real servers", () => {
  const authorities = getCACertificates("default");
  const children: ChildProcess[] = [];
  let servers = "";
  let directory = "";

  beforeAll(async () => {
    servers = await unpackAlertServers();
    directory = await mkdtemp(join(tmpdir(), "microceph-alerts-"));
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test";
    const files = ["-keyout", join(directory, "key"), "-out", join(directory, "certificate")];
    await run("openssl", [...request.split(" "), "-addext", "subjectAltName=IP:127.0.0.1", ...files]);
  });
  afterEach(() => {
    for (const child of children.splice(0)) child.kill("SIGKILL");
    setDefaultCACertificates(authorities);
  });
  afterAll(() => rm(directory, { recursive: true, force: true }));

  const trustServer = async (): Promise<void> =>
    setDefaultCACertificates([await readFile(join(directory, "certificate"), "utf8")]);

  describe("mail", () => {
    const login = "me%40example.org:s3cret%2Fp%40ss";
    const mail = (url: string): Promise<Delivery> =>
      send({ kind: "mail", url, to: "you@example.org" }, message, signal);

    async function startSmtp(mode: string): Promise<{ host: string; seen: readonly Mail[] }> {
      const server = await smtpServer([mode, join(directory, "certificate"), join(directory, "key")]);
      children.push(server.process);
      return { host: `127.0.0.1:${server.port}`, seen: server.seen };
    }

    it.each([
      ["starttls", "smtp"],
      ["smtps", "smtps"],
    ])("logs in with %s, but only if the certificate is trusted", async (mode, scheme) => {
      const { host, seen } = await startSmtp(mode);
      expect(await mail(`${scheme}://${login}@${host}`)).toMatchObject({
        error: expect.stringMatching(/self.signed/),
      });
      await trustServer();
      expect(await mail(`${scheme}://${login}@${host}`)).toEqual({ outcome: "delivered" });
      await expect
        .poll(() => seen, patient)
        .toMatchObject([
          { login: "me@example.org" },
          {
            sender: "me@example.org",
            recipients: ["you@example.org"],
            subject: message.title,
            id: `<${message.id}@microceph.invalid>`,
            text: `${message.body}\n`.replaceAll("\n", "\r\n"),
          },
        ]);
    });

    it("encrypts without a login, whatever the certificate", async () => {
      const { host, seen } = await startSmtp("open");
      expect(await mail(`smtp://${host}`)).toEqual({ outcome: "delivered" });
      await expect.poll(() => seen, patient).toMatchObject([{ sender: "you@example.org", starttls: true }]);
    });

    it("explains a wrong password without quoting it", async () => {
      const { host } = await startSmtp("starttls");
      await trustServer();
      expect(await mail(`smtp://me:wrong@${host}`)).toEqual({
        outcome: "failed",
        error: expect.stringMatching(/: the server refused the login \(535 (?!.*wrong)/),
      });
    });

    it("never sends a password in the clear", async () => {
      const { host, seen } = await startSmtp("cleartext");
      expect(await mail(`smtp://${login}@${host}`)).toMatchObject({
        error: expect.stringContaining("not offer TLS"),
      });
      expect(seen).toEqual([]);
    });
  });

  it("publishes to a protected ntfy topic, with a password or a token", async () => {
    const host = `127.0.0.1:${await freePort()}`;
    const ntfy = join(servers, "usr/bin/ntfy");
    const config = join(directory, "ntfy.yml");
    const settings = {
      "listen-http": host,
      "auth-file": join(directory, "users.db"),
      "auth-default-access": "read-only",
    };
    await writeFile(config, JSON.stringify(settings));
    children.push(spawn(ntfy, ["serve", "--config", config], { stdio: "ignore" }));
    await expect.poll(async () => (await fetch(`http://${host}/v1/health`)).ok, patient).toBe(true);
    await run(ntfy, ["user", "--config", config, "add", "--role=admin", "me"], {
      env: { NTFY_PASSWORD: "s3cret" },
    });
    const token = /tk_\w+/.exec(
      await run("sh", ["-c", '"$0" token --config "$1" add me 2>&1', ntfy, config]),
    )?.[0];
    const publish = (login: string, body: string): Promise<Delivery> =>
      send({ kind: "ntfy", url: `http://${login}${host}/topic` }, { ...message, body }, signal);

    expect(await publish("", "refused")).toMatchObject({ error: expect.stringContaining("status 403") });
    expect(await publish("me:s3cret@", message.body)).toEqual({ outcome: "delivered" });
    expect(await publish(`:${token}@`, "ü".repeat(3000))).toEqual({ outcome: "delivered" });
    const published = async (): Promise<unknown[]> => {
      const lines = await (await fetch(`http://${host}/topic/json?poll=1`)).text();
      return lines
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line));
    };
    await expect
      .poll(published, patient)
      .toMatchObject([
        { title: message.title, message: message.body, priority: 4, tags: ["rotating_light"] },
        { message: "ü".repeat(2000) },
      ]);
  });
});
