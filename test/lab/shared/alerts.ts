import { expect, it } from "vitest";
import type { AlertStatus } from "#features/monitoring/alerts/contract.ts";
import { inNetworkOf, smtpServer, webhookServer } from "../support/alert-receivers.ts";
import { shownLines, typeLines } from "../support/manual.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("delivers from every member as the manual shows, and keeps the URLs secret", async () => {
    const { lab, cluster } = shared;
    using webhook = await webhookServer(lab, "n1");
    using smtp = await smtpServer(["open"], inNetworkOf(lab, "n1"));
    const secret = `${webhook.url}/s3cret`;
    const ownServers: Readonly<Record<string, string>> = {
      "--gotify": `${secret}/message?token=T`,
      "--smtp": `smtp://127.0.0.1:${smtp.port}`,
    };
    // The manual's URLs are replaced by those of the test's own servers. The ntfy format has a test of its own.
    const lines = shownLines("guide/alerts.md").map(({ host, text }) => ({
      host,
      text: text
        .replace("--ntfy", "--webhook")
        .replace(
          /(--\w+) '?\w+:\/\/\S+/,
          (_, option: string) => `${option} '${ownServers[option] ?? secret}'`,
        ),
    }));
    expect(lines.filter(({ text }) => /:\/\/\S*example/.test(text))).toEqual([]);
    const removal = lines.filter(({ text }) => text.includes("alert remove"));
    expect(
      await typeLines(
        lab,
        lines.filter((line) => !removal.includes(line)),
        {},
      ),
    ).toEqual([]);
    await expect.poll(() => smtp.seen).toMatchObject([{ subject: expect.stringContaining("Test alert") }]);

    const { channels } = await shared.json<AlertStatus>("n3", "alert", "list");
    // Only n1 reaches the mail server, and another member may have sent an alert of its own since the test message.
    const errors = channels.map(({ lastAttempt }) => lastAttempt?.error);
    expect(
      errors.filter(
        (error) => error !== null && !error?.includes(`:${smtp.port}: the server refuses connections`),
      ),
    ).toEqual([]);
    expect(channels.flatMap(({ missingOn }) => missingOn)).toEqual([]);
    await cluster.run("n3", "alert", "test", "phone");
    // The heartbeat's requests go to the same server, and may arrive after the test message.
    await expect.poll(() => webhook.seen.map(({ body }) => body).join()).toContain("test message from n3");
    const shown = await Promise.all([cluster.run("n2", "alert", "list"), cluster.run("n2", "events")]);
    expect(
      [...shown, JSON.stringify(await lab.get("n2", "/1.0/settings")), lab.logs(5000)].join(),
    ).not.toContain("s3cret");

    expect(await typeLines(lab, removal, {})).toEqual([]);
    for (const { name } of (await shared.json<AlertStatus>("n1", "alert", "list")).channels) {
      await cluster.run("n1", "alert", "remove", name);
    }
    expect((await cluster.cli("n1", "alert", "test")).stderr).toContain("there is no alert channel yet");
  });
}
