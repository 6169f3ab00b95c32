import type { Job } from "#api/contract/jobs.ts";
import { optionsOnHost } from "#api/contract/microceph-values.ts";
import type { KernelUse } from "#ceph/config/kernel-keyring.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { disconnectOption } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { warningLines } from "#cli/render/words.ts";
import { asTyped } from "#cli/secret-input.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type {
  ClientConfigRow,
  ClientKeyReply,
  ClientOption,
  ConfigOption,
  ConfigReply,
  ConfigRow,
  KernelKeyReply,
} from "./contract.ts";
import { encryptionCommands } from "./encryption-commands.ts";
import { ignoredGatewayOptions } from "./gateway-section.ts";

const sectionOption = [
  "--section <who>",
  "configuration section that the option applies to, such as osd, osd.3 or client.rgw (default: global)",
] as const;
const waitOption = ["--wait", "wait until the restarts have finished"] as const;
const skipOption = [
  "--skip-restart",
  "do not restart daemons; an option that is read only at startup then takes effect when each daemon next starts",
] as const;

const hostOption = ["--target <node>", "apply to this member only (default: all members)"] as const;
/** The daemon refuses other keys. */
const clientOption = (text: string) => text as ClientOption;

/** The daemon refuses other values. */
const kernelUse = (text: string) => text as KernelUse;

export const commands: CliCommand[] = [
  ...encryptionCommands,

  command("cluster config", "Read and change Ceph options"),

  command("cluster config list", "List the options that are set").list(({ client, print }) =>
    print(client.config(), configTable),
  ),

  command("cluster config get", "Show an option's current and allowed values")
    .argument("<key>", "the option's name, such as osd_memory_target")
    .run(({ client, print }, key) => print(client.configOption({ key }), optionText)),

  command(
    "cluster config set",
    "Set an option. Daemons that read it only at startup are restarted one at a time",
  )
    .argument("<key>", "the option's name, such as osd_memory_target")
    .argument("<value>")
    .option(...sectionOption)
    .option(...waitOption)
    .option(...skipOption)
    .run(async (session, key, value, { section, wait, skipRestart: skip_restart }) => {
      await follow(
        session,
        wait,
        await session.client.changeConfig({ key, value: asTyped(value, "value"), section, skip_restart }),
      );
      const notices = section === undefined ? [] : ignoredGatewayOptions([{ key, section }]);
      session.tell(
        notices.map(({ text }) => text),
        warningLines,
      );
    }),

  command("cluster config reset", "Reset an option to Ceph's default")
    .argument("<key>", "the option's name, such as osd_memory_target")
    .option(...sectionOption)
    .option(...waitOption)
    .option(...skipOption)
    .run(async (session, key, { section, wait, skipRestart: skip_restart }) =>
      follow(session, wait, await session.client.resetConfig({ key, section, skip_restart })),
    ),

  command("client", "Manage client keys, and the options of clients that run on members"),

  command("client rekey", "Replace a client's key. The previous key stops working")
    .argument("<name>", "the client's name, such as client.laptop")
    .option(
      "--older",
      "create a key of the older type (aes), for a client whose Linux is older than 7.0, or whose Ceph is older than 19.2.6 (for Ceph 20: older than 20.2.4)",
    )
    .option(...disconnectOption)
    .run(async ({ client, print, tell }, name, { older = false, disconnectClients }) => {
      const reply = await client.rekeyClient({ client: name, older, disconnect_clients: disconnectClients });
      tell(reply.warnings, warningLines);
      await print(reply, keyringText);
    }),

  command(
    "client keep-older",
    "Let a client keep its key of the older, weaker type (aes), and mute the health warning about that key",
  )
    .argument("<name>", "the client's name, such as client.laptop")
    .run(({ client, print }, name) =>
      print(
        client.keepOlderKey({ client: name }),
        ({ entity }) => `${entity} keeps its key of the older type (aes).\n`,
      ),
    ),

  command(
    "client kernel-key",
    "Create a Ceph key for mapping images or mounting CephFS on this member, and print its id",
  )
    .argument("<use>", "rbd to map images, or cephfs to mount file systems", kernelUse)
    .option("--remove", "remove the key instead")
    .option(...disconnectOption)
    .run(async ({ client, print, tell }, use, { remove, disconnectClients }) => {
      if (remove) {
        const removed = client.removeKernelKey({ use, disconnect_clients: disconnectClients });
        return print(removed, ({ entity }) => `Removed ${entity}.\n`);
      }
      const reply = await client.createKernelKey({ use });
      if (reply.changed) tell(reply, (clean) => kernelKeyText(clean, use));
      await print(reply, ({ entity }) => `${idOf(entity)}\n`);
    }),

  command("client config", "Manage the rbd_cache options in the members' ceph.conf"),

  command("client config list", "List the options that are set")
    .option(...hostOption)
    .list(async (session, { target = "*" }) => {
      const rows = await hosts(session, "*");
      await session.print(target === "*" ? rows : optionsOnHost(rows, target), clientTable);
    }),

  command("client config get", "Show one option")
    .argument("<key>")
    .option(...hostOption)
    .list(async (session, key, { target }) => {
      const rows = (await hosts(session, target)).filter((row) => row.key === key);
      if (rows.length === 0) throw new MicrocephError("NOT_FOUND", `${key} is not set`);
      await session.print(rows, clientTable);
    }),

  command("client config set", "Set an option on all members or on one member")
    .argument("<key>", "", clientOption)
    .argument("<value>")
    .option(...hostOption)
    .option("--wait [bool]", "accepted for compatibility with MicroCeph. The change applies at once")
    .run(async (session, key, value, { target }) => {
      const client = session.client.withoutTarget();
      await session.print(client.setClientConfig({ key, value, host: target ?? "*" }), () => "");
    }),

  command("client config reset", "Reset an option to its default")
    .argument("<key>", "", clientOption)
    .option(...hostOption)
    .option("--wait [bool]", "accepted for compatibility with MicroCeph. The change applies at once")
    .option("--all-hosts", "also reset the values that were set for individual members, as MicroCeph does")
    .conflicts("target")
    .option("--yes", "confirm the reset")
    .microcephFlag("--yes-i-really-mean-it", { yes: true })
    .run(async (session, key, options) => {
      if (!options.yes) {
        throw new MicrocephError("USAGE", "To reset a client option, add --yes.");
      }
      const client = session.client.withoutTarget();
      for (const row of options.allHosts ? await client.clientConfig() : []) {
        if (row.key === key && row.host !== "*") await client.resetClientConfig({ key, host: row.host });
      }
      await session.print(client.resetClientConfig({ key, host: options.target ?? "*" }), () => "");
    }),
];

