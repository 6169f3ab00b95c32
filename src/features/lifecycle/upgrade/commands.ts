import type { Job } from "#api/contract/jobs.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { disconnectOption } from "#cli/option-values.ts";
import { borderedTable } from "#cli/render/table.ts";
import { warningLines } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { pollUntil } from "#process/wait-until.ts";
import { isLaterSeries } from "#version/series.ts";
import type { RotationReply, UpgradePlan, UpgradeReply } from "./contract.ts";

type RestartableService = Parameters<Session["client"]["restartService"]>[0]["service"];

const etcdRestartMs = 600_000;

export const commands: CliCommand[] = [
  command(
    "restart",
    "Restart a daemon that hangs, and wait until it works again. This interrupts its clients",
  )
    .argument(
      "<service>",
      "the service, with the same name as in `microceph enable`, such as mon; for an OSD, use `disk restart`",
    )
    .option("--target <node>", "node that runs the daemon (default: this node)")
    .run(async (session, name, { target }) => {
      const client = session.client.withTarget(target);
      // The daemon validates the name, and its error lists the services.
      const service = name as RestartableService;
      await session.finish(await client.restartService({ service }), client);
      await session.print({ service }, () => `Restarted ${service}.\n`);
    }),

  command("cluster upgrade", "Restart Ceph's daemons with the installed version, one at a time"),

  command("cluster upgrade plan", "List the daemons that do not run the installed version, in restart order")
    .option("--all", "plan a restart of every daemon")
    .run(({ client, print }, { all = false }) => print(client.planUpgrade({ all: `${all}` }), planText)),

  command(
    "cluster upgrade check",
    "Check that all data is healthy and available, so that this node can be updated. The exit status is 4 if the check fails",
  ).run(async ({ client, print }) => {
    const { obstacles } = await client.checkUpgrade();
    if (obstacles.length > 0) throw new MicrocephError("UPGRADE_BLOCKED", obstacles.join("; "));
    await print({ obstacles }, () => "This node can be updated now.\n");
  }),

  command(
    "cluster upgrade run",
    "Restart outdated daemons one at a time, while all data stays available. This also confirms an installed new series of Ceph or etcd, which cannot be undone",
  )
    .option("--all", "restart every daemon, even those that already run the installed version")
    .option("--force", "continue even if data is degraded or becomes unavailable")
    .option(
      "--replace-client-keys",
      "also replace client keys of the older type (aes); you must then give each client its new key. Keys that are in use or marked with `client keep-older` are not replaced",
    )
    .option(...disconnectOption)
    .option("--dry-run", "run the checks and show the restarts, without restarting anything")
    .run(async (session, { all, force, replaceClientKeys, disconnectClients, dryRun }) => {
      if (dryRun) {
        const plan = await session.client.planUpgrade({ all: `${all ?? false}` });
        await session.print(plan, planText);
        const refused = plan.blocked ?? (force ? null : plan.interruption);
        if (refused) throw new MicrocephError("UPGRADE_BLOCKED", refused);
        return;
      }
      const request = { all, force, shut_out: replaceClientKeys, disconnect_clients: disconnectClients };
      const reply = await follow(session, session.client.upgrade(request), replyText);
      await untilEtcdRestarted(session, reply.etcd_restarts ?? []);
    }),

  command(
    "cluster rotate-keys",
    "Replace the keys of client.admin and of all daemons. Daemons other than OSDs restart, one at a time",
  )
    .option("--force", "continue even if a host is unreachable, or data is degraded or becomes unavailable")
    .option(...disconnectOption)
    .run(async (session, { force, disconnectClients }) => {
      const request = { force, disconnect_clients: disconnectClients };
      await follow(session, session.client.rotateKeys(request), rotationText);
    }),
];

async function follow<T extends Pick<UpgradeReply, "warnings">>(
  { finish, headline, printDetails, tell }: Session,
  job: Promise<Job<T>>,
  render: (clean: T, headline: Session["headline"]) => string,
): Promise<T> {
  const reply = (await finish(await job)).result;
  tell(reply.warnings, warningLines);
  await printDetails(reply, (clean) => render(clean, headline));
  return reply;
}

/** The job cannot wait for these restarts, because it would prevent them. Throws DEADLINE_EXCEEDED. */
async function untilEtcdRestarted({ client, tell }: Session, voters: readonly string[]): Promise<void> {
  const temporaryCodes = [
    "DAEMON_NOT_RUNNING",
    "CANCELLED",
    "NOT_INITIALIZED",
    "NOT_READY",
    "NOT_FOUND",
  ] as const;
  for (const name of voters) {
    tell(name, (clean) => `Waiting for ${clean} to start the new etcd.\n`);
    const check = async (): Promise<true | undefined> => {
      const { etcd, running_etcd } = await untilAnswered(() => client.withTarget(name).programs(), {
        temporaryCodes,
      });
      return running_etcd === undefined || isLaterSeries("etcd", etcd, running_etcd) ? undefined : true;
    };
    if (await pollUntil(check, { deadlineMs: etcdRestartMs, intervalMs: 1_000 })) continue;
    throw new MicrocephError("DEADLINE_EXCEEDED", `${name} has not started the new etcd yet`, {
      hint: "The rest of the upgrade is complete. microcephd restarts by itself once no job runs on that member and all voters are online. Check `microceph status`.",
    });
  }
}

function rotationText({ renewed, left }: RotationReply): string {
  const kept =
    left.length === 0
      ? ""
      : `Not replaced: ${left.join(", ")}. To replace a client's key, run: microceph client rekey NAME\n`;
  return `Replaced the keys of: ${renewed.join(", ")}.\n${kept}`;
}

function planText({ steps, nodes, release, older_keys = 0, older_clients, warnings }: UpgradePlan): string {
  const lines = nodes.map(
    ({ node, ceph, problem }) => `${node}: ${problem === "" ? `Ceph ${ceph} is installed` : problem}`,
  );
  const table =
    steps.length === 0
      ? "Every daemon runs the installed version.\n"
      : borderedTable(
          ["DAEMON", "NODE", "RUNNING", "INSTALLED"],
          steps.map(({ daemon, node, running, installed }) => [daemon, node, running, installed]),
        );
  const then =
    release === null
      ? ""
      : `Afterwards all OSDs run ${release}, and OSDs of older releases can no longer join.\n`;
  const keys =
    older_keys === 0
      ? ""
      : `Then ${older_keys} of the cluster's own keys are replaced with keys of the newer type (CVE-2025-30156). Each daemon restarts when its key is replaced.\n`;
  return `${lines.join("\n")}\n${table}${then}${keys}${clientsText(older_clients)}${warningLines(warnings)}`;
}

function clientsText(clients: readonly string[] = []): string {
  if (clients.length === 0) return "";
  return [
    `These clients have keys of the older type (aes): ${clients.join(", ")}.`,
    "  If a client's kernel is older than Linux 7.0, or its Ceph lacks the newer key type, keep its key: microceph client keep-older NAME",
    "  Otherwise replace its key: microceph client rekey NAME",
    "",
  ].join("\n");
}

function replyText(
  { restarted, release, renewed = [], older_clients }: UpgradeReply,
  headline: Session["headline"],
): string {
  const what =
    restarted.length === 0
      ? "Every daemon runs the installed version."
      : `Restarted: ${restarted.join(", ")}.`;
  const keys = renewed.length === 0 ? "" : `Replaced the keys of: ${renewed.join(", ")}.\n`;
  const then = release === null ? "" : `OSDs older than ${release} can no longer join.\n`;
  return `${headline(what)}\n${then}${keys}${clientsText(older_clients)}`;
}
