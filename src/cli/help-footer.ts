import type { Command } from "commander";
import { pathOf } from "./command.ts";

/** A command's help shows the examples that start with its path. A group shows the first of each subcommand. */
export const examples: readonly string[] = [
  "cluster bootstrap",
  "cluster bootstrap --public-network 192.0.2.0/24",
  "cluster add n4",
  "cluster maintenance enter n2",
  "cluster shutdown --yes",
  "cluster remove n4",
  "cluster remove n4 --dead",
  "cluster config set osd_scrub_begin_hour 22",
  "cluster failure-domain plan host",
  "mesh approve n4",
  "mesh add 192.0.2.14",
  "mesh admission auto --for 1h",
  "mesh setting set grace.service 300",
  "disk add /dev/sdb",
  "disk add --all-available --target all",
  "disk add loop,4G,3",
  "disk replace osd.3 /dev/sdc",
  "disk remove osd.3",
  "fs create shared",
  "pool create images",
  "pool set-rf --size 3 images",
  "nfs export create /shared --fs shared --client 192.0.2.7",
  "nfs export create /photos --fs shared --path /photos --read-only --client 192.0.2.0/24",
  "s3 user add alice",
  "s3 bucket create photos --owner alice",
  "s3 bucket set photos --versioning on --quota 500G",
  "enable rgw --count 2 --https",
  "enable rgw --target n2 --port 8080",
  "enable nfs --cluster-id share",
  "enable ingress --vip 192.0.2.10/24",
  "disable rgw --target n2",
  "disable nfs --all",
  "certificate set rgw --ssl-certificate ./s3.crt --ssl-private-key ./s3.key",
  "replication enable rbd images --remote siteb",
  "capacity show --add n2=4T",
  "capacity raise-full-ratio --for 1h",
  "explain osd.3",
  "explain rgw",
  "history n2 --limit 10",
  "events --follow --type 'osd.*'",
  "waitready --storage --timeout 300",
];

/** The top-level help shows the first steps with a new cluster. */
export const firstSteps: readonly string[] = [
  "status",
  "disk list",
  "disk add /dev/sdb",
  "user add alice",
  "share create photos",
  "ui",
];

/** The text below a help page: examples, and where to find more help. */
export function helpFooter(command: Command): string {
  const isRoot = command.parent === null;
  const shown = isRoot ? firstSteps.map(typed) : examplesOf(command);
  const block = shown.length === 0 ? "" : `\nExamples:\n${shown.map((line) => `  ${line}\n`).join("")}`;
  const more = isRoot
    ? "Run `microceph COMMAND --help` for details, and `microceph help --all` for all commands.\nThe options above work with every command."
    : "Run `microceph --help` for global options such as --format.";
  return `${block}\n${more}`;
}

function examplesOf(command: Command): string[] {
  if (command.commands.length > 0) return command.commands.flatMap((child) => examplesOf(child).slice(0, 1));
  return examples.map(typed).filter((line) => `${line} `.startsWith(`${pathOf(command)} `));
}

function typed(example: string): string {
  return `microceph ${example}`;
}
