// n1 backs up to OpenSSH, and to the S3 gateway of a second cluster. Each fault ends by following the advice.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { BackupHost, passphrase, signedCurl } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const found = "microceph cluster bootstrap; microceph disk add loop,2G,1";
let lab: Lab;
let home: BackupHost;
let web: WebPage;
let address: string;

/** The output of a backup that fails. */
async function failure(name: string): Promise<string> {
  const output = await home.refusal(`microceph backup run ${name}`);
  process.stdout.write(output);
  expect(output).not.toMatch(/Mount the disk|sftp session|(?:Save|Stat)\(/);
  return output;
}

function incident(pattern: RegExp): Promise<Incident> {
  return lab.waitFor(
    `an incident like ${pattern}`,
    async (note) => {
      const all = (await lab.get("n1", "/1.0/incidents")) as Incident[];
      note(all.map(({ title, action }) => [title, action]));
      return all.find(({ title, action }) => pattern.test(`${title} ${action.text}`));
    },
    { ...minutes(1), everyMs: 1000 },
  );
}

afterEach(({ task }) => web.endTest(task.result?.state === "fail"));

async function end(): Promise<void> {
  await web?.[Symbol.asyncDispose]();
  await lab?.down();
}

rootSuite("an SFTP server that fails", "mounts", () => {
  const stopSshd = '[ ! -e /run/sshd.pid ] || kill "$(cat /run/sshd.pid)" || true';
  const newHostKey = "rm -f /mnt/host*; ssh-keygen -q -t ed25519 -N '' -f /mnt/host";
  const startSshd = `${stopSshd}; while ss -ltn | grep -q :2222; do sleep 0.1; done
    /usr/sbin/sshd -f /dev/null -h /mnt/host -p 2222 -o AuthorizedKeysFile=/mnt/keys -o StrictModes=no \\
      -o PerSourcePenalties=no -o 'Subsystem=sftp internal-sftp'`;

  beforeAll(async () => {
    lab = await Lab.up("bksftp", { nodes: 1 });
    home = new BackupHost(lab, "n1");
    address = (await lab.node("n1")).ip;
    await home.sh(`${found}
      mount -t tmpfs -o size=20m mnt /mnt; mkdir -p /run/sshd; : >/mnt/keys; ${newHostKey}; ${startSshd}`);
    web = await WebPage.open(lab, "n1");
  });
  afterAll(end);

  it("adds an SFTP server with a port on the page, once the server has the key that the refusal shows", async () => {
    await web.go("Backups");
    await web.button("Add a backup target").click();
    await web.dialog.getByText("Another server, by SFTP").click();
    await web.fill({ Name: "nas", Passphrase: passphrase, "Repeat the passphrase": passphrase });
    await web.fill({ Server: address, Port: "2222", User: "root", Folder: "/mnt/Zoë Backups" });
    await web.page.getByLabel("I have stored the passphrase").check();
    await home.sh(`echo '${/ssh-ed25519 \S+/.exec((await web.trySubmit()) ?? "")}' >/mnt/keys`);
    await web.submit();
    await web.sees(`/mnt/Zoë Backups on ${address}`, web.card("nas"));
    await home.sh("microceph backup target set nas --verify-every off");
  });

  it("shows on the card what a probe has found, and takes the owner's consent to a new host key", async () => {
    const fingerprint = await home.sh(
      `${newHostKey}; ${startSshd}; ssh-keygen -lf /mnt/host | cut -d' ' -f2`,
    );
    // A runner probes its servers when it starts.
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await web.sees(/Warning: .* new SSH host key/, web.card("nas"));
    await web.inspect("backup-host-key");
    await web.button("Review the host key", web.card("nas")).click();
    await web.sees(fingerprint.trim(), web.dialog);
    await web.confirm("trust this key");
    await web.card("nas").getByText("new SSH host key").waitFor({ state: "detached" });
    await home.sh("microceph backup run nas");
  });

  it("leads from a reinstalled server back to a backup, by the incidents' commands", async () => {
    await home.sh(`${newHostKey}; : >/mnt/keys; ${startSshd}`);
    expect(await failure("nas")).toContain("accept-host-key nas");
    const { action: accept } = await incident(/posing as it/);
    expect(await home.refusal(accept.command ?? "")).toContain("authorized_keys");
    const { action } = await incident(/authorized_keys/);
    await home.sh(`echo '${/`(ssh-.+?)`/.exec(action.text)?.[1]}' >/mnt/keys`);
    await home.sh(action.command ?? "false");
  });

  it("leads from a full SFTP server back to a backup", async () => {
    await home.sh(`${startSshd}; cat /dev/zero >/mnt/filler || true`);
    expect(await failure("nas")).toMatch(/is full(?!.*backup forget)/s);
    const { action } = await incident(/Free some space on the server/);
    await home.sh("rm /mnt/filler");
    await home.sh(action.command ?? "false");
  });
});

rootSuite("a second cluster's S3 that fails", "mounts", () => {
  let server: BackupHost;
  let key: { readonly access_key: string; readonly secret_key: string };

  async function replaceS3Key(): Promise<void> {
    const { keys } = await server.json<S3User>("s3 user key home --new");
    await server.sh(`microceph s3 user key home --remove ${key.access_key}`);
    key = keys.find(({ access_key }) => access_key !== key.access_key) ?? expect.fail("there is no new key");
  }

  beforeAll(async () => {
    lab = await Lab.up("bksite", { nodes: 2, admission: "closed" });
    [home, server] = [new BackupHost(lab, "n1"), new BackupHost(lab, "n2")];
    address = (await lab.node("n2")).ip;
    await Promise.all([
      home.sh(found),
      server.sh(
        `${found}; microceph waitready --storage; microceph s3 bucket create offsite --owner home --no-vip`,
      ),
    ]);
    web = await WebPage.open(lab, "n1");
    key = (await server.json<S3User>("s3 user key home")).keys[0] ?? expect.fail("the user has no key");
    await home.sh(`
      echo '${key.secret_key}' | microceph backup target add cloud s3:http://${address}/offsite --access-key ${key.access_key}
      microceph backup target set cloud --every off --verify-every off`);
  });
  afterAll(end);

  it("replaces a revoked S3 key with the printed command, and from the card", async () => {
    await replaceS3Key();
    const command =
      /microceph backup target set-credentials [^`\n]*KEY/.exec(await failure("cloud"))?.[0] ?? "";
    await home.refusal(`echo wrong | ${command.replace("KEY", key.access_key)}`);
    await home.sh(
      `echo '${key.secret_key}' | ${command.replace("KEY", key.access_key)}; microceph backup run cloud`,
    );
    await replaceS3Key();
    await failure("cloud");
    await web.go("Backups");
    await web.button("Change credentials", web.card("cloud")).first().click();
    await web.fill({ "Access key": key.access_key, "Secret key": key.secret_key });
    await web.submit();
    await home.sh("microceph backup run cloud");
  });

  it("leads from a full bucket back to a backup", async () => {
    await server.sh("microceph s3 bucket set offsite --max-objects 1");
    expect(await failure("cloud")).toContain("its quota is exceeded");
    const { action } = await incident(/Raise the quota/);
    await server.sh("microceph s3 bucket set offsite --max-objects none");
    await home.sh(action.command ?? "false");
  });

  it("warns of a key that may not delete", async () => {
    const denial = {
      Effect: "Deny",
      Principal: "*",
      Action: "s3:DeleteObject",
      Resource: "arn:aws:s3:::offsite/*",
    };
    const policy = `${signedCurl(key)} 'http://${address}/offsite?policy='`;
    const body = JSON.stringify({ Version: "2012-10-17", Statement: [denial] });
    await server.sh(`${policy} -X PUT -H 'content-type: application/json' -d '${body}'`);
    expect(await home.sh("microceph backup run cloud 2>&1")).toContain("Old backups cannot be deleted");
    const { action } = await incident(/allow the cluster to delete/);
    await server.sh(`${policy} -X DELETE`);
    await home.sh(action.command ?? "false");
    expect((await home.target("cloud"))?.warning).toBeUndefined();
  });

  it("names a server that hangs", async () => {
    // The second cluster would restart its gateway.
    await lab.kill("n2", "daemon");
    const gateway = lab.processes("n2").find(({ args }) => args[0]?.endsWith("radosgw"));
    const { pid } = gateway ?? expect.fail("n2 runs no gateway");
    process.kill(pid, "SIGSTOP");
    expect(await failure("cloud").finally(() => process.kill(pid, "SIGCONT"))).toContain("does not answer");
    await home.sh((await incident(/switched on/)).action.command ?? "false");
  });
});
