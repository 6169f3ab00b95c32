import { readFileSync } from "node:fs";
import { type CliCommand, command } from "../../cli/command.ts";
import type { CliIo } from "../../cli/io.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { TakeOverPlan } from "./contract.ts";

export const commands: CliCommand[] = [
  command("cluster adopt", "Found a cluster for a Ceph that runs already; nothing in that Ceph changes")
    .argument("<keyfile>", "key or keyring of client.admin; - reads standard input")
    .requiredOption("--fsid <uuid>", "as `ceph fsid` prints it")
    .requiredOption(
      "--mon-hosts <addresses>",
      "its monitors, between commas",
      (more: string, before?: string) => (before === undefined ? more : `${before},${more}`),
    )
    .option("--microceph-ip <address>", "an address of this node")
    .option("--public-network <cidr>", "network of Ceph's clients (as Ceph has it)")
    .option("--cluster-network <cidr>", "network between the OSDs (as Ceph has it)")
    .option("--availability-zone <zone>", "zone of this node")
    .run(async ({ client, io, printResult }, file, options) => {
      const job = await client.adoptCluster({ ...options, adminKey: await keyText(file, io) });
      await printResult(job, () => "Ceph is adopted, and unchanged. Next: microceph status\n");
    }),

  command(
    "cluster take-over",
    "Let the cluster manage an adopted Ceph by itself, once members run all its daemons",
  )
    .option("--dry-run", "only show what changes, and what is in the way")
    .option("--yes", "do it: there is no way back")
    .run(async ({ client, finish, print }, { dryRun, yes }) => {
      const plan = await client.planTakeOver();
      await print(plan, planText);
      if (dryRun || plan.steps.length === 0) return;
      if (!yes && plan.obstacles.length > 0)
        throw new MicrocephError("CEPH_NOT_OURS", plan.obstacles.join("; "));
      if (!yes) throw new MicrocephError("CONSENT_NEEDED", "there is no way back: confirm with --yes");
      await finish(await client.takeOver());
    }),
];

function planText({ steps, obstacles }: TakeOverPlan): string {
  if (steps.length === 0) return "The cluster manages its Ceph already.\n";
  const list = (title: string, lines: readonly string[]): string =>
    lines.length === 0 ? "" : `${title}:\n${lines.map((line) => `  - ${line}\n`).join("")}`;
  return list("After the take-over", steps) + list("In the way", obstacles);
}

async function keyText(file: string, io: CliIo): Promise<string> {
  if (file === "-") {
    const lines: string[] = [];
    for (let line = await io.ask(""); line !== null; line = await io.ask("")) lines.push(line);
    return lines.join("\n");
  }
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    // Without its name: that may be the key itself.
    throw new MicrocephError("USAGE", `cannot read the key file (${(error as NodeJS.ErrnoException).code})`);
  }
}
