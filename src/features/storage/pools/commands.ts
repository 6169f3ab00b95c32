import { type CliCommand, command } from "#cli/command.ts";
import { confirmOption, numberFromOne } from "#cli/option-values.ts";
import { answersYes, isPerson } from "#cli/question.ts";
import { outlookText } from "#cli/render/outlook.ts";
import { borderedTable, type Table } from "#cli/render/table.ts";
import { bytes as bytesText, warningLines } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError, refuse } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";
import { changeClass, consentOption, dryRunOption } from "./class-command.ts";
import type { ConversionPlan, PoolPlan, PoolRow, ReplicasPlan } from "./contract.ts";
import { removalText } from "./removal-text.ts";
import { classOption, erasureOption, storageText } from "./storage-options.ts";
import { deviceClasses } from "./storage-values.ts";

export const commands: CliCommand[] = [
  command("pool", "Manage pools and their number of replicas"),

  command("pool list", "List the pools").list(({ client, print }) => print(client.pools(), poolTable)),

  command("pool create", "Create a replicated or erasure-coded pool")
    .argument("<name>", "pool name: letters, digits, '.', '_' and '-'")
    .option("--size <n>", "number of replicas (default: the cluster's default for new pools)", numberFromOne)
    .option(
      "--pg-num <n>",
      "number of placement groups (default: scaled automatically by Ceph)",
      numberFromOne,
    )
    .option(
      "--application <name>",
      "application that uses the pool: rbd, cephfs, rgw or a custom name (default: rbd)",
    )
    .option(...classOption)
    .option(...erasureOption)
    .option(confirmOption, "allow a single replica; one disk failure then loses data")
    .option(...dryRunOption)
    .run(
      async (
        session,
        name,
        { size, pgNum, application, dryRun, yesIReallyMeanIt: confirmed, ...storage },
      ) => {
        const { client, print } = session;
        const request = {
          name,
          confirmed,
          size,
          pg_num: pgNum,
          application,
          class: storage.class,
          erasure: storage.erasure,
        };
        if (dryRun) {
          const plan = await client.planPool(request);
          await print(plan, newPoolText);
          return refuse(plan.refused);
        }
        await print(
          await client.createPool(request),
          (row) =>
            `Created pool ${row.pool}${(row.storage?.data.data_shards ?? 1) > 1 ? "" : ` with ${counted(row.size, "copy", "copies")}`}.\n${storageText(row.storage)}`,
        );
      },
    ),

  command("pool remove", "Remove a pool and all its data")
    .argument("<name>", "pool to remove")
    .option(confirmOption, "agree to delete all its data")
    .option(
      "--force",
      "continue even if its images are in use, images that might need the pool cannot be checked, or the pool of an S3 gateway has lost its data",
    )
    .run(({ client, printResult }, name, { yesIReallyMeanIt: confirmed, force }) =>
      printResult(client.removePool({ pool: name, confirmed, force }), (result) =>
        removalText(`pool ${name}`, result),
      ),
    ),

  command("pool set-class", "Move pools to another device class, after showing how much data moves")
    .argument("[pool...]", "pools to move")
    .requiredOption(
      "--class <class>",
      "the new device class; the value `any` uses the disks of all classes, and requires --default",
      [...deviceClasses, "any"] as const,
    )
    .option(
      "--default",
      "change the default device class; every pool that uses the default class moves to the new class",
    )
    .option(...dryRunOption)
    .option(...consentOption)
    .run((session, pools, options) => {
      const request = { pools, class: options.class, default: options.default, consent: options.yes };
      return changeClass(session, options.dryRun, {
        plan: () => session.client.planPoolClass(request),
        start: () => session.client.setPoolClass(request),
      });
    }),

  command("pool set-rf", "Set the number of replicas (the replication factor) of pools")
    .argument(
      "<pool...>",
      'pools to change, or "*" for all existing and future pools. To change only the default for future pools, give ""',
    )
    .requiredOption("--size <n>", "number of replicas", numberFromOne)
    .option(...dryRunOption)
    .option(confirmOption, "allow a single replica, or a size at which a pool survives fewer failures")
    .run(async (session, pools, { size, dryRun, yesIReallyMeanIt: confirmed }) => {
      const { client, print, printResult } = session;
      const request = { pools, size, confirmed };
      if (dryRun) {
        const plan = await client.planReplicas(request);
        await print(plan, (shown) => `${planText(shown, "would")}${outlookText(shown.outlook)}`);
        return refuse(plan.refused);
      }
      if (!confirmed && isPerson(session))
        await confirmFewerCopies(session, await client.planReplicas(request));
      await printResult(client.setReplicas(request), (plan: ReplicasPlan) => planText(plan, "will"));
    }),

  command(
    "pool convert",
    "Convert pools to the layout for two storage hosts (two replicas on each), or back to three replicas when a third host has disks",
  )
    .argument(
      "[pool...]",
      "pools to convert; if omitted, all pools are converted, and new pools get the same layout",
    )
    .option(...dryRunOption)
    .option("--yes", "confirm the change from four replicas to three")
    .run(async ({ client, print, printResult }, pools, { dryRun, yes: confirmed }) => {
      if (dryRun) {
        const plan = await client.planConversion({ pools, confirmed });
        await print(plan, (shown) => conversionText(shown, "would"));
        return refuse(plan.refused);
      }
      await printResult(client.convertPools({ pools, confirmed }), (plan: ConversionPlan) =>
        conversionText(plan, "will"),
      );
    }),
];

