import type { Command } from "commander";
import { parseDuration } from "../../cli/duration.ts";
import type { CliIo } from "../../cli/io.ts";
import type { Table } from "../../cli/render/table.ts";
import { Session } from "../../cli/session.ts";
import { isMicrocephError } from "../../errors/microceph-error.ts";
import { freshSelf } from "../recovery/fresh-self.ts";
import type { ShownTokenReply } from "./token-contract.ts";

interface JoinOptions {
  readonly microcephIp?: string;
  readonly availabilityZone?: string;
}

/** `microceph cluster add`, `cluster join` and `cluster token …` */
export function addTokenCommands(cluster: Command, io: CliIo): void {
  cluster
    .command("add")
    .description("Make a token by which one node joins: for networks without multicast, or without asking")
    .argument("<name>", "name that the node gets")
    .option("-t, --timeout <duration>", "how long it may be used: 90s, 30m, 12h, 7d", parseDuration, 10_800)
    .action(async (name: string, options: { readonly timeout: number }, command: Command) => {
      const session = new Session(io, command);
      const { mode } = await session.client.admission();
      const issued = await session.client.issueToken({ name, expire_after: options.timeout });
      await session.print(issued, ({ token }) => `${token}\n`);
      if (mode !== "closed") return;
      session.tell(
        name,
        (clean) => `Admission is closed: before ${clean} joins, microceph mesh admission approve\n`,
      );
    });

  cluster
    .command("join")
    .description("Join a cluster with a token")
    .argument("<token>", "as `microceph cluster add` has printed it on a member")
    .option("--microceph-ip <address>", "address of this node; Ceph's, too, if it is in the public network")
    .option("--availability-zone <zone>", "zone of this node: voters and monitors are spread over zones")
    .option(
      "--defer-ceph",
      "has no effect: the cluster places daemons, by its placement policy if it has one",
    )
    .action(async (token: string, { microcephIp, availabilityZone }: JoinOptions, command: Command) => {
      const session = new Session(io, command);
      const request = {
        token,
        ...(microcephIp === undefined ? {} : { microcephIp }),
        ...(availabilityZone === undefined ? {} : { availabilityZone }),
      };
      const { client } = session;
      const job = await client.joinByToken(request).catch(async (error: unknown) => {
        if (!isMicrocephError(error, "ALREADY_INITIALIZED") || error.data.state !== "removed") throw error;
        // Its key is barred for good. The reset is refused while the node has an OSD.
        await freshSelf(session, (await client.reset({ keep_disks: false })).id);
        return client.joinByToken(request);
      });
      const { result } = await session.finish(job);
      await session.print(result, () => "");
    });

  const tokens = cluster.command("token").description("Tokens by which nodes join");

  tokens
    .command("list")
    .description("List the tokens, without their secrets")
    .action(async (_options: object, command: Command) => {
      const session = new Session(io, command, { lists: true });
      await session.print(await session.client.tokens(), tokenTable);
    });

  tokens
    .command("revoke")
    .description("Revoke an unused token")
    .argument("<name>", "name that it was made for")
    .action(async (name: string, _options: object, command: Command) => {
      const session = new Session(io, command);
      await session.print(await session.client.revokeToken({ name }), () => "");
    });
}

function tokenTable(tokens: readonly ShownTokenReply[]): Table {
  return {
    header: ["NAME", "EXPIRES AT", "USED BY"],
    rows: tokens.map(({ name, expires_at, used_by }) => [name, expires_at, used_by ?? ""]),
  };
}
