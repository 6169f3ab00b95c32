// The gateways that a bucket starts serve HTTPS. The tests run in order.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { occupyPort } from "#test/lab/support/busy-port.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { printedByCli, shownByPage, usePrinted } from "#test/lab/support/printed-s3-settings.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

labSuite("HTTPS for the first bucket", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let host: BackupHost;
  let ip = "";

  const user = (): Promise<S3User> => host.json<S3User>("s3 user key app");
  const pageIssuer = (): Promise<string> =>
    host.sh(`openssl s_client -connect ${ip}:7445 </dev/null 2>/dev/null | openssl x509 -noout -issuer`);

  beforeAll(async () => {
    lab = await Lab.up("bucket-https", { nodes: 1 });
    cluster = new LabCluster(lab);
    host = new BackupHost(lab, "n1");
    ip = (await lab.node("n1")).ip;
    await host.sh("microceph cluster bootstrap; microceph disk add loop,4G,1; microceph waitready --storage");
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(lab.logs(25));
  });
  afterAll(() => lab?.down());

  it("shows settings for HTTPS that real clients accept, and keeps the page's certificate", async () => {
    await using web = await WebPage.open(lab, "n1");
    const issuer = await pageIssuer();
    await web.go("Buckets");
    await web.button("New bucket").click();
    await web.fill({ "Bucket name": "photos", Owner: "app" });
    await web.submit();
    expect(await user()).toMatchObject({
      endpoints: [`https://${ip}:443`],
      http_endpoints: [`http://${ip}:80`],
    });
    await web.sees("Download certificate", web.dialog);
    await usePrinted(lab, await shownByPage(web), "photos");
    await host.sh(`${(await user()).keys.map(signedCurl).join()} -T /etc/passwd http://${ip}:80/photos/note`);
    expect(await pageIssuer()).toBe(issuer);

    const authority = await cluster.run("n1", "certificate", "authority");
    expect(authority.trim().split("\n")).toEqual((await user()).authority);
    await expect.poll(pageIssuer, { timeout: 60_000, interval: 500 }).toContain("authority");
  });

  it("restores a bucket behind a virtual IP on another port if a web server has port 443", async () => {
    const vip = ip.replace(/\d+$/, "200");
    await host.attachDisk("600M");
    await host.sh(`microceph s3 bucket remove photos --delete-objects --yes-i-really-mean-it; microceph s3 bucket create docs --owner app
      ${(await user()).keys.map(signedCurl).join()} -T /etc/passwd http://${ip}:80/docs/note
      microceph backup target add usb /mnt/usb/backup`);
    await host.useCheapKey("/mnt/usb/backup");
    await host.sh("microceph backup run; microceph disable rgw --all");
    await occupyPort(lab, "n1", 443);
    await host.sh(
      `microceph enable ingress --vip ${vip} --count 1; microceph backup restore bucket:docs --as copy`,
    );
    expect(await user()).toMatchObject({
      endpoints: [`https://${vip}:11443`, `https://${ip}:11443`],
      http_endpoints: [`http://${vip}:80`, `http://${ip}:80`],
    });
    await usePrinted(lab, await printedByCli(cluster, "n1"), "copy");
  });

  it("gives a later virtual IP that port too", async () => {
    const vip = ip.replace(/\d+$/, "201");
    await host.sh(`microceph disable ingress --all; microceph enable ingress --vip ${vip} --count 1`);
    const { keys, endpoints } = await user();
    expect(endpoints[0]).toBe(`https://${vip}:11443`);
    await host.sh(`microceph certificate authority >/run/ca.crt
      ${keys.map(signedCurl).join()} --cacert /run/ca.crt ${endpoints[0]}/copy/note | cmp - /etc/passwd`);
  });
});
