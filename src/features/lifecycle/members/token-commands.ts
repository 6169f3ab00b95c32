import { resolve } from "node:path";
import { command } from "../../../cli/command.ts";
import { parseDuration } from "../../../cli/duration.ts";
import type { Table } from "../../../cli/render/table.ts";
import { line, moment } from "../../../cli/render/words.ts";
import type { Session } from "../../../cli/session.ts";
import { isMicrocephError, MicrocephError } from "../../../errors/microceph-error.ts";
import { shortBuild } from "../../../version/build-text.ts";
import type { ShownTokenReply } from "./contract.ts";
import { freshSelf } from "./fresh-self.ts";

const tokenSeconds = 10_800;

export const tokenCommands = [
  command(
    "cluster add",
    "Print a line that installs the cluster's version on a new machine, or create a join token",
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
      if (name === undefined) return printInstallLine(session, options.package);
      const { client, print, tell } = session;
      const { mode } = await client.admission();
      const issued = await client.issueToken({ name, expire_after: options.timeout });
      await print(issued, ({ token }) => `${token}\n`);
      if (mode !== "closed") return;
      tell(
        name,
        (clean) => `Admission is closed. Before ${clean} can join, run: microceph mesh admission approve\n`,
      );
    }),

  command("cluster join", "Join a cluster with a token")
    .argument("<token>", "the token that `microceph cluster add NAME` printed on a member")
    .option(
      "--microceph-ip <address>",
      "address of this node; Ceph also uses this address if it is in the public network",
    )
    .option(
      "--availability-zone <zone>",
      "availability zone of this node; voters and monitors are spread across zones",
    )
    .option("--defer-ceph", "has no effect; the cluster decides which daemons run on this node")
    .run(async (session, token, { microcephIp, availabilityZone }) => {
      const request = { token, microcephIp, availabilityZone };
      const job = await session.client.joinByToken(request).catch(async (error: unknown) => {
        if (!isMicrocephError(error, "ALREADY_INITIALIZED") || error.data.state !== "removed") throw error;
        // Its key is barred for good. The reset is refused while the node has an OSD.
        await freshSelf(session, (await session.client.reset({ keep_disks: false })).id);
        return session.client.joinByToken(request);
      });
      await session.printResult(job, () => "");
    }),

  command("cluster token", "Manage join tokens"),

  command("cluster token list", "List the tokens, without their secrets").list(({ client, print }) =>
    print(client.tokens(), tokenTable),
  ),

  command("cluster token remove", "Remove an unused token, so that no node can join with it")
    .formerly("cluster token revoke")
    .argument("<name>", "node name that the token was created for")
    .run(({ client, print }, name) => print(client.revokeToken({ name }), () => "")),
];

async function printInstallLine({ client, finish, print, tell }: Session, file?: string): Promise<void> {
  const { result } = await finish(
    await client.offerPackage(file === undefined ? {} : { path: resolve(file) }),
  );
  tell(result, ({ build, expiresAt, packages }) => {
    const architectures = packages.map(({ architecture }) => architecture).join(" or ");
    return `To install version ${shortBuild(build)}, paste this line on the new Debian or Ubuntu machine (${architectures}) before ${moment(expiresAt)} UTC:\n\n`;
  });
  await print(result, (clean) => line(clean.line));
  tell(
    "If `microceph mesh status` then lists the machine as pending, run: microceph mesh approve NAME",
    (text) => `\n${text}\n`,
  );
}

function tokenTable(tokens: readonly ShownTokenReply[]): Table {
  return {
    header: ["NAME", "EXPIRES AT", "USED BY"],
    rows: tokens.map(({ name, expires_at, used_by }) => [name, expires_at, used_by ?? ""]),
  };
}
