import type { Job } from "../../api/contract/jobs.ts";
import { type CliCommand, command } from "../../cli/command.ts";
import type { Table } from "../../cli/render/table.ts";
import type { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type {
  ClientConfigRow,
  ClientKeyReply,
  ClientOption,
  ConfigOption,
  ConfigReply,
  ConfigRow,
} from "./contract.ts";

const sectionOption = ["--section <who>", "section: global, osd, osd.3, client.rgw, … (global)"] as const;
const waitOption = ["--wait", "wait until the restarts have finished"] as const;
const skipOption = [
  "--skip-restart",
  "restart nothing; what is read only at the start waits for it",
] as const;

const hostOption = ["--target <node>", "only on this member's host (all)"] as const;
/** The daemon refuses other keys. */
const clientOption = (text: string) => text as ClientOption;

export const commands: CliCommand[] = [
  command("cluster config", "Get and set any Ceph option"),

  command("cluster config list", "List the options that are set").list(({ client, print }) =>
    print(client.config(), configTable),
  ),

  command("cluster config get", "Show what an option is set to, and what it may be")
    .argument("<key>", "such as osd_memory_target")
    .run(({ client, print }, key) => print(client.configOption({ key }), optionText)),

  command(
    "cluster config set",
    "Set an option; daemons that read it only at their start are restarted in turn",
  )
    .argument("<key>", "such as osd_memory_target")
    .argument("<value>")
    .option(...sectionOption)
    .option(...waitOption)
    .option(...skipOption)
    .run(async (session, key, value, { section, wait, skipRestart: skip_restart }) =>
      follow(session, wait, await session.client.changeConfig({ key, value, section, skip_restart })),
    ),

  command("cluster config reset", "Unset an option: Ceph's default holds again")
    .argument("<key>", "such as osd_memory_target")
    .option(...sectionOption)
    .option(...waitOption)
    .option(...skipOption)
    .run(async (session, key, { section, wait, skipRestart: skip_restart }) =>
      follow(session, wait, await session.client.resetConfig({ key, section, skip_restart })),
    ),

  command("client", "Keys of Ceph's clients, and options of those on the members' hosts"),

  command("client rekey", "Give a client outside the cluster another key; its former one stops working")
    .argument("<name>", "such as client.laptop")
    .option(
      "--older",
      "a key that kernels before Linux 7.0 and Ceph 18 can use; Ceph accepts such keys while one is there",
    )
    .run(({ client, print }, name, { older = false }) =>
      print(client.rekeyClient({ client: name, older }), keyringText),
    ),

  command("client config", "The client's part of ceph.conf: rbd_cache and its sizes"),

  command("client config list", "List the options that are set")
    .option(...hostOption)
    .list((session, { target }) => session.print(hosts(session, target), clientTable)),

  command("client config get", "Show one option")
    .argument("<key>")
    .option(...hostOption)
    .list(async (session, key, { target }) => {
      const rows = (await hosts(session, target)).filter((row) => row.key === key);
      if (rows.length === 0) throw new MicrocephError("NOT_FOUND", `${key} is not set`);
      await session.print(rows, clientTable);
    }),

  command("client config set", "Set an option, on all hosts or on one")
    .argument("<key>", "", clientOption)
    .argument("<value>")
    .option(...hostOption)
    .option("--wait [bool]", "as in MicroCeph; it is written at once")
    .run(async (session, key, value, { target }) => {
      const client = session.client.withoutTarget();
      await session.print(client.setClientConfig({ key, value, host: target ?? "*" }), () => "");
    }),

  command("client config reset", "Unset an option")
    .argument("<key>", "", clientOption)
    .option(...hostOption)
    .option("--wait [bool]", "as in MicroCeph; it is written at once")
    .option("--yes-i-really-mean-it", "confirm it")
    .run(async (session, key, options) => {
      if (!options.yesIReallyMeanIt) {
        throw new MicrocephError("USAGE", "to reset a client's option give --yes-i-really-mean-it");
      }
      const client = session.client.withoutTarget();
      await session.print(client.resetClientConfig({ key, host: options.target ?? "*" }), () => "");
    }),
];

/** Whether Ceph took the value is known within seconds; restarts may take their time. */
const settingSeconds = 10;

async function follow(session: Session, wait: true | undefined, job: Job): Promise<void> {
  if (!wait) {
    const seen = await session.client.waitForJob({ id: job.id, timeout: settingSeconds });
    if (seen.state === "running") {
      session.tell(seen, ({ step, id }) => `It goes on: ${step} (job ${id})\n`);
      return session.print(seen, () => "");
    }
  }
  await session.printResult(job, replyText);
}

function replyText({ restarted, pending }: ConfigReply): string {
  if (pending) return "Daemons heed it after their next start: microceph cluster upgrade run --all\n";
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
    ...(runtime ? [] : ["Daemons read it only at their start."]),
  ];
  return `${lines.join("\n")}\n`;
}

/** As it stands in the client's keyring file. */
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
