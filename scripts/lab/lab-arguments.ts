import { parseArgs } from "node:util";
import { type DiskFault, parseDiskFault } from "./disk-faults.ts";
import { LabError } from "./lab-error.ts";
import { isLabName } from "./lab-numbers.ts";
import { isNodeName } from "./layout.ts";
import { lossPercent } from "./network-faults.ts";
import { diskBytes } from "./node-disks.ts";
import type { KillTarget } from "./node-verbs.ts";
import { type CephRelease, cephReleases, isCephRelease } from "./trees.ts";

export const usage = `Usage: npm run -s lab -- VERB [ARG…] [--name LAB]

Hosts of our own on this machine, for the demo, the tests and anyone who wants to try something.
Nodes are n1, n2, … with addresses 10.77.L.11, .12, …; L is 0 for the default lab.

  up [--nodes N] [--ceph 20|18|16] [--admission auto|approve|closed] [--expect N]
     [--bare] [--state-size SIZE] [--faulty-disks] [--clock] [--steps]
                              make N hosts (3) with this release of Ceph (the newest) and start microcephd on each; complete what is missing
                              (--state-size: each state has a file system of its own, for fill;
                              --faulty-disks: disks can be given faults, and the power can be cut;
                              --clock: daemons see a clock that can be set; --steps: and can be ended at a step)
  add NODE [--ceph 20|18|16]  one more host
  upgrade NODE --ceph 20      give a running host the programs of another release, as its packages would
  down                        stop everything and remove every trace
  status [--json]             nodes, addresses, states, block devices
  exec NODE -- CMD…           run CMD there (microceph, ceph, rados, rbd and radosgw-admin are ready to use)
  shell NODE                  an interactive shell there
  log NODE                    path of the daemon's log
  disk NODE SIZE [--count N]  give the node N empty block devices and print their paths
  kill NODE [daemon|ceph|all] SIGKILL the daemon, Ceph's daemons, or everything (the default)
  power-cut NODE…             end these hosts together, and discard what they had not written to their disks
  fault NODE DISK FAULT       DISK is system or /dev/loopN; FAULT is none, hang, dead, hard-disk, read-errors FROM TO
                              (in bytes) or slow-flushes MIN_MS MAX_MS PERCENT
  start NODE                  start the daemon, as a boot does
  pause NODE [PROGRAM]        SIGSTOP of daemon, etcd and ceph child, or of the processes of one program
                              (daemon, etcd, ceph-mon, …); nothing else stops
  resume NODE [PROGRAM]       SIGCONT of everything stopped, or of that program
  cut NODE | heal NODE|--all  pull the network cable | put it back, end any partition
  loss NODE PERCENT           lose this share of all packets from and to the node at random (0 ends it)
  cut-one-way A B             drop what A sends to B, and not what B sends to A
  fill NODE | drain NODE      fill the state's file system to the last byte | give the room back
  clock NODE SECONDS          set the clock that daemon and ceph child see ahead (+3600) or back (-3600)
  crash NODE STEP             SIGKILL the daemon at this step from now: 1 is its next write or start
  steps NODE                  the steps that the node's daemons have taken
  partition n1,n2 n3 …        groups that reach each other no more (nodes not named: one more group)
  renumber NODE IP            another IPv4 address
  client up                   start a virtual machine with stock Debian 13 and its Ceph and NFS clients at 10.77.L.9
  client exec [-- CMD…]       run CMD on the client as root; without CMD, run the script on standard input
  client reboot | client down reboot the client and keep its disk | remove the client and its disk
`;

export type LabRequest =
  | {
      verb: "up";
      nodes: number | undefined;
      ceph: CephRelease | undefined;
      admission: string | undefined;
      expect: number | undefined;
      bare: boolean;
      stateBytes: number | undefined;
      faultyDisks: boolean | undefined;
      clock: boolean | undefined;
      steps: boolean | undefined;
    }
  | { verb: "add"; node: string; ceph: CephRelease | undefined; bare: boolean }
  | { verb: "upgrade"; node: string; ceph: CephRelease }
  | { verb: "down" | "help" }
  | { verb: "client"; action: "up" | "exec" | "reboot" | "down"; command: string[] }
  | { verb: "status"; json: boolean }
  | { verb: "exec"; node: string; command: string[] }
  | { verb: "shell" | "log" | "start" | "cut" | "fill" | "drain" | "steps"; node: string }
  | { verb: "pause" | "resume"; node: string; program: string | undefined }
  | { verb: "loss"; node: string; percent: number }
  | { verb: "cut-one-way"; from: string; to: string }
  | { verb: "clock"; node: string; seconds: number }
  | { verb: "crash"; node: string; step: number }
  | { verb: "heal"; node: string | undefined }
  | { verb: "disk"; node: string; size: string; count: number }
  | { verb: "kill"; node: string; target: KillTarget }
  | { verb: "power-cut"; nodes: string[] }
  | { verb: "fault"; node: string; disk: string; fault: DiskFault }
  | { verb: "partition"; groups: string[][] }
  | { verb: "renumber"; node: string; address: string };

