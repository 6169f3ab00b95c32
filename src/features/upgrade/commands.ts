import type { Job } from "../../api/contract/jobs.ts";
import { type CliCommand, command } from "../../cli/command.ts";
import { borderedTable } from "../../cli/render/table.ts";
import { warningLines } from "../../cli/render/words.ts";
import type { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { RotationReply, UpgradePlan, UpgradeReply } from "./contract.ts";
import { refreshObstacles } from "./refresh-obstacles.ts";

export const commands: CliCommand[] = [
  command("cluster upgrade", "Restart Ceph's daemons with the installed version, one at a time"),

  command(
    "cluster upgrade plan",
    "Show which daemons do not run what their node has installed, in the order of their restarts",
  )
    .option("--all", "as if every daemon were to be restarted")
    .run(({ client, print }, { all = false }) => print(client.planUpgrade({ all: `${all}` }), planText)),

  command(
    "cluster upgrade check",
    "Say whether all data is whole and served, so that this node's programs may be replaced; exit code 4 if not",
  ).run(async ({ client, print }) => {
    const obstacles = refreshObstacles(await client.status());
    if (obstacles.length > 0) throw new MicrocephError("UPGRADE_BLOCKED", obstacles.join("; "));
    await print({ obstacles }, () => "Nothing is in the way.\n");
  }),

  command("cluster upgrade run", "Restart outdated daemons one at a time, while all data stays available")
    .option("--all", "restart every daemon, also those that run what is installed")
    .option("--force", "go on where data is not served meanwhile, or is not whole")
    .option(
      "--yes",
      "shut out clients outside the cluster whose keys are of the older kind: each needs its new key then",
    )
    .run((session, { all, force, yes }) =>
      follow(session, session.client.upgrade({ all, force, shut_out: yes }), replyText),
    ),

  command(
    "cluster rotate-keys",
    "Replace the Ceph keys of all daemons, which restart in turn, and of client.admin",
  )
    .option("--force", "go on where a host is away, or data is not served meanwhile, or is not whole")
    .run((session, { force }) => follow(session, session.client.rotateKeys({ force }), rotationText)),
];

async function follow<T extends Pick<UpgradeReply, "warnings">>(
  { finish, print, tell }: Session,
  job: Promise<Job>,
  render: (clean: T) => string,
): Promise<void> {
  const reply = (await finish(await job)).result as unknown as T;
  tell(reply.warnings, warningLines);
  await print(reply, render);
}

function rotationText({ renewed, left }: RotationReply): string {
  const kept =
    left.length === 0 ? "" : `Not replaced: ${left.join(", ")}. For a client: microceph client rekey NAME\n`;
  return `Other keys for: ${renewed.join(", ")}.\n${kept}`;
}

function planText({ steps, nodes, release, older_keys = 0, older_clients, warnings }: UpgradePlan): string {
  const lines = nodes.map(
    ({ node, ceph, problem }) => `${node}: ${problem === "" ? `Ceph ${ceph} is installed` : problem}`,
  );
  const table =
    steps.length === 0
      ? "Every daemon runs what its node has installed.\n"
      : borderedTable(
          ["DAEMON", "NODE", "RUNNING", "INSTALLED"],
          steps.map(({ daemon, node, running, installed }) => [daemon, node, running, installed]),
        );
  const then =
    release === null ? "" : `Afterwards all OSDs run ${release}, and older ones can no longer join.\n`;
  const keys =
    older_keys === 0
      ? ""
      : `Then ${older_keys} of the cluster's own keys are replaced by ones of the newer kind (CVE-2025-30156), with a restart of each daemon.\n`;
  return `${lines.join("\n")}\n${table}${then}${keys}${clientsText(older_clients)}${warningLines(warnings)}`;
}

/** A member of an earlier version does not say. */
function clientsText(clients: readonly string[] = []): string {
  if (clients.length === 0) return "";
  const one = clients[0] ?? "";
  return [
    `Clients with keys of the older kind, which Ceph accepts for their sake: ${clients.join(", ")}.`,
    `  Give each another key (microceph client rekey ${one}), or shut them all out: microceph cluster upgrade run --yes`,
    "",
  ].join("\n");
}

function replyText({ restarted, release, renewed = [], older_clients }: UpgradeReply): string {
  const what =
    restarted.length === 0
      ? "Every daemon runs what its node has installed."
      : `Restarted: ${restarted.join(", ")}.`;
  const keys = renewed.length === 0 ? "" : `Other keys for: ${renewed.join(", ")}.\n`;
  const then = release === null ? "" : `OSDs older than ${release} can no longer join.\n`;
  return `${what}\n${then}${keys}${clientsText(older_clients)}`;
}
