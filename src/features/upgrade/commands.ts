import type { Command } from "commander";
import type { CliIo } from "../../cli/io.ts";
import { borderedTable } from "../../cli/render/table.ts";
import { warningLines } from "../../cli/render/words.ts";
import { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { RotationReply, UpgradePlan, UpgradeReply } from "./contract.ts";
import { refreshObstacles } from "./refresh-obstacles.ts";

interface UpgradeOptions {
  readonly all?: true;
  readonly force?: true;
  readonly yes?: true;
}

/** `microceph cluster upgrade …` and `cluster rotate-keys` */
export function addUpgradeCommands(cluster: Command, io: CliIo): void {
  const upgrade = cluster
    .command("upgrade")
    .description("Restart Ceph's daemons with the installed version, one at a time");

  upgrade
    .command("plan")
    .description(
      "Show which daemons do not run what their node has installed, in the order of their restarts",
    )
    .option("--all", "as if every daemon were to be restarted")
    .action(async ({ all = false }: { readonly all?: boolean }, command: Command) => {
      const session = new Session(io, command);
      await session.print(await session.client.planUpgrade({ all: `${all}` }), planText);
    });

  upgrade
    .command("check")
    .description(
      "Say whether all data is whole and served, so that this node's programs may be replaced; exit code 4 if not",
    )
    .action(async (_options: object, command: Command) => {
      const session = new Session(io, command);
      const obstacles = refreshObstacles(await session.client.status());
      if (obstacles.length > 0) throw new MicrocephError("UPGRADE_BLOCKED", obstacles.join("; "));
      await session.print({ obstacles }, () => "Nothing is in the way.\n");
    });

  upgrade
    .command("run")
    .description("Restart outdated daemons one at a time, while all data stays available")
    .option("--all", "restart every daemon, also those that run what is installed")
    .option("--force", "go on where data is not served meanwhile, or is not whole")
    .option(
      "--yes",
      "shut out clients outside the cluster whose keys are of the older kind: each needs its new key then",
    )
    .action(async (options: UpgradeOptions, command: Command) => {
      const session = new Session(io, command);
      const { all = false, force = false, yes = false } = options;
      const request = { all, force, ...(yes ? { shut_out: true } : {}) };
      const { result } = await session.finish(await session.client.upgrade(request));
      const reply = result as unknown as UpgradeReply;
      session.tell(reply.warnings, warningLines);
      await session.print(reply, replyText);
    });

  cluster
    .command("rotate-keys")
    .description("Replace the Ceph keys of all daemons, which restart in turn, and of client.admin")
    .option("--force", "go on where a host is away, or data is not served meanwhile, or is not whole")
    .action(async ({ force = false }: { readonly force?: boolean }, command: Command) => {
      const session = new Session(io, command);
      const { result } = await session.finish(await session.client.rotateKeys({ force }));
      const reply = result as unknown as RotationReply;
      session.tell(reply.warnings, warningLines);
      await session.print(reply, rotationText);
    });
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
