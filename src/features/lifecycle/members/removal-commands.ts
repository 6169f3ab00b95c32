import { command } from "#cli/command.ts";
import { disconnectOption, nodeHelp } from "#cli/option-values.ts";
import { outlookText } from "#cli/render/outlook.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError, refuse } from "#errors/microceph-error.ts";
import type { RemovalPlan, RemovalReply } from "./contract.ts";

interface RemoveOptions {
  readonly dead?: true;
  readonly force?: true;
  readonly dryRun?: true;
  readonly cancel?: true;
  readonly revoke?: true;
  readonly disconnectClients?: true;
  readonly yes?: true;
  readonly prohibitCrushScaledown?: true;
}

/** As `disk remove` has them. */
const downgradeOption = [
  "--yes",
  "allow replicas to share a host if too few hosts remain, and accept that the cluster survives fewer failures",
] as const;
const scaledownOption = [
  "--prohibit-crush-scaledown",
  "keep the failure domain even if too few hosts or racks remain; data then has fewer replicas than configured",
] as const;

export const removalCommands = [
  command("cluster remove", "Move a member's data and roles to other members, then remove the member")
    .argument("<node>", nodeHelp)
    .option(
      "--dead",
      "remove a member that has failed permanently, once its data is available on other disks; if its data disks still work, use `cluster take-back` instead",
    )
    .option(
      "-f, --force",
      "remove the member even if it has failed; for a failed member, this is the same as --dead",
    )
    .option(
      "--revoke",
      "treat the member as compromised: also replace the keys of client.admin and of all daemons",
    )
    .option(...disconnectOption)
    .option("--dry-run", "show the steps without executing them")
    .option("--cancel", "cancel a removal in progress; roles that have already moved are not moved back")
    .option(...downgradeOption)
    .option(...scaledownOption)
    .run(async (session, node, options) => {
      if (options.cancel) return cancel(session, node, options);
      await remove(session, node, options);
    }),

  command("cluster leave", "Move this node's data and roles to other members, then leave the cluster")
    .option("--dry-run", "show the steps without executing them")
    .option(...downgradeOption)
    .option(...scaledownOption)
    .run(async (session, options) => remove(session, (await session.client.mesh()).self.id, options)),
];

async function cancel(session: Session, node: string, options: RemoveOptions): Promise<void> {
  if (options.dead || options.force || options.dryRun) {
    throw new MicrocephError("USAGE", "--cancel cannot be combined with other options");
  }
  await session.print(
    session.client.cancelRemoval({ node }),
    ({ name }) => `Cancelled the removal of ${name}.\n`,
  );
}

async function remove(session: Session, node: string, options: RemoveOptions): Promise<void> {
  const request = {
    ...{ node, dead: options.dead, force: options.force, revoke: options.revoke },
    disconnect_clients: options.disconnectClients,
    confirm_crush_downgrade: options.yes,
    prohibit_crush_scaledown: options.prohibitCrushScaledown,
  };
  const plan = await session.client.planRemoval(request);
  if (options.dryRun) {
    const verdict = plan.refused ? "" : "Dry run: nothing was changed.\n";
    await session.print(plan, (clean) => planText(clean) + outlookText(clean.outlook) + verdict);
    // It ends as the removal would.
    return refuse(plan.refused);
  }
  refuse(plan.refused);
  // What is about to happen is said before it does, and not among the results.
  session.tell(plan, planText);
  const reply = (await session.finish(await session.client.removeMember(request))).result;
  await session.print(reply, replyText);
  if (request.revoke) session.tell(reply, nextStepsText);
}

function nextStepsText({ name, left = [], client_keys: clients }: RemovalReply): string {
  if (clients === undefined || left.length > 0) {
    return `The revocation is not complete: ${name} might still know valid keys. When all members are online, run on a member: microceph cluster rotate-keys\n`;
  }
  const rekey = `Replace the keys of these clients with \`microceph client rekey NAME\`: ${clients.join(", ")}.\n`;
  return `Replaced the keys of client.admin and of all daemons. ${name} also had access to the keys of clients and S3 users; those keys were not replaced.\n${clients.length > 0 ? rekey : ""}`;
}

function replyText({ name, left = [], warning }: RemovalReply): string {
  return [
    `Removed ${name} from the cluster.`,
    ...left.map((text) => `Not replaced: ${text}`),
    ...(warning ? [`Warning: ${warning}`] : []),
    "",
  ].join("\n");
}

function planText({ name, dead, steps, left, dependents = [] }: RemovalPlan): string {
  const head = dead ? `Steps to remove the dead member ${name}:` : `Steps to remove ${name}:`;
  const list = (title: string, items: readonly string[]): string[] =>
    items.length === 0 ? [] : [title, ...items.map((item) => `  - ${item}`)];
  return [
    ...list(head, steps),
    ...list(`What depends on ${name}:`, dependents),
    `Afterwards, ${left}.\n`,
  ].join("\n");
}
