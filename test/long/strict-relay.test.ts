// Delivers alerts to Debian's Exim, which needs TLS and a password, and refuses a greeting with a loopback name.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import os, { networkInterfaces, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { testMessage } from "#features/monitoring/alerts/message.ts";
import { send } from "#features/monitoring/alerts/send.ts";
import { run } from "#scripts/lab/run.ts";
import { unpackAlertServers } from "#test/lab/support/alert-receivers.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { freePort } from "#test/support/free-port.ts";

rootSuite("alerts to a strict mail relay", "Exim and mounts", () => {
  const authorities = getCACertificates("default");
  // Over the loopback interface, the real address would be 127.0.0.1 too.
  const { address: host = "" } =
    Object.values(networkInterfaces())
      .flat()
      .find((one) => one?.family === "IPv4" && !one.internal) ?? {};
  let directory: string;
  let ports: { starttls: number; tls: number };
  let exim: ChildProcess;
  const file = (name: string): string => join(directory, name);
  const queued = (): number => globSync(file("spool/input/*-H")).length;

  /** The error, or null if Exim has queued the mail. */
  async function mail(url = `smtp://me:s3cret@${host}:${ports.starttls}`): Promise<string | null> {
    const before = queued();
    const message = testMessage({ cluster: "home", node: "n1" }, 0);
    const delivery = await send(
      { kind: "mail", url, to: "you@example.org" },
      message,
      new AbortController().signal,
    );
    expect(queued() - before).toBe(delivery.outcome === "delivered" ? 1 : 0);
    return delivery.outcome === "delivered" ? null : delivery.error;
  }

  async function start(): Promise<void> {
    const servers = await unpackAlertServers();
    // Exim looks up its user when it starts.
    const script = 'mount --bind passwd /etc/passwd; mount --bind group /etc/group; exec "$@"';
    const [loader = ""] = globSync(join(servers, "usr/lib/*-linux-gnu/ld-linux*"));
    const binary = [loader, "--library-path", dirname(loader), join(servers, "usr/sbin/exim4")];
    const program = [...binary, "-C", file("exim.conf"), "-bdf"];
    exim = spawn("unshare", ["--mount", "sh", "-ec", script, "sh", ...program], {
      cwd: directory,
      stdio: "inherit",
    });
    const listens = async (): Promise<boolean> =>
      (await run("ss", ["-Hltn"])).includes(`${host}:${ports.tls}`);
    await vi.waitUntil(listens, { timeout: 60_000, interval: 200 });
  }

  async function stop(): Promise<void> {
    if (exim?.kill("SIGKILL")) await once(exim, "exit");
  }

  beforeAll(async () => {
    vi.spyOn(os, "hostname").mockReturnValue("n1");
    syncBuiltinESMExports();
    directory = await mkdtemp(join(tmpdir(), "strict-relay-"));
    ports = { starttls: await freePort(), tls: await freePort() };
    await mkdir(file("spool"));
    await run("mount", ["-n", "-t", "tmpfs", "-o", "size=4m,uid=65534,gid=65534", "spool", file("spool")]);
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test";
    const files = ["-keyout", file("key"), "-out", file("certificate")];
    await run("openssl", [...request.split(" "), "-addext", `subjectAltName=IP:${host}`, ...files]);
    await Promise.all([chmod(directory, 0o755), chmod(file("key"), 0o644)]);
    await writeFile(file("passwd"), "root:x:0:0::/:/bin/sh\nDebian-exim:x:65534:65534::/:/bin/false\n");
    await writeFile(file("group"), "root:x:0:\nDebian-exim:x:65534:\n");
    await writeFile(
      file("exim.conf"),
      `primary_hostname = mail.example.org
      keep_environment =
      local_interfaces = ${host}
      daemon_smtp_ports = ${ports.starttls} : ${ports.tls}
      tls_on_connect_ports = ${ports.tls}
      tls_certificate = ${file("certificate")}
      tls_privatekey = ${file("key")}
      spool_directory = ${file("spool")}
      log_file_path = ${file("spool/%slog")}
      pid_file_path = ${file("spool/pid")}
      check_spool_space = 1M
      check_log_space = 0
      queue_only
      acl_smtp_connect = accept hosts = ${host}
      acl_smtp_helo = greeting
      acl_smtp_rcpt = accept authenticated = *
      auth_advertise_hosts = \${if def:tls_in_cipher {*}{}}
      begin acl
      greeting:
        accept condition = \${if eq{$sender_helo_name}{[$sender_host_address]}}
      begin authenticators
      plain:
        driver = plaintext
        public_name = PLAIN
        server_condition = \${if eq{$auth2 $auth3}{me s3cret}}
      `,
    );
    setDefaultCACertificates([await readFile(file("certificate"), "utf8")]);
    await start();
  });
  afterAll(async () => {
    await stop();
    setDefaultCACertificates(authorities);
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    await run("umount", ["-nl", file("spool")]);
    await rm(directory, { recursive: true });
  });

  it("greets with the node's own address, with STARTTLS and with TLS", async () => {
    expect(await mail()).toBeNull();
    expect(await mail(`smtps://me:s3cret@${host}:${ports.tls}`)).toBeNull();
  });

  it("explains a wrong password, a missing login and a wrong port", async () => {
    expect(await mail(`smtp://me:wrong@${host}:${ports.starttls}`)).toMatch(
      /refused the login.*right user and password$/,
    );
    expect(await mail(`smtp://${host}:${ports.starttls}`)).toMatch(/needs a user and a password$/);
    expect(await mail(`smtps://me:s3cret@${host}:${ports.starttls}`)).toContain("does not begin with TLS");
  });

  it("explains a server that is off", async () => {
    await stop();
    expect(await mail()).toContain("the server refuses connections");
    await start();
    expect(await mail()).toBeNull();
  });

  it("explains a server that hangs", async () => {
    exim.kill("SIGSTOP");
    expect(await mail().finally(() => exim.kill("SIGCONT"))).toContain("did not answer in time");
    expect(await mail()).toBeNull();
  });

  it("explains a server that is full", async () => {
    await writeFile(file("spool/filler"), Buffer.alloc(3.5 * 2 ** 20));
    expect(await mail()).toMatch(/is full.*free some space there$/);
    await rm(file("spool/filler"));
    expect(await mail()).toBeNull();
  });
});