const options = {
  name: { type: "string" },
  help: { type: "boolean", short: "h" },
  nodes: { type: "string" },
  ceph: { type: "string" },
  admission: { type: "string" },
  expect: { type: "string" },
  bare: { type: "boolean" },
  json: { type: "boolean" },
  count: { type: "string" },
  all: { type: "boolean" },
  "state-size": { type: "string" },
  "faulty-disks": { type: "boolean" },
  clock: { type: "boolean" },
  steps: { type: "boolean" },
} as const;

/** Flags that each verb takes besides --name. */
const flagsOf: Readonly<Record<string, readonly string[]>> = {
  up: ["nodes", "ceph", "admission", "expect", "bare", "state-size", "faulty-disks", "clock", "steps"],
  add: ["bare", "ceph"],
  upgrade: ["ceph"],
  status: ["json"],
  disk: ["count"],
  heal: ["all"],
};

function fail(text: string): never {
  throw new LabError("USAGE", `${text}; see: npm run -s lab -- help`);
}

function whole(text: string | undefined, flag: string, low: number, high: number): number | undefined {
  if (text === undefined) return undefined;
  if (!/^[0-9]{1,4}$/.test(text) || Number(text) < low || Number(text) > high) {
    fail(`${flag} takes a whole number from ${low} to ${high}, not "${text}"`);
  }
  return Number(text);
}

function release(text: string | undefined): CephRelease | undefined {
  if (text === undefined || isCephRelease(text)) return text;
  return fail(`--ceph takes ${cephReleases.join(", ")}, not "${text}"`);
}

function nodeName(text: string | undefined, verb: string): string {
  if (text === undefined) return fail(`${verb} needs a node, for example n1`);
  if (!isNodeName(text)) return fail(`nodes are called n1, n2, … n64, not "${text}"`);
  return text;
}

function seconds(text: string | undefined): number {
  if (text === undefined || !/^[+-]?[0-9]{1,9}$/.test(text)) {
    return fail(`clock takes seconds, for example clock n1 +3600, not "${text ?? ""}"`);
  }
  return Number(text);
}

/** What the command line asks for, and of which lab; throws USAGE. */
export function labArguments(args: readonly string[]): { name: string; request: LabRequest } {
  const { own, command } = splitCommand(args);
  let parsed: ReturnType<typeof parse>;
  try {
    parsed = parse(own);
  } catch (error) {
    return fail(error instanceof Error ? (error.message.split(". ")[0] ?? "") : String(error));
  }
  const { values, positionals } = parsed;
  const [verb, ...rest] = positionals;
  const name = values.name ?? "0";
  if (!isLabName(name)) {
    fail(`--name takes 0 to 250, or letters, digits and "-" (31 at most), not "${name}"`);
  }
  if (values.help === true || verb === "help") return { name, request: { verb: "help" } };
  if (verb === undefined) return fail("a verb is missing");
  for (const flag of Object.keys(values)) {
    if (flag !== "name" && !(flagsOf[verb] ?? []).includes(flag)) fail(`${verb} takes no --${flag}`);
  }
  return { name, request: request(verb, rest, values, command) };
}

/**
 * The tool's own words and those of the command that `exec` runs: the latter begin after the node, with or
 * without `--`, and are left as they are.
 */
function splitCommand(args: readonly string[]): { own: string[]; command: string[] } {
  const words: string[] = [];
  let at = 0;
  for (; at < args.length && args[at] !== "--"; at += 1) {
    const arg = args[at] ?? "";
    if (arg === "--name") at += 1;
    else if (!arg.startsWith("-") || words.length === 2) words.push(arg);
    if (words.length === 3 && words.slice(0, 2).includes("exec")) break;
  }
  return { own: args.slice(0, at), command: args.slice(args[at] === "--" ? at + 1 : at) };
}

function parse(args: readonly string[]) {
  // A number below zero is no option.
  const below = args.filter((arg) => /^-[0-9]+$/.test(arg));
  const rest = args.filter((arg) => !below.includes(arg));
  return parseArgs({ args: [...rest, "--", ...below], options, strict: true, allowPositionals: true });
}

type Values = ReturnType<typeof parse>["values"];

