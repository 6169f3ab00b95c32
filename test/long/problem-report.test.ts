// `doctor --report` on a cluster that holds a secret of every kind, with debug logging, and then without a quorum.
import { afterAll, beforeAll, expect, it } from "vitest";
import { BackupHost, passphrase } from "#test/lab/support/backup-data.ts";
import { healthyTrio, trio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

rootSuite("a problem report", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let secrets: string[];

  const report = (): Promise<string> =>
    host.sh("rm -f /run/report; microceph doctor --report /run/report >&2; cat /run/report");
  const leaked = (text: string): string[] => secrets.filter((secret) => text.includes(secret));

  beforeAll(async () => {
    ({ lab } = await healthyTrio("report"));
    host = new BackupHost(lab, "n1");
    for (const node of trio) await lab.run(node, ["microceph", "log", "set-level", "trace"]);
    await host.attachDisk("600M");
    const printed = await host.sh(`exec 3>&1 >&2
      echo planted-share-password | microceph user add alice
      microceph share create photos --no-vip
      ! smbclient //127.0.0.1/photos -U planted-typed-as-name%x -c ls
      ! echo planted-import-password | microceph share import photos smb://alice@127.0.0.1:1/old
      echo planted-account-password | microceph account add owner
      microceph alert add hook --webhook http://planted-user:planted-pass@127.0.0.1:1/planted-path?token=planted-query
      microceph alert add mail --mail me@example.org --smtp smtp://me:planted-mail-password@127.0.0.1:1
      ! microceph alert test
      microceph backup target add usb /mnt/usb/backup
      microceph cluster config set rgw_keystone_admin_password planted-option --skip-restart
      microceph enable rgw --port 8080
      microceph s3 user add bob --format json | grep -o '_key": "[^"]*' | cut -d'"' -f3 >&3
      microceph certificate authority
      microceph cluster add later >&3
      microceph ui | grep -o '#.*' | tail -c 24 >&3
      ceph auth ls 2>/dev/null | sed -n 's/^\\tkey: //p' >&3
      for key in $(ceph config-key ls | grep -o '"microceph/[^"]*' | tr -d '"'); do
        ceph config-key get $key 2>/dev/null | grep -E '^[^ ]{20,}$' >&3 || :
      done
      ceph config set mon debug_mon 10; ceph config-key set microceph/test planted-config-key; ceph auth get client.admin
      ceph config rm mon debug_mon`);
    secrets = ["planted", passphrase, "PRIVATE KEY", ...printed.split(/\s+/).filter(Boolean)];
  });
  afterAll(() => lab?.down());

  it("has the versions, incidents, history and logs of every member, and no secret", async () => {
    const text = await report();
    expect(secrets.length).toBeGreaterThan(20);
    expect(leaked(text)).toEqual([]);
    expect(text).not.toContain("not available");
    for (const node of trio) {
      for (const title of [
        "versions",
        "status and incidents",
        "history",
        "jobs",
        "microcephd",
        `ceph-mon.${node}.log`,
      ])
        expect(text).toContain(`===== ${node}: ${title} =====\n`);
    }
    expect(text).toContain('"msg":"decided"');
    expect(await host.refusal("microceph doctor --report /run/report")).toContain("already exists");
  });

  it("is saved by a button in the web page", async () => {
    await using web = await WebPage.atLink(lab, "n2");
    await web.go("Checks");
    const [file] = await Promise.all([
      web.page.waitForEvent("download"),
      web.button("Save a problem report").click(),
    ]);
    expect(file.suggestedFilename()).toBe("microceph-report.txt");
    expect(web.faults).toEqual([]);
  });

  it("is collected without a quorum", async () => {
    for (const node of ["n2", "n3"]) await lab.kill(node, "all");
    await expect
      .poll(report, { timeout: 120_000, interval: 3000 })
      .toMatch(/= n3 =+\nThis member is offline/);
    const text = await report();
    expect(text).toMatch(/n1: status and incidents =+\n\{.*QUORUM.*n1: history =+\n[[{].*n1: microcephd/s);
    expect(text).toMatch(/n1: versions =+\n\{/);
    expect(leaked(text)).toEqual([]);
  });
});
