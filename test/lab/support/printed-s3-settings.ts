// The settings that the page and the CLI print for the S3 user `app`, used with the real clients.
import { type LabCluster, minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";
import type { WebPage } from "./web-page.ts";

/** Pastes each printed snippet where its title says, and moves one file through each client on n1. */
export async function usePrinted(lab: Lab, snippets: readonly string[], bucket: string): Promise<void> {
  const text = (client: string): string =>
    snippets.find((one) => one.startsWith(`${client}:`))?.replace(/^.*\n/, "") ?? "";
  const command = (client: string): string => /^# Run: (.*)/.exec(text(client))?.[1] ?? client;
  const aws = /^(aws .*) s3 ls$/m.exec(text("awscli"))?.[1];
  const rclone = command("rclone").replace(/ lsd .*/, "");
  const s3cmd = command("s3cmd").replace(/ ls$/, "");
  const script = `export HOME=$(mktemp -d); cd; head -c 20M /dev/urandom >file; mkdir -p .config/rclone .aws
printf '[default]\\naws_access_key_id = other\\naws_secret_access_key = other\\n' >.aws/credentials
cat >.config/rclone/rclone.conf <<'END'\n${text("rclone")}END
cat >.s3cfg <<'END'\n${text("s3cmd")}END
${text("certificate")}${text("awscli")}${text("restic")}
restic backup file; restic check --read-data; restic dump latest file | cmp - file
${text("awscli")}${aws} s3 cp --quiet file s3://${bucket}/by-aws
${rclone} copyto app:${bucket}/by-aws got; cmp got file; ${rclone} copyto file app:${bucket}/by-rclone
${s3cmd} get s3://${bucket}/by-rclone again; cmp again file`;
  const environment = ["env", "-i", "PATH=/usr/bin:/bin", "RESTIC_PASSWORD=password"];
  await lab.run("n1", [...environment, "sh", "-ec", script], minutes(3));
}

export async function printedByCli(cluster: LabCluster, node: string): Promise<string[]> {
  const snippets = (await cluster.run(node, "s3", "user", "key", "app")).split("\n\n# ").slice(1);
  return snippets.map((one) => `${one.trimEnd()}\n`);
}

export async function shownByPage(web: WebPage): Promise<string[]> {
  await web.dialog.getByText("Settings for restic").click();
  const snippets: string[] = [];
  for (const block of await web.dialog.locator("details .stack .stack").all()) {
    await block.getByRole("button", { name: /^Show/ }).click();
    snippets.push(`${await block.locator("b").textContent()}\n${await block.locator("code").textContent()}`);
  }
  await web.inspect("bucket-settings");
  return snippets;
}