function request(verb: string, rest: string[], values: Values, command: string[]): LabRequest {
  const only = (count: number): void => {
    if (rest.length > count) fail(`${verb} does not take "${rest[count]}"`);
  };
  const takesCommand = verb === "exec" || (verb === "client" && rest[0] === "exec");
  if (!takesCommand && command.length > 0) fail(`${verb} takes nothing after --`);
  switch (verb) {
    case "client": {
      only(1);
      const action = rest[0];
      if (action !== "up" && action !== "exec" && action !== "reboot" && action !== "down") {
        return fail(`client takes up, exec, reboot or down, not "${action ?? ""}"`);
      }
      return { verb, action, command };
    }
    case "up": {
      only(0);
      const admission = values.admission;
      if (admission !== undefined && !["auto", "approve", "closed"].includes(admission)) {
        fail(`--admission takes auto, approve or closed, not "${admission}"`);
      }
      const nodes = whole(values.nodes, "--nodes", 1, 64);
      return {
        verb,
        nodes,
        ceph: release(values.ceph),
        admission,
        expect: whole(values.expect, "--expect", 2, 1000),
        bare: values.bare ?? false,
        stateBytes: values["state-size"] === undefined ? undefined : diskBytes(values["state-size"]),
        faultyDisks: values["faulty-disks"],
        clock: values.clock,
        steps: values.steps,
      };
    }
    case "add":
      only(1);
      return {
        verb,
        node: nodeName(rest[0], verb),
        ceph: release(values.ceph),
        bare: values.bare ?? false,
      };
    case "upgrade":
      only(1);
      return {
        verb,
        node: nodeName(rest[0], verb),
        ceph: release(values.ceph) ?? fail("upgrade needs a release: upgrade n1 --ceph 20"),
      };
    case "down":
      only(0);
      return { verb };
    case "status":
      only(0);
      return { verb, json: values.json ?? false };
    case "exec": {
      const node = nodeName(rest[0], verb);
      if (command.length === 0) fail("exec needs a command: exec n1 -- CMD…");
      return { verb, node, command };
    }
    case "shell":
    case "log":
    case "start":
    case "cut":
    case "fill":
    case "drain":
    case "steps":
      only(1);
      return { verb, node: nodeName(rest[0], verb) };
    case "pause":
    case "resume":
      only(2);
      return { verb, node: nodeName(rest[0], verb), program: rest[1] };
    case "loss":
      only(2);
      return {
        verb,
        node: nodeName(rest[0], verb),
        percent: lossPercent(rest[1] ?? fail("loss needs a share: loss n1 20")),
      };
    case "cut-one-way":
      only(2);
      return { verb, from: nodeName(rest[0], verb), to: nodeName(rest[1], verb) };
    case "clock":
      only(2);
      return { verb, node: nodeName(rest[0], verb), seconds: seconds(rest[1]) };
    case "crash":
      only(2);
      return {
        verb,
        node: nodeName(rest[0], verb),
        step: whole(rest[1], "crash", 1, 9999) ?? fail("crash needs the number of a step: crash n1 12"),
      };
    case "heal":
      only(1);
      if (values.all === true ? rest.length > 0 : rest.length === 0) fail("heal takes a node or --all");
      return { verb, node: values.all === true ? undefined : nodeName(rest[0], verb) };
    case "disk": {
      only(2);
      const size = rest[1] ?? fail("disk needs a size: disk n1 4G");
      const count = whole(values.count, "--count", 1, 64) ?? 1;
      return { verb, node: nodeName(rest[0], verb), size, count };
    }
    case "kill": {
      only(2);
      const target = rest[1] ?? "all";
      if (target !== "daemon" && target !== "ceph" && target !== "all") {
        return fail(`kill takes daemon, ceph or all, not "${target}"`);
      }
      return { verb, node: nodeName(rest[0], verb), target };
    }
    case "power-cut":
      return { verb, nodes: [nodeName(rest[0], verb), ...rest.slice(1).map((node) => nodeName(node, verb))] };
    case "fault": {
      const disk = rest[1] ?? fail("fault needs a disk: fault n1 system hang");
      return { verb, node: nodeName(rest[0], verb), disk, fault: parseDiskFault(rest.slice(2).join(" ")) };
    }
    case "partition": {
      const groups = rest.map((group) => group.split(",").map((node) => nodeName(node, verb)));
      if (groups.length === 0) fail("partition needs groups: partition n1,n2 n3");
      return { verb, groups };
    }
    case "renumber":
      only(2);
      return { verb, node: nodeName(rest[0], verb), address: rest[1] ?? fail("renumber needs an address") };
    default:
      return fail(`there is no verb "${verb}"`);
  }
}
