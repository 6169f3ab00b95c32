import { command } from "../../cli/command.ts";
import { nodeHelp } from "../../cli/option-values.ts";
import type { Session } from "../../cli/session.ts";
import { MicrocephError, refuse } from "../../errors/microceph-error.ts";
import type { RemovalPlan, RemovalReply } from "./contract.ts";

interface RemoveOptions {
  readonly dead?: true;
  readonly force?: true;
  readonly dryRun?: true;
  readonly cancel?: true;
  readonly revoke?: true;
  readonly confirmFailureDomainDowngrade?: true;
  readonly prohibitCrushScaledown?: true;
}

/** As `disk remove` has them. */
const downgradeOption = [
  "--confirm-failure-domain-downgrade",
  "copies may share hosts or racks afterwards, where too few are left",
] as const;
const scaledownOption = [
  "--prohibit-crush-scaledown",
  "where too few hosts or racks are left, keep the rule and have fewer copies",
] as const;

export const removalCommands = [
  command("cluster remove", "Move what a member carries to the others, then forget it")
    .argument("<node>", nodeHelp)
    .option("--dead", "it failed and does not come back: the others act without it")
    .option("-f, --force", "as --dead if it has failed")
    .option(
      "--revoke",
      "it may be in other hands: replace the keys that it used; follow with `cluster rotate-keys`",
    )
    .option("--dry-run", "only say what would be done")
    .option("--cancel", "call a removal off; what has moved stays where it is")
    .option(...downgradeOption)
    .option(...scaledownOption)
    .run(async (session, node, options) => {
      if (options.cancel) return cancel(session, node, options);
      await remove(session, node, options);
    }),

  command("cluster leave", "Move what this node carries to the others, then leave the cluster")
    .option("--dry-run", "only say what would be done")
    .option(...downgradeOption)
    .option(...scaledownOption)
    .run(async (session, options) => remove(session, (await session.client.mesh()).self.id, options)),
];

async function cancel(session: Session, node: string, options: RemoveOptions): Promise<void> {
  if (options.dead || options.force || options.dryRun) {
    throw new MicrocephError("USAGE", "--cancel goes with no other option");
  }
  await session.print(session.client.cancelRemoval({ node }), ({ name }) => `${name} stays a member.\n`);
}

async function remove(session: Session, node: string, options: RemoveOptions): Promise<void> {
  const request = {
    ...{ node, dead: options.dead, force: options.force, revoke: options.revoke },
    confirm_crush_downgrade: options.confirmFailureDomainDowngrade,
    prohibit_crush_scaledown: options.prohibitCrushScaledown,
  };
  const plan = await session.client.planRemoval(request);
  if (options.dryRun) {
    await session.print(plan, planText);
    // It ends as the removal would.
    return refuse(plan.refused);
  }
  refuse(plan.refused);
  // What is about to happen is said before it does, and not among the results.
  session.tell(plan, planText);
  await session.printResult(session.client.removeMember(request), replyText);
  if (request.revoke) session.tell(plan, otherKeysText);
}

function otherKeysText({ name }: RemovalPlan): string {
  return `${name} could read the keys of all other daemons, and those still open Ceph. Next: microceph cluster rotate-keys\n`;
}

function replyText({ name, left = [], warning }: RemovalReply): string {
  return [
    `Removed ${name} from the cluster.`,
    ...left.map((text) => `Not replaced: ${text}`),
    ...(warning ? [`Warning: ${warning}`] : []),
    "",
  ].join("\n");
}

function planText({ name, dead, steps, left }: RemovalPlan): string {
  const head = dead ? `${name} is removed as dead, by the others alone:` : `${name} leaves:`;
  return `${[head, ...steps.map((step) => `  - ${step}`), `Afterwards ${left}.`].join("\n")}\n`;
}
