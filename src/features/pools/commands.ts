import { type CliCommand, command } from "../../cli/command.ts";
import { confirmOption, numberFromOne } from "../../cli/option-values.ts";
import { borderedTable, type Table } from "../../cli/render/table.ts";
import { bytes as bytesText, warningLines } from "../../cli/render/words.ts";
import { refuse } from "../../errors/microceph-error.ts";
import type { PoolRow, ReplicasPlan } from "./contract.ts";

export const commands: CliCommand[] = [
  command("pool", "Pools, and how many copies they keep"),

  command("pool list", "List the pools")
    .alias("ls")
    .list(({ client, print }) => print(client.pools(), poolTable)),

  command("pool create", "Make a replicated pool, spread over what the cluster's failure domain says")
    .argument("<name>", "letters, digits, '.', '_' and '-'")
    .option("--size <n>", "copies (what new pools get)", numberFromOne)
    .option("--pg-num <n>", "placement groups (Ceph chooses)", numberFromOne)
    .option("--application <name>", "what it is for: rbd, cephfs, rgw or another word (rbd)")
    .option(confirmOption, "confirm a single copy")
    .run(async ({ client, print }, name, { size, pgNum, application, yesIReallyMeanIt: confirmed }) => {
      const made = await client.createPool({ name, confirmed, size, pg_num: pgNum, application });
      await print(made, (row) => `${row.pool} is made, with ${row.size} copies.\n`);
    }),

  command("pool remove", "Remove a pool with all that is in it")
    .argument("<name>")
    .option(confirmOption, "confirm that all its data is deleted")
    .run(({ client, printResult }, name, { yesIReallyMeanIt: confirmed }) =>
      printResult(client.removePool({ pool: name, confirmed }), () => `${name} is removed.\n`),
    ),

  command("pool set-rf", "Set the number of copies that pools keep")
    .argument("[pool...]", '"*": every pool and what new ones get; "" or none: only what new ones get')
    .requiredOption("--size <n>", "copies", numberFromOne)
    .option("--dry-run", "only say what it means")
    .option(confirmOption, "confirm a single copy of existing data")
    .run(async ({ client, print, printResult }, pools, { size, dryRun, yesIReallyMeanIt: confirmed }) => {
      const request = { pools, size, confirmed };
      if (dryRun) {
        const plan = await client.planReplicas(request);
        await print(plan, planText);
        return refuse(plan.refused);
      }
      await printResult(client.setReplicas(request), planText);
    }),
];

function poolTable(pools: readonly PoolRow[]): Table {
  return {
    header: ["NAME", "SIZE", "CRUSH RULE", "MIN SIZE", "PGS", "APPLICATION", "STORED"],
    spare: ["CRUSH RULE", "MIN SIZE", "APPLICATION"],
    rows: pools.map(({ pool, size, crush_rule, min_size, pg_num, applications, bytes }) => [
      ...[pool, String(size), crush_rule, String(min_size), String(pg_num), applications.join(",")],
      bytes === null ? "" : bytesText(bytes),
    ]),
  };
}

function planText({ size, min_size, default: isDefault, pools, warnings }: ReplicasPlan): string {
  const table =
    pools.length === 0
      ? ""
      : borderedTable(
          ["POOL", "FROM", "TO", "CRUSH RULE", "OVER", "PGS", "WRITTEN"],
          pools.map(({ pool, from, to, crush_rule, failure_domain, places, pg_num, bytes }) => [
            ...[pool, String(from), String(to), crush_rule, `${places} ${failure_domain}s`, String(pg_num)],
            bytes === null ? "?" : bytes < 0 ? `${bytesText(-bytes)} freed` : bytesText(bytes),
          ]),
        );
  const news = isDefault ? `New pools: ${size} copies, ${min_size} of them to write.\n` : "";
  return `${table}${news}${warningLines(warnings)}`;
}
