import { type CliCommand, command } from "../../cli/command.ts";
import { confirmOption, jsonOption } from "../../cli/option-values.ts";
import type { Table } from "../../cli/render/table.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { RemoteRow, ReplicatedPool, SiteReply } from "./contract.ts";
import { fileCommands } from "./file-commands.ts";
import { imageData, poolData, poolsData, remoteData } from "./replication-data.ts";

/** Its description is that of its verb, too. */
const ofImages = (path: string, description: string) =>
  command(`replication ${path}`, description).with((to) => to.parent?.description(description));

/** MicroCeph has no `rbd` here: it is a whole site that is handed over. */
const turnSite = (verb: "promote" | "demote", role: string, confirmation: string) =>
  ofImages(`${verb} [rbd]`, `Make this site ${role} for all images mirrored with the remote`)
    .requiredOption("--remote <name>", "the other site")
    .option(confirmOption, confirmation)
    .run(({ client, printResult }, { remote, yesIReallyMeanIt: force }) =>
      printResult<SiteReply>(client[`${verb}Site`]({ remote, force }), ({ changed }) =>
        changed.length === 0 ? "Nothing was to be done.\n" : `${changed.join(", ")}: ${verb}d.\n`,
      ),
    );

export const commands: CliCommand[] = [
  command("cluster export", "Print a token with which the named site mirrors images and files with this one")
    .argument("<remote>")
    .option("--json", "what is in the token")
    .run(async ({ client, print, printLine }, remote, { json }) => {
      const reply = await client.exportCluster({ remote });
      if (json) return printLine(JSON.parse(Buffer.from(reply.token, "base64").toString("utf8")));
      await print(reply, ({ token }) => `${token}\n`);
    }),

  command("remote", "Other sites that images and files are mirrored with"),

  command("remote import", "Add another site by the token that `cluster export` made there")
    .argument("<name>")
    .argument("<token>")
    .requiredOption("--local-name <name>", "what this site is called there")
    .run(async ({ client, print }, name, token, options) => {
      const row = await client.importRemote({ name, token, local_name: options.localName });
      await print(row, () => `${name} is known, and answers.\n`);
    }),

  command("remote list", "Sites that this one reaches, or that were given a key of it")
    .alias("ls")
    .option(...jsonOption)
    .list(async ({ client, print, printLine }, { json }) => {
      const rows = await client.remotes();
      if (json) return printLine(remoteData(rows));
      await print(rows, remoteTable);
    }),

  command("remote remove", "Forget a site, and take back the key that it was given")
    .argument("<name>")
    .run(({ client, print }, name) => print(client.removeRemote({ name }), () => `${name} is forgotten.\n`)),

  command("replication", "Images and files mirrored between sites"),

  ...fileCommands,

  ofImages("enable rbd", "Mirror a pool, or one image, with another site, in both directions")
    .argument("<resource>", "POOL or POOL/IMAGE")
    .requiredOption("--remote <name>", "the other site")
    .preset("--type <type>", "how", ["journal", "snapshot"], "journal")
    .option("--schedule <interval>", "how often a snapshot is mirrored: 5m, 2h, 1d")
    .option("--skip-auto-enable", "images of the pool that have no journal are left as they are")
    .run(async ({ client, print }, resource, { skipAutoEnable, ...options }) => {
      const request = { ...resourceOf(resource), ...options, skip_auto_enable: skipAutoEnable };
      await print(client.enableReplication(request), (one) => poolTable([one]));
    }),

  ofImages("disable rbd", "Stop mirroring a pool or one image")
    .argument("<resource>", "POOL or POOL/IMAGE")
    .option("--force", "confirm that the other site deletes its copies")
    .run(async ({ client, print }, resource, options) => {
      const reply = await client.disableReplication({ ...resourceOf(resource), confirmed: options.force });
      await print(reply, () => `${resource} is no longer mirrored.\n`);
    }),

  ofImages("list rbd", "Images that are mirrored, as this site sees them")
    .option("--pool <pool>", "of this pool only")
    .option(...jsonOption)
    .list(async ({ client, print, printLine }, options) => {
      const pools = await client.replication({ pool: options.pool });
      if (options.json) return printLine(poolsData(pools));
      await print(pools, poolTable);
    }),

  ofImages("status rbd", "How far the images of a pool, or one of them, are mirrored")
    .argument("<resource>", "POOL or POOL/IMAGE")
    .option(...jsonOption)
    .run(async ({ client, print, printLine }, resource, { json }) => {
      const { pool, image } = resourceOf(resource);
      const pools = (await client.replication({ pool })).map((one) => ({
        ...one,
        images: one.images.filter((each) => image === undefined || each.image === image),
      }));
      if (image !== undefined && pools.every(({ images }) => images.length === 0)) {
        throw new MicrocephError("NOT_FOUND", `${resource} is not mirrored`);
      }
      if (json) {
        const shown =
          image === undefined ? pools.map(poolData) : pools.flatMap(({ images }) => images.map(imageData));
        return printLine(shown[0]);
      }
      await print(pools, poolTable);
    }),

  ofImages("configure rbd", "How often a snapshot of an image is mirrored")
    .argument("<resource>", "POOL/IMAGE")
    .requiredOption("--schedule <interval>", "5m, 2h, 1d")
    .run(async ({ client, print }, resource, options) => {
      const { pool, image } = resourceOf(resource);
      if (image === undefined) throw new MicrocephError("USAGE", "a schedule is of one image: POOL/IMAGE");
      const request = { pool, image, schedule: options.schedule };
      await print(client.configureReplication(request), (one) => poolTable([one]));
    }),

  ofImages("resync rbd", "Copy images anew from the other site, after both were written")
    .argument("<resource>", "POOL or POOL/IMAGE")
    .option(confirmOption, "what was written here alone is lost")
    .run(async ({ client, print }, resource, { yesIReallyMeanIt: confirmed }) => {
      const reply = await client.resyncReplication({ ...resourceOf(resource), confirmed });
      await print(reply, ({ images }) => `${images.join(", ")}: copied anew.\n`);
    }),

  turnSite("promote", "primary", "also where it has not handed over: what it did not send is lost"),
  turnSite("demote", "non-primary", "has no effect; accepted for MicroCeph's scripts"),
];

/** Throws USAGE. */
function resourceOf(text: string): { pool: string; image?: string } {
  const [pool = "", image, ...more] = text.split("/");
  if (pool === "" || image === "" || more.length > 0) {
    throw new MicrocephError("USAGE", `"${text.slice(0, 80)}" is neither POOL nor POOL/IMAGE`);
  }
  return image === undefined ? { pool } : { pool, image };
}

function remoteTable(rows: readonly RemoteRow[]): Table {
  const word = (is: boolean): string => (is ? "yes" : "no");
  return {
    header: ["REMOTE NAME", "LOCAL NAME", "IMPORTED", "EXPORTED"],
    rows: rows.map(({ name, local_name, imported, exported }) => [
      ...[name, local_name ?? "", word(imported), word(exported)],
    ]),
  };
}

function poolTable(pools: readonly ReplicatedPool[]): Table {
  return {
    header: ["POOL", "IMAGE", "TYPE", "IS PRIMARY", "STATE", "LAST UPDATE", "DESCRIPTION"],
    rows: pools.flatMap(({ images }) =>
      images.map(({ pool, image, type, is_primary, state, last_update, description }) => [
        ...[pool, image, type, is_primary ? "yes" : "no", state, last_update, description],
      ]),
    ),
  };
}
