import type { Command } from "commander";
import { type CliCommand, command } from "#cli/command.ts";
import { confirmRepetition } from "#cli/confirm-repetition.ts";
import { confirmOption, jsonOption } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { line } from "#cli/render/words.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { RemoteRow, ReplicatedPool } from "./contract.ts";
import { fileCommands } from "./file-commands.ts";
import { imageData, poolData, poolsData, remoteData } from "./replication-data.ts";
import { serviceCommands } from "./service-commands.ts";

/** A command about RBD images. Its description also becomes the description of its parent verb. */
const imageCommand = (path: string, description: string) =>
  command(`replication ${path}`, description).with((to) => to.parent?.description(description));

/** The word `rbd` is optional, because MicroCeph's commands do not have it: they promote or demote a whole site. */
const siteCommand = (verb: "promote" | "demote", role: string, confirmation: string) =>
  imageCommand(`${verb} [rbd]`, `Make this site ${role} for all images mirrored with the remote`)
    .requiredOption("--remote <name>", "name of the remote site")
    .option(confirmOption, confirmation)
    .with((to) => verb === "demote" && to.hook("preAction", requireConfirmedDemotion))
    .run(({ client, printResult }, { remote, yesIReallyMeanIt: force }) =>
      printResult(client[`${verb}Site`]({ remote, force }), ({ changed, notes = [] }) =>
        [changed.length === 0 ? "Nothing to do." : `${changed.join(", ")}: ${verb}d.`, ...notes, ""].join(
          "\n",
        ),
      ),
    );

/** MicroCeph refuses its own form of the command without the confirmation, and its guide has the reader try that. */
function requireConfirmedDemotion(rbd: Command): void {
  if (rbd.parent?.args[0] === "rbd" || rbd.opts().yesIReallyMeanIt) return;
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    "nothing was demoted: a demotion makes all mirrored images read-only at this site, and a later resynchronization may cause data loss on this cluster",
    { hint: `To demote this site, add ${confirmOption}.` },
  );
}

