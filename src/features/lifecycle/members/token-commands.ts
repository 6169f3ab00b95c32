import { resolve } from "node:path";
import { command } from "#cli/command.ts";
import { parseDuration } from "#cli/duration.ts";
import type { Table } from "#cli/render/table.ts";
import { line, moment } from "#cli/render/words.ts";
import { readSecret } from "#cli/secret-input.ts";
import type { Session } from "#cli/session.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { joinLine } from "#features/lifecycle/releases/join-line.ts";
import { shellWord } from "#ids/shell-word.ts";
import { retryWhile } from "#process/wait-until.ts";
import { shortBuild } from "#version/build-text.ts";
import type { ShownTokenReply } from "./contract.ts";
import { freshSelf } from "./fresh-self.ts";

const tokenSeconds = 10_800;
const daemonStartMs = 120_000;

export const tokenCommands = [
  command(
    "cluster add",
    "Print a line that installs the cluster's version on a new machine and admits it, or create a join token",
  )
    .argument(
      "[name]",
      "create a token for a member with this name, which then needs neither multicast nor approval",
    )
    .option(
      "--package <file>",
      "the Debian package for the line, if the cluster does not find one of its version",
    )
    .preset(
      "-t, --timeout <duration>",
      "how long the token is valid, such as 90s, 30m, 12h or 7d",
      parseDuration,
      tokenSeconds,
    )
    .run(async (session, name, options) => {
      if (name === undefined ? options.timeout !== tokenSeconds : options.package !== undefined)
        throw new MicrocephError("USAGE", "--timeout works only with a name, and --package only without one");
      const { client, tell } = session;
      const { mode } = await client.admission();
      if (name === undefined) await printInstallLine(session, options.package);
      else await printToken(session, name, options.timeout);
      if (mode !== "closed") return;
      tell(
        name ?? "the machine",
        (clean) => `Admission is closed. Before ${clean} can join, run: microceph mesh admission approve\n`,
      );
    }),

  command("cluster join", "Join a cluster with a token")
    .argument(
      "<token>",
      "the token that `microceph cluster add NAME` printed on a member, or - for standard input",
    )
    .option(
      "--microceph-ip <address>",
      "address of this node; Ceph also uses this address if it is in the public network",
    )
    .option(
      "--availability-zone <zone>",
      "availability zone of this node; voters and monitors are spread across zones",
    )
    .option("--defer-ceph", "has no effect; the cluster decides which daemons run on this node")
    .run(async (session, given, { microcephIp, availabilityZone }) => {
      const token = given === "-" ? await tokenOfLine(session) : given;
      const request = { token, microcephIp, availabilityZone };
      const job = await session.client.joinByToken(request).catch(async (error: unknown) => {
        if (!isMicrocephError(error, "ALREADY_INITIALIZED") || error.data.state !== "removed") throw error;
        // Its key is barred for good. The reset is refused while the node has an OSD.
        await freshSelf(session, (await session.client.reset({ keep_disks: false })).id);
        return session.client.joinByToken(request);
      });
      await session.printResult(job, ({ name }) =>
        given === "-" ? `${name} is a member of the cluster.\n` : "",
      );
    }),

  command("cluster token", "Manage join tokens"),

  command("cluster token list", "List the tokens, without their secrets").list(({ client, print }) =>
    print(client.tokens(), tokenTable),
  ),

  command("cluster token remove", "Remove an unused token, so that no node can join with it")
    .argument("<name>", "node name that the token was created for")
    .run(({ client, print }, name) => print(client.revokeToken({ name }), () => "")),
];

/** Reads the token, and waits for the daemon, which the pasted line has only just installed. */
async function tokenOfLine({ client, io }: Session): Promise<string> {
  const token = await readSecret(io, { what: "token", file: "-" });
  await retryWhile(
    (error) => isMicrocephError(error, "DAEMON_NOT_RUNNING") && !io.signal.aborted,
    () => client.server(),
    { deadlineMs: daemonStartMs, intervalMs: 500 },
  );
  return token;
}

/**
 * A script for MicroCeph captures a token for each node, although the node may have joined by itself, and that node's
 * `cluster join` then succeeds. A member's name is therefore refused only at a terminal. Throws NAME_TAKEN.
 */
async function printToken(
  { client, io, print, tell }: Session,
  name: string,
  seconds: number,
): Promise<void> {
  const issued = await client.issueToken({ name, expire_after: seconds });
  if (issued.is_member) {
    const hint = `To add another machine, run \`microceph cluster add\` with an unused name, or without a name. If ${name} was reinstalled, do that too, and then run \`microceph cluster take-back ${shellWord(name)}\`.`;
    if (io.stdout.isTTY)
      throw new MicrocephError("NAME_TAKEN", `${name} is already a member, and needs no token`, {
        hint,
        data: { name },
      });
    tell(`${name} is already a member, so this token admits no other machine. ${hint}`, line);
  }
  await print(issued, ({ token }) => `${token}\n`);
}

async function printInstallLine({ client, finish, print, tell }: Session, file?: string): Promise<void> {
  const { result } = await finish(
    await client.offerPackage(file === undefined ? {} : { path: resolve(file) }),
  );
  const { token } = await client.inviteMachine({});
  tell(result, ({ build, expiresAt, packages }) => {
    const architectures = packages.map(({ architecture }) => architecture).join(" or ");
    return `To install version ${shortBuild(build)} and join the cluster, paste this line on the new Debian or Ubuntu machine (${architectures}) before ${moment(expiresAt)} UTC:\n\n`;
  });
  await print({ ...result, line: joinLine(result.line, token) }, (clean) => line(clean.line));
  tell("Keep the line secret. It admits one machine, which can then read all data.", (text) => `\n${text}\n`);
}

function tokenTable(tokens: readonly ShownTokenReply[]): Table {
  return {
    header: ["NAME", "EXPIRES AT", "USED BY"],
    rows: tokens.map(({ name, expires_at, used_by }) => [name, expires_at, used_by ?? ""]),
  };
}
