import type { AdmissionMode, SelfStatus } from "#api/contract/mesh-status.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { parseDuration } from "#cli/duration.ts";
import { nodeHelp, watchOption } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { line } from "#cli/render/words.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { hostPort } from "#ids/host-port.ts";
import { admissionText } from "./admission-text.ts";
import type { FingerprintReport, NamedNodes, Settings, StaticPeerReply } from "./contract.ts";
import { meshStatusText } from "./status-text.ts";

export const commands: CliCommand[] = [
  command("mesh", "Discover nodes and control which ones join the cluster"),

  command("mesh status", "Show the cluster, its members, its leader, and the nodes waiting for approval")
    .option(...watchOption)
    .run(({ client, paint, print, show }, { watch }) =>
      show(watch, () => print(client.mesh(), (status) => meshStatusText(status, paint))),
    ),

  command("mesh approve", "Admit nodes that are waiting for approval")
    .argument("[node...]", "node names, or at least the first six characters of each node's ID (PeerId)")
    .option("--all", "approve all nodes that are pending now")
    .run(async ({ client, print, tell }, nodes, options) => {
      const all = options.all ?? false;
      if (all === nodes.length > 0)
        throw new MicrocephError("USAGE", "specify either the nodes to approve or --all");
      const approved = await client.approve({ nodes, all });
      await print(approved, (list) => named(list, "Approved", "No nodes are pending."));
      if (approved.length === 0) return;
      const { cluster, pending } = await client.mesh();
      for (const node of pending.filter(
        ({ id, windowOpen }) => !windowOpen && approved.some((one) => one.id === id),
      ))
        tell(
          node.name,
          (name) =>
            `The join window of ${name} is closed. ${name} joins after you run \`microceph mesh join\` there.\n`,
        );
      if (cluster?.admission.mode === "closed") {
        tell(
          "Admission is closed. The approved nodes join after you run `microceph mesh admission approve`.",
          line,
        );
      }
    }),

  command("mesh add", "Discover a node by its address, on networks without multicast (mDNS)")
    .argument("<address>", "ADDRESS, ADDRESS:PORT or [ADDRESS]:PORT")
    .option("--remove", "remove an address that was added earlier")
    .run(async ({ client, print }, address, options) => {
      const peers = options.remove
        ? await client.removeStaticPeer({ address })
        : await client.addStaticPeer({ address });
      await print(peers, peerLines);
    }),

  command("mesh peers", "List the addresses added with `mesh add`").run(({ client, print }) =>
    print(client.staticPeers(), peerLines),
  ),

  command("mesh deny", "Refuse a node that is waiting to join; `mesh approve` can still admit it later")
    .argument("<node>", nodeHelp)
    .run(({ client, print }, node) =>
      print(client.deny({ node }), (list) => named(list, "Denied", "Nothing was denied.")),
    ),

  command("mesh admission", "Show or set how the cluster admits new nodes")
    .argument(
      "[mode]",
      '"auto" admits every new node; "approve" admits only nodes that you approve; "closed" admits no node',
      ["auto", "approve", "closed"],
    )
    .option(
      "--for <duration>",
      'how long the mode "auto" lasts before it changes to "approve", such as 90s, 30m, 12h or 7d (default: 24h)',
      parseDuration,
    )
    .option("--forever", "keep auto admission on indefinitely")
    .run(async ({ client, printDetails }, mode, options) => {
      checkAdmission(mode, options);
      const admission = mode
        ? await client.setAdmission({ mode, forSeconds: options.for, forever: options.forever })
        : await client.admission();
      const asOf = new Date().toISOString();
      await printDetails(admission, (clean) => `${admissionText(clean, asOf)}\n`);
    }),

  command("mesh setting", "Manage cluster settings: grace periods, eligible voters and the format"),

  command("mesh setting list", "List the settings that are set").list(({ client, print }) =>
    print(client.settings(), settingTable),
  ),

  command("mesh setting get", "Show one setting")
    .argument("<key>", "name of the setting")
    .run(({ client, print }, key) => print(client.setting({ key }), ({ value }) => `${value}\n`)),

  command(
    "mesh setting set",
    "Change a setting: grace.monitor or grace.service (seconds), voters (the hosts that are allowed to be voters), or format (auto, or the newest format that the cluster may switch to)",
  )
    .argument("<key>", "name of the setting")
    .argument("<value>", "new value")
    .run(({ client, print }, key, value) => print(client.setSetting({ key, value }), () => "")),

  command("mesh setting reset", "Reset a setting to its default")
    .argument("<key>", "name of the setting")
    .run(({ client, print }, key) => print(client.resetSetting({ key }), () => "")),

  command(
    "mesh fingerprint",
    "Show this node's fingerprint words; before you approve the node, check that a member shows the same words",
  ).run(({ client, print }) => print(client.fingerprint(), fingerprintText)),

  command(
    "mesh join",
    "Allow a cluster to admit this node; on a member, let the other members erase and import its disks",
  )
    .argument(
      "[cluster]",
      "ID or unique name of a cluster; no other cluster is then allowed to admit this node",
    )
    .run(async ({ client, print, tell }, cluster) => {
      const self = await client.join({ cluster });
      if (self.state !== "member")
        return print(self, (clean) => selfText(clean, `A cluster can now admit ${clean.name}.`));
      const others = (await client.mesh()).members.filter(({ id }) => id !== self.id);
      await print(
        self,
        ({ name }) => `${name} is a member, and lets the cluster erase and import its disks.\n`,
      );
      if (others.length > 0)
        tell(others, (clean) => `The other members are: ${clean.map(({ name }) => name).join(", ")}\n`);
    }),

  command(
    "mesh release",
    "Abandon an unfinished join, so that this node is free to join or create another cluster",
  ).run(({ client, print }) =>
    print(client.release(), (clean) => selfText(clean, `${clean.name} is ${clean.state}.`)),
  ),
];

function checkAdmission(mode: AdmissionMode | undefined, options: { for?: number; forever?: true }): void {
  if (options.for !== undefined && options.forever) {
    throw new MicrocephError("USAGE", "--for and --forever cannot be used together");
  }
  if ((options.for !== undefined || options.forever) && mode !== "auto") {
    throw new MicrocephError("USAGE", "--for and --forever can be used only with `admission auto`");
  }
}

function peerLines(peers: readonly StaticPeerReply[]): string {
  if (peers.length === 0) return "No addresses have been added with `microceph mesh add`.\n";
  return peers.map(({ address, port }) => `${hostPort(address, port)}\n`).join("");
}

function named(nodes: NamedNodes, done: string, none: string): string {
  if (nodes.length === 0) return `${none}\n`;
  return nodes.map(({ name, fingerprint, id }) => `${done} ${name}  ${fingerprint}  ${id}\n`).join("");
}

function fingerprintText(report: FingerprintReport): string {
  if (report.fingerprints.length === 0) {
    return `${report.name} has not discovered a cluster, so it has no fingerprint to compare. Check \`microceph mesh status\`.\n`;
  }
  const lines = report.fingerprints.map(
    ({ cluster, words }) => `${words}  (${report.name} with ${cluster.name}, ${cluster.id})`,
  );
  return `${lines.join("\n")}\n`;
}

function selfText(self: SelfStatus, headline: string): string {
  return `${headline}\n${self.waitingFor === null ? "" : `Waiting: ${self.waitingFor}\n`}`;
}

function settingTable(settings: Settings): Table {
  return { header: ["KEY", "VALUE"], rows: Object.entries(settings).sort() };
}