/** Throws the refusal of the plan, or CANCELLED if the person does not agree. */
async function confirmFewerCopies({ io, tell }: Session, plan: ReplicasPlan): Promise<void> {
  refuse(plan.refused);
  if (plan.pools.every(({ from, to }) => to >= from)) return;
  tell(plan, (shown) => planText(shown, "would"));
  if (!(await answersYes(io, `Delete copies, and keep only ${plan.size}?`)))
    throw new MicrocephError("CANCELLED", "the number of copies was not changed");
}

function newPoolText({
  pool,
  size,
  min_size,
  crush_rule,
  pg_num,
  outlook,
  storage,
  refused,
}: PoolPlan): string {
  if (refused) return "";
  if (storage !== undefined)
    return `Pool ${pool} would have ${pg_num} placement groups, with the CRUSH rule ${crush_rule}.\n${storageText(storage)}`;
  const copies = counted(size, "copy", "copies");
  return `Pool ${pool} would keep ${copies} (at least ${min_size} for writes) in ${pg_num} placement groups, with the CRUSH rule ${crush_rule}.\n${outlookText(outlook)}`;
}

function conversionText(plan: ConversionPlan, verb: "would" | "will"): string {
  const layout = plan.layout === "two-hosts" ? "two copies on each host" : "three copies on different hosts";
  const names = plan.pools.map(({ pool }) => pool).join(", ");
  const lines = [
    names === "" ? "No pool needs converting." : `These pools ${verb} keep ${layout}: ${names}.`,
    ...(plan.default ? [`New pools ${verb} keep ${layout}.`] : []),
    ...(names !== "" && verb === "will"
      ? ["The change is complete when Ceph has moved the data. `microceph status` shows the progress."]
      : []),
  ];
  return `${lines.join("\n")}\n${outlookText(plan.outlook)}${warningLines(plan.warnings)}`;
}

function poolTable(pools: readonly PoolRow[]): Table {
  const hasClasses = pools.some((row) => row.class !== undefined);
  return {
    header: [
      "NAME",
      "SIZE",
      "CRUSH RULE",
      "MIN SIZE",
      "PGS",
      "APPLICATION",
      "STORED",
      ...(hasClasses ? ["CLASS"] : []),
    ],
    spare: ["CRUSH RULE", "MIN SIZE", "APPLICATION"],
    rows: pools.map(({ pool, size, crush_rule, min_size, pg_num, applications, bytes, ...row }) => [
      ...[pool, String(size), crush_rule, String(min_size), String(pg_num), applications.join(",")],
      bytes === null ? "" : bytesText(bytes),
      ...(hasClasses ? [row.class ?? "any"] : []),
    ]),
  };
}

function planText(
  { size, min_size, default: isDefault, pools, warnings }: ReplicasPlan,
  verb: "would" | "will",
): string {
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
  const news = isDefault
    ? `New pools ${verb} keep ${counted(size, "copy", "copies")} and need ${min_size} to accept writes.\n`
    : "";
  return `${table}${news}${warningLines(warnings)}`;
}
