import { type CliCommand, command } from "#cli/command.ts";
import { readKey } from "#cli/secret-input.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { TakeOverPlan } from "./contract.ts";

export const commands: CliCommand[] = [
  command(
    "cluster adopt",
    "Start managing an existing Ceph cluster from this node, without changing that Ceph cluster",
  )
    .argument("<keyfile>", "file with the key or keyring of client.admin; - reads standard input")
    .requiredOption("--fsid <uuid>", "ID of the Ceph cluster, from `ceph fsid`")
    .requiredOption(
      "--mon-hosts <addresses>",
      "comma-separated addresses of the Ceph cluster's monitors",
      (more: string, before?: string) => (before === undefined ? more : `${before},${more}`),
    )
    .option("--microceph-ip <address>", "an address of this node")
    .option("--public-network <cidr>", "subnet that Ceph clients use (default: Ceph's current setting)")
    .option("--cluster-network <cidr>", "subnet for traffic between OSDs (default: Ceph's current setting)")
    .option("--availability-zone <zone>", "availability zone of this node")
    .run(async ({ client, io, printResult }, file, options) => {
      const job = await client.adoptCluster({ ...options, adminKey: await readKey(io, file, "key") });
      await printResult(job, () => "Adopted the Ceph cluster without changing it. Next: microceph status\n");
    }),

  command(
    "cluster take-over",
    "Take full control of an adopted Ceph cluster, after you have moved all Ceph daemons with `cluster move-in`",
  )
    .option("--dry-run", "show what would change and what blocks the take-over")
    .option("--yes", "confirm the take-over, which cannot be undone")
    .run(async ({ client, finish, print }, { dryRun, yes }) => {
      const plan = await client.planTakeOver();
      await print(plan, planText);
      if (dryRun || plan.steps.length === 0) return;
      if (!yes && plan.obstacles.length > 0)
        throw new MicrocephError("CEPH_NOT_OURS", plan.obstacles.join("; "));
      if (!yes)
        throw new MicrocephError("CONSENT_NEEDED", "the take-over cannot be undone: confirm it with --yes", {
          hint: "Review the steps above, then run the command again with --yes.",
        });
      await finish(await client.takeOver());
    }),
];

function planText({ steps, obstacles }: TakeOverPlan): string {
  if (steps.length === 0) return "The cluster already manages Ceph.\n";
  const list = (title: string, lines: readonly string[]): string =>
    lines.length === 0 ? "" : `${title}:\n${lines.map((line) => `  - ${line}\n`).join("")}`;
  return list("After the take-over", steps) + list("Blocked because", obstacles);
}
