import { command } from "../../cli/command.ts";
import { parseDuration } from "../../cli/duration.ts";
import type { Table } from "../../cli/render/table.ts";
import { isMicrocephError } from "../../errors/microceph-error.ts";
import { freshSelf } from "../recovery/fresh-self.ts";
import type { ShownTokenReply } from "./contract.ts";

export const tokenCommands = [
  command(
    "cluster add",
    "Make a token by which one node joins: for networks without multicast, or without asking",
  )
    .argument("<name>", "name that the node gets")
    .preset("-t, --timeout <duration>", "how long it may be used: 90s, 30m, 12h, 7d", parseDuration, 10_800)
    .run(async ({ client, print, tell }, name, options) => {
      const { mode } = await client.admission();
      const issued = await client.issueToken({ name, expire_after: options.timeout });
      await print(issued, ({ token }) => `${token}\n`);
      if (mode !== "closed") return;
      tell(name, (clean) => `Admission is closed: before ${clean} joins, microceph mesh admission approve\n`);
    }),

  command("cluster join", "Join a cluster with a token")
    .argument("<token>", "as `microceph cluster add` has printed it on a member")
    .option("--microceph-ip <address>", "address of this node; Ceph's, too, if it is in the public network")
    .option("--availability-zone <zone>", "zone of this node: voters and monitors are spread over zones")
    .option(
      "--defer-ceph",
      "has no effect: the cluster places daemons, by its placement policy if it has one",
    )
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

  command("cluster token", "Tokens by which nodes join"),

  command("cluster token list", "List the tokens, without their secrets").list(({ client, print }) =>
    print(client.tokens(), tokenTable),
  ),

  command("cluster token revoke", "Revoke an unused token")
    .argument("<name>", "name that it was made for")
    .run(({ client, print }, name) => print(client.revokeToken({ name }), () => "")),
];

function tokenTable(tokens: readonly ShownTokenReply[]): Table {
  return {
    header: ["NAME", "EXPIRES AT", "USED BY"],
    rows: tokens.map(({ name, expires_at, used_by }) => [name, expires_at, used_by ?? ""]),
  };
}