export const commands: CliCommand[] = [
  ...serviceCommands,

  command("cluster export", "Create a token that lets another site mirror images and files with this one")
    .argument("<remote>", "a name of your choice for the remote site")
    .option("--json", "print the decoded contents of the token")
    .run(async ({ client, print, printLine }, remote, { json }) => {
      const reply = await client.exportCluster({ remote });
      if (json) return printLine(JSON.parse(Buffer.from(reply.token, "base64").toString("utf8")));
      await print(reply, ({ token }) => `${token}\n`);
    }),

  command("remote", "Manage the remote sites used for mirroring"),

  command("remote import", "Add a remote site, using the token from its `cluster export`")
    .argument("<name>", "a name of your choice for the remote site")
    .argument("<token>", "the token that `cluster export` printed at the remote site")
    .requiredOption(
      "--local-name <name>",
      "name of this site, as you passed it to `cluster export` at the remote site",
    )
    .run(async ({ client, print }, name, token, options) => {
      const row = await client.importRemote({ name, token, local_name: options.localName });
      await print(row, () => `Imported the site ${name}, which is reachable.\n`);
    }),

  command(
    "remote list",
    "List the remote sites: those that you imported, and those for which you created a token",
  )
    .option(...jsonOption)
    .list(async ({ client, print, printLine, tell }, { json }) => {
      const rows = await client.remotes();
      if (!json) return print(rows, remoteTable);
      const imported = remoteData(rows);
      // Scripts for MicroCeph search the output for these words.
      if (imported.length === 0) tell(null, () => "no remotes configured\n");
      printLine(imported);
    }),

  command("remote remove", "Remove a remote site and revoke its key")
    .argument("<name>", "name of the remote site")
    .run(({ client, print }, name) =>
      print(client.removeRemote({ name }), () => `Removed the site ${name}.\n`),
    ),

  command("replication", "Mirror RBD images and CephFS directories between sites"),

  ...fileCommands,

  imageCommand("enable rbd", "Mirror a pool, or one image, with another site, in both directions")
    .argument("<resource>", "POOL, POOL/IMAGE or POOL/NAMESPACE/IMAGE")
    .requiredOption("--remote <name>", "name of the remote site")
    .preset(
      "--type <type>",
      "mirroring mode; images that Linux maps need snapshot",
      ["journal", "snapshot"],
      "journal",
    )
    .option("--schedule <interval>", "interval between mirror snapshots, such as 5m, 2h or 1d", cephInterval)
    .option("--skip-auto-enable", "do not start to mirror the images of the pool that are not mirrored yet")
    .option(
      confirmOption,
      "agree that the other site copies again the images that leave journal mode, and that its own images of the pool are mirrored to this site",
    )
    .run(async ({ client, print, tell }, resource, { skipAutoEnable, yesIReallyMeanIt, ...options }) => {
      const reply = await client.enableReplication({
        ...{ ...resourceOf(resource), ...options, skip_auto_enable: skipAutoEnable },
        confirmed: yesIReallyMeanIt,
      });
      await print(reply, (one) => poolTable([one]));
      tell(
        `Mirroring of ${resource} with ${options.remote} is enabled. The mirror daemons can take a minute to start copying. To follow them, run \`microceph replication status rbd ${resource}\` at ${options.remote}.`,
        line,
      );
      for (const note of reply.notes ?? []) tell(note, line);
    }),

  imageCommand("disable rbd", "Stop mirroring a pool or one image")
    .argument("<resource>", "POOL or POOL/IMAGE")
    .option(confirmOption, "agree that the other site will delete its copies of the images")
    .microcephFlag("--force", { yesIReallyMeanIt: true })
    .run(async ({ client, print }, resource, options) => {
      const reply = await client.disableReplication({
        ...resourceOf(resource),
        confirmed: options.yesIReallyMeanIt,
      });
      await print(reply, () => `${resource} is no longer mirrored.\n`);
    }),

  imageCommand("list rbd", "List the mirrored images")
    .option("--pool <pool>", "list only the images of this pool")
    .option(...jsonOption)
    .list(async ({ client, print, printLine }, options) => {
      const pools = await client.replication({ pool: options.pool });
      if (options.json) return printLine(poolsData(pools));
      await print(pools, poolTable);
    }),

  imageCommand("status rbd", "Show the mirroring status of a pool or an image")
    .argument("[resource]", "POOL or POOL/IMAGE (default: all mirrored pools)")
    .option(...jsonOption)
    .run(async ({ client, print, printLine }, resource, { json }) => {
      if (resource === undefined) {
        const all = await client.replication({});
        return json ? printLine(all.map(poolData)) : print(all, poolTable);
      }
      const { pool, image } = resourceOf(resource);
      const pools = (await client.replication({ pool })).map((one) => ({
        ...one,
        images: one.images.filter((each) => image === undefined || each.image === image),
      }));
      if (image !== undefined && pools.every(({ images }) => images.length === 0)) {
        throw new MicrocephError("NOT_FOUND", `${resource} is not mirrored`, {
          hint: "Run `microceph replication list rbd` to see what is mirrored.",
        });
      }
      if (json) {
        const shown =
          image === undefined ? pools.map(poolData) : pools.flatMap(({ images }) => images.map(imageData));
        return printLine(shown[0]);
      }
      await print(pools, poolTable);
    }),

  imageCommand("configure rbd", "Set the mirror snapshot interval of an image")
    .argument("<resource>", "POOL/IMAGE")
    .requiredOption("--schedule <interval>", "interval between mirror snapshots, such as 5m, 2h or 1d")
    .run(async ({ client, print }, resource, options) => {
      const { pool, image } = resourceOf(resource);
      if (image === undefined)
        throw new MicrocephError("USAGE", "a schedule applies to one image: specify POOL/IMAGE");
      const request = { pool, image, schedule: cephInterval(options.schedule) };
      await print(client.configureReplication(request), (one) => poolTable([one]));
    }),

  imageCommand(
    "resync rbd",
    "Replace this site's images with new copies from the remote site, after both sites have changed the same images (split brain)",
  )
    .argument("<resource>", "POOL or POOL/IMAGE")
    .option(confirmOption, "agree to lose the changes that were written only at this site")
    .option("--yes", "copy POOL/IMAGE again although it is being mirrored normally")
    .run(async (session, resource, { yesIReallyMeanIt: confirmed, yes }) => {
      const { client, print } = session;
      const reply = await confirmRepetition(session, yes, (consent) =>
        client.resyncReplication({ ...resourceOf(resource), confirmed, ...consent }),
      );
      await print(reply, ({ images }) =>
        images.length === 0
          ? `Every copy in ${resource} is being mirrored normally. To copy an image again anyway, specify POOL/IMAGE.\n`
          : `Started to resynchronize ${images.join(", ")}.\n`,
      );
    }),

  siteCommand(
    "promote",
    "primary",
    "promote even if the remote site is not demoted; changes that the remote site has not sent yet are lost",
  ),
  siteCommand("demote", "non-primary", "confirm the demotion; required if the word `rbd` is left out"),
];

/** Throws USAGE. */
function resourceOf(text: string): { pool: string; image?: string } {
  const [pool = "", ...image] = text.split("/");
  if (pool === "" || image.includes("") || image.length > 2) {
    const forms = "POOL, POOL/IMAGE or POOL/NAMESPACE/IMAGE";
    throw new MicrocephError("USAGE", `"${text.slice(0, 80)}" is not ${forms}`);
  }
  return image.length === 0 ? { pool } : { pool, image: image.join("/") };
}

function remoteTable(rows: readonly RemoteRow[]): Table {
  const word = (is: boolean): string => (is ? "yes" : "no");
  return {
    header: ["REMOTE NAME", "LOCAL NAME", "IMPORTED", "EXPORTED"],
    rows: rows.map(({ name, local_name, imported, exported }) => [
      name,
      local_name ?? "",
      word(imported),
      word(exported),
    ]),
  };
}

function poolTable(pools: readonly ReplicatedPool[]): Table {
  return {
    header: ["POOL", "IMAGE", "TYPE", "IS PRIMARY", "STATE", "LAST UPDATE", "DESCRIPTION"],
    rows: pools.flatMap(({ images }) =>
      images.map(({ pool, image, type, is_primary, state, last_update, description }) => [
        pool,
        image,
        type,
        is_primary ? "yes" : "no",
        state,
        last_update,
        description === "status not found" ? "no mirror daemon has reported yet" : description,
      ]),
    ),
  };
}

/** The schedule goes to Ceph as text, and Ceph writes minutes only as `m`. */
function cephInterval(text: string): string {
  return text.replace(/(?<=\d)min$/, "m");
}