/** Whether Ceph took the value is known within seconds; restarts may take their time. */
const settingSeconds = 10;

async function follow(session: Session, wait: true | undefined, job: Job<ConfigReply>): Promise<void> {
  if (!wait) {
    const seen = await session.client.waitForJob({ id: job.id, timeout: settingSeconds });
    if (seen.state === "running") {
      session.tell(seen, ({ step, id }) => `The change continues in the background: ${step} (job ${id})\n`);
      return session.print(seen, () => "");
    }
  }
  await session.printResult(job, replyText);
}

function replyText({ restarted, pending }: ConfigReply): string {
  if (pending)
    return "Daemons apply the option at their next start. To restart them now, run: microceph cluster upgrade run --all\n";
  return restarted.length === 0 ? "" : `Restarted: ${restarted.join(", ")}.\n`;
}

function configTable(rows: readonly ConfigRow[]): Table {
  return {
    header: ["#", "KEY", "VALUE", "SECTION"],
    rows: rows.map(({ key, value, section }, index) => [String(index), key, value, section]),
  };
}

function optionText(option: ConfigOption): string {
  const { key, type, description, min, max, choices, runtime, values } = option;
  const range = min === "" && max === "" ? "" : `, from ${min || "any"} to ${max || "any"}`;
  const lines = [
    ...values.map(({ section, value }) => `${key} = ${value} (${section})`),
    `default: ${option.default === "" ? "(none)" : option.default}`,
    `type: ${type}${range}${choices.length === 0 ? "" : `: ${choices.join(", ")}`}`,
    ...(description === "" ? [] : [description]),
    ...(runtime ? [] : ["Daemons read this option only at startup."]),
  ];
  return `${lines.join("\n")}\n`;
}

const idOf = (entity: string): string => entity.replace(/^client\./, "");

function kernelKeyText({ entity, older }: KernelKeyReply, use: KernelUse): string {
  const option = use === "rbd" ? `rbd map --id ${idOf(entity)}` : `mount -t ceph -o name=${idOf(entity)}`;
  const reason = older
    ? ` The key has the older type (aes), because Linux before 7.0 accepts no other. To remove the key: microceph client kernel-key ${use} --remove`
    : "";
  return `This member's kernel now has the key ${entity}, for \`${option}\`.${reason}\n`;
}

/** Formats the key as a keyring file. */
function keyringText({ entity, key }: ClientKeyReply): string {
  return `[${entity}]\n    key = ${key}\n`;
}

/** `--target` names a host here, and no member to ask. */
async function hosts(session: Session, target: string | undefined): Promise<readonly ClientConfigRow[]> {
  const rows = await session.client.withoutTarget().clientConfig();
  return target === undefined || target === "*" ? rows : rows.filter(({ host }) => host === target);
}

function clientTable(rows: readonly ClientConfigRow[]): Table {
  return {
    header: ["#", "KEY", "VALUE", "HOST"],
    rows: rows.map(({ key, value, host }, index) => [String(index), key, value, host]),
  };
}
