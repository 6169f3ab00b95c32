import { type CliCommand, command } from "../../cli/command.ts";
import { parseDuration } from "../../cli/duration.ts";
import { nodeHelp, watchOption } from "../../cli/option-values.ts";
import type { Table } from "../../cli/render/table.ts";
import { line } from "../../cli/render/words.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { hostPort } from "../../ids/host-port.ts";
import type { Settings } from "../status/contract.ts";
import { admissionText } from "./admission-text.ts";
import type {
  AdmissionMode,
  FingerprintReport,
  NamedNodes,
  SelfStatus,
  StaticPeerReply,
} from "./contract.ts";
import { meshStatusText } from "./status-text.ts";

export const commands: CliCommand[] = [
  command("mesh", "Nodes that find each other: see, approve, refuse"),

  command("mesh status", "Show the cluster, its members, who may decide, and who waits for approval")
    .option(...watchOption)
    .run(({ client, paint, print, show }, { watch }) =>
      show(watch, () => print(client.mesh(), (status) => meshStatusText(status, paint))),
    ),

  command("mesh approve", "Let pending nodes into the cluster")
    .argument("[node...]", "names, or PeerId prefixes of six or more characters")
    .option("--all", "every node that is pending now")
    .run(async ({ client, print, tell }, nodes, options) => {
      const all = options.all ?? false;
      if (all === nodes.length > 0)
        throw new MicrocephError("USAGE", "name the nodes to approve, or give --all");
      const approved = await client.approve({ nodes, all });
      await print(approved, (list) => named(list, "Approved", "Nothing is pending."));
      if (approved.length > 0 && (await client.admission()).mode === "closed") {
        tell("Admission is closed: they are taken once `microceph mesh admission approve` is set.", line);
      }
    }),

  command("mesh add", "Greet a node by its address, where no multicast goes; it is found as by mDNS then")
    .argument("<address>", "ADDRESS, ADDRESS:PORT or [ADDRESS]:PORT")
    .option("--remove", "stop greeting it")
    .run(async ({ client, print }, address, options) => {
      const peers = options.remove
        ? await client.removeStaticPeer({ address })
        : await client.addStaticPeer({ address });
      await print(peers, peerLines);
    }),

  command("mesh peers", "List the addresses that this node greets by unicast").run(({ client, print }) =>
    print(client.staticPeers(), peerLines),
  ),

  command("mesh deny", "Refuse a pending node until it is approved again")
    .argument("<node>", nodeHelp)
    .run(({ client, print }, node) =>
      print(client.deny({ node }), (list) => named(list, "Denied", "Nothing was denied.")),
    ),

  command("mesh admission", "Show or set how the cluster takes fresh nodes")
    .argument("[mode]", "auto: claim every fresh node seen; approve: ask; closed: take none", [
      "auto",
      "approve",
      "closed",
    ])
    .option("--for <duration>", "how long auto lasts: 90s, 30m, 12h, 7d (24h)", parseDuration)
    .option("--forever", "auto without end")
    .run(async ({ client, print }, mode, options) => {
      checkAdmission(mode, options);
      const admission = mode
        ? await client.setAdmission({ mode, forSeconds: options.for, forever: options.forever })
        : await client.admission();
      const asOf = new Date().toISOString();
      await print(admission, (clean) => `${admissionText(clean, asOf)}\n`);
    }),

  command("mesh setting", "Settings of the cluster: grace times, and who may vote"),

  command("mesh setting list", "List the settings that are set").list(({ client, print }) =>
    print(client.settings(), settingTable),
  ),

  command("mesh setting get", "Show one setting")
    .argument("<key>")
    .run(({ client, print }, key) => print(client.setting({ key }), ({ value }) => `${value}\n`)),

  command(
    "mesh setting set",
    "Change a setting: grace.monitor and grace.service take seconds, voters the hosts that may vote",
  )
    .argument("<key>")
    .argument("<value>")
    .run(({ client, print }, key, value) => print(client.setSetting({ key, value }), () => "")),

  command("mesh setting reset", "Unset a setting: its default holds again")
    .argument("<key>")
    .run(({ client, print }, key) => print(client.resetSetting({ key }), () => "")),

  command("mesh fingerprint", "Show the words to compare before you approve this node").run(
    ({ client, print }) => print(client.fingerprint(), fingerprintText),
  ),

  command("mesh join", "Open this fresh node's window, so that a cluster may claim it")
    .argument("[cluster]", "id, or unique name, of the only cluster that may")
    .run(async ({ client, print }, cluster) => {
      const self = await client.join({ cluster });
      await print(self, (clean) => selfText(clean, `${clean.name} may be claimed now.`));
    }),

  command("mesh release", "Free this node from a claim that was not completed").run(({ client, print }) =>
    print(client.release(), (clean) => selfText(clean, `${clean.name} is ${clean.state}.`)),
  ),
];

function checkAdmission(mode: AdmissionMode | undefined, options: { for?: number; forever?: true }): void {
  if (options.for !== undefined && options.forever) {
    throw new MicrocephError("USAGE", "--for and --forever exclude each other");
  }
  if ((options.for !== undefined || options.forever) && mode !== "auto") {
    throw new MicrocephError("USAGE", "--for and --forever go with `admission auto` only");
  }
}

function peerLines(peers: readonly StaticPeerReply[]): string {
  if (peers.length === 0) return "No node is greeted by its address.\n";
  return peers.map(({ address, port }) => `${hostPort(address, port)}\n`).join("");
}

function named(nodes: NamedNodes, done: string, none: string): string {
  if (nodes.length === 0) return `${none}\n`;
  return nodes.map(({ name, fingerprint, id }) => `${done} ${name}  ${fingerprint}  ${id}\n`).join("");
}

function fingerprintText(report: FingerprintReport): string {
  if (report.fingerprints.length === 0) {
    return `${report.name} sees no cluster, and a fingerprint takes two. Look at \`microceph mesh status\`.\n`;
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
