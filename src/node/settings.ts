import { hostname } from "node:os";
import { parseArgs } from "node:util";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { snapOf } from "#health/snap.ts";
import { closest } from "#ids/closest.ts";
import { isMisread, misreadRule } from "#ids/misread-text.ts";
import { shortestTtlSeconds } from "#state/etcd/etcd-arguments.ts";
import { initialFormat } from "#version/formats.ts";
import { parsePeer, type StaticPeer } from "./network/static-peers.ts";
import { nameProblem, oneOf, settingNames } from "./setting-names.ts";
import { readSettingsFile, splitArguments } from "./settings-file.ts";

export type RunnerKind = "process" | "systemd";
export type AdmissionMode = "auto" | "approve" | "closed";

/** The settings of microcephd, from its command line, its settings file and its environment. */
export interface DaemonSettings {
  readonly stateDir: string;
  /** The node's display name, from which its handle is derived at admission. */
  readonly name: string;
  /** The initial admission mode of a cluster that this node creates. Undefined means `auto` during the founding period. */
  readonly admission: AdmissionMode | undefined;
  /**
   * The newest format that a cluster created by this node may use (the initial value of the setting `format`). If
   * absent, the cluster uses the newest supported format.
   */
  readonly holdFormat?: number;
  /** The number of fresh nodes that must see each other before they form a cluster automatically. */
  readonly expect: number;
  /** Whether this node's join window stays closed. */
  readonly windowShut: boolean;
  /** A ceph.conf fragment merged over the rendered configuration. */
  readonly extraCephConfig: string | undefined;
  /** Seconds after which a silent leader loses its lease. */
  readonly leaseTtlSeconds: number;
  readonly lobbyPort: number;
  readonly meshPort: number;
  /**
   * The interfaces for discovery and for the addresses that this node publishes. Undefined means all except
   * loopback.
   */
  readonly interfaces: readonly string[] | undefined;
  /** Name of a cluster founded by this node. */
  readonly clusterName: string;
  readonly logLevel: string;
  /** How the supervisors of Ceph's daemons are started: as plain processes, or as systemd services. */
  readonly runner: RunnerKind;
  /** Whether Ceph's daemons run as root even where they could run as unprivileged users. */
  readonly daemonsAsRoot: boolean;
  /** The name of the snap in which this daemon runs; undefined outside a snap. */
  readonly snap: string | undefined;
  /** The lobbies to contact by unicast, because multicast does not reach them. */
  readonly peers: readonly StaticPeer[];
  /** Mistakes in the settings file or the environment that a member ignores. Absent if there are none. */
  readonly mistakes?: readonly string[];
}

export const defaultStateDir = "/var/lib/microceph";

/**
 * The maximum length of the state directory's path. Unix sockets are created below that directory, and a socket's whole
 * path must fit into the 108 bytes of `sun_path` (unix(7)).
 */
const longestStateDir = 60;

const admissionModes: readonly AdmissionMode[] = ["auto", "approve", "closed"];
const logLevels: readonly string[] = ["fatal", "error", "warn", "info", "debug", "trace", "silent"];

const flags = {
  "state-dir": { type: "string" },
  name: { type: "string" },
  admission: { type: "string" },
  expect: { type: "string" },
  "window-shut": { type: "boolean" },
  "extra-ceph-config": { type: "string" },
  "lease-ttl": { type: "string" },
  "lobby-port": { type: "string" },
  "mesh-port": { type: "string" },
  interface: { type: "string", multiple: true },
  "cluster-name": { type: "string" },
  "hold-format": { type: "string" },
  "log-level": { type: "string" },
  runner: { type: "string" },
  "run-as": { type: "string" },
  peer: { type: "string", multiple: true },
  settings: { type: "string" },
  version: { type: "boolean" },
  help: { type: "boolean", short: "h" },
} as const;

export const daemonUsage = `Usage: microcephd [OPTION…]

The MicroCeph Mesh daemon discovers other nodes, joins or creates a cluster, and runs Ceph on this node.

  --state-dir DIR          Directory for this node's state, keys and data
                           (default: ${defaultStateDir}; env: MICROCEPH_STATE_DIR)
  --expect N               Number of fresh nodes needed to form a cluster automatically
                           (default: 3; env: MICROCEPH_EXPECT)
  --admission MODE         Initial admission mode of a cluster created on this node: auto, approve or closed
                           (default: auto, until the first data or for 24 hours; env: MICROCEPH_ADMISSION)
  --window-shut            Do not join a cluster until "microceph mesh join" opens the join window
                           (default: the window is open for 24 hours; env: MICROCEPH_WINDOW=shut)
  --interface NAME         Network interface for discovery and for this node's addresses; can be repeated,
                           or be a comma-separated list (default: all interfaces)
  --peer ADDRESS[:PORT]    Node to contact directly when multicast does not reach it; can be repeated
                           ("microceph mesh add" does the same at run time)
  --name NAME              Name of this node, without a domain (default: the host name)
  --cluster-name NAME      Name of a cluster created on this node (default: microceph)
  --hold-format N          Keep a cluster created on this node in format N, so that the previous release can join
                           (default: the newest format)
  --lobby-port PORT        Port for join requests (default: 7443)
  --mesh-port PORT         Port for traffic between members (default: 7444)
  --lease-ttl SECONDS      Time after which an unresponsive leader can be replaced (default: 10; less than 8 counts as 8)
  --extra-ceph-config FILE ceph.conf fragment that overrides the generated configuration
  --runner KIND            How Ceph's daemons run: "process", or "systemd" for one systemd service each
                           (default: process; env: MICROCEPH_RUNNER)
  --run-as USER            User that Ceph's daemons run as after their next start: "unprivileged" or "root"
                           (default: unprivileged; always root in the snap)
  --log-level LEVEL        error, warn, info or debug (default: info; env: MICROCEPH_LOG_LEVEL)
  --settings FILE          Read the environment variables above from FILE; MICROCEPH_OPTIONS in that file
                           can hold further options
  --version, --help
`;

function wholeNumber(
  text: string | undefined,
  flag: string,
  fallback: number,
  low: number,
  high: number,
): number {
  if (text === undefined) return fallback;
  const value = Number(text);
  if (!Number.isInteger(value) || value < low || value > high) {
    throw new MicrocephError("USAGE", `${flag} must be a whole number from ${low} to ${high}, not "${text}"`);
  }
  return value;
}

/**
 * Validates a name that other nodes display. It must fit into lobby messages, and contain no terminal control
 * characters.
 */
function shownName(text: string, flag: string): string {
  if (/^[\x20-\x7e\u00a1-\ud7ff]{1,63}$/u.test(text) && text.trim() !== "") return text;
  throw new MicrocephError("USAGE", `${flag} must be a name of 1 to 63 printable characters`);
}

/**
 * The host name, with unprintable characters replaced. An unusual host name must not keep the daemon from
 * starting.
 */
function hostName(): string {
  const label = hostname().split(".")[0] ?? "";
  return label.replace(/[^\x21-\x7e]/g, "-").slice(0, 63) || "node";
}

/** Parses the values of `--interface`. Linux limits an interface name to 15 bytes, without spaces or slashes. */
function interfaceNames(lists: readonly string[]): string[] {
  const names = lists.flatMap((list) => list.split(",")).map((name) => name.trim());
  const wrong = names.find((name) => !/^[^\s/]+$/.test(name) || Buffer.byteLength(name) > 15);
  if (wrong === undefined) return names;
  throw new MicrocephError(
    "USAGE",
    `--interface must be a list of interface names, such as eth0,eth1, not "${wrong}"`,
  );
}

type Environment = Readonly<Record<string, string | undefined>>;

const typographicQuote = /(?:^|[\s=])[\u00ab\u00bb\u2018-\u201f]/;

/**
 * Parses the command line, the settings file and the environment. Returns `"version"` or `"help"` if only that was
 * requested.
 *
 * A mistake throws USAGE, with one exception. A member must start its Ceph daemons after a boot, so on a member,
 * mistakes in the settings file or the environment are ignored and listed in `mistakes`. To be safe, the join window is
 * then closed, and the initial admission mode is `approve` unless it was set to `closed`.
 */
export function parseSettings(
  args: readonly string[],
  inherited: Environment,
  isMember: (stateDir: string) => boolean = () => false,
): DaemonSettings | "version" | "help" {
  const { settings: path, help, version } = parse(args);
  if (help) return "help";
  if (version) return "version";
  const file = path === undefined ? undefined : readSettingsFile(path);
  const given = { ...inherited, ...file?.variables };
  const environment: Record<string, string | undefined> = { ...given };
  for (const name of settingNames) if (name !== "MICROCEPH_STATE_DIR") delete environment[name];
  let settings = settingsOf(args, environment);

  const mistakes = [
    ...(file?.strayLines ?? [])
      .filter((line) => !isMisread(line))
      .map((line) => `"${line.slice(0, 80)}" is not of the form NAME=VALUE`),
    ...(file?.strayLines.some(isMisread) ? [`${path} ${misreadRule}`] : []),
    ...Object.keys(given).flatMap(
      (name) => nameProblem(name, Object.hasOwn(file?.variables ?? {}, name)) ?? [],
    ),
  ];
  /**
   * Tries to parse these arguments and variables. On success, stores the result in `settings` and returns null.
   * Otherwise returns a description of the mistake.
   */
  const attempt = (args: readonly string[], variables: Environment, text: string): string | null => {
    if (typographicQuote.test(text)) return `${text} has typographic quotes; use straight quotes (") or none`;
    try {
      settings = settingsOf(args, variables);
      return null;
    } catch (error) {
      return `${text}: ${messageOf(error)}`;
    }
  };
  for (const name of settingNames.filter((one) => one !== "MICROCEPH_OPTIONS" && given[one])) {
    const mistake = attempt(args, { ...environment, [name]: given[name] }, `${name}=${given[name]}`);
    if (mistake === null) environment[name] = given[name];
    else mistakes.push(mistake);
  }
  const options = file === undefined ? [] : splitArguments(given.MICROCEPH_OPTIONS ?? "");
  if (attempt([...args, ...options], environment, options.join(" ")) !== null) {
    // Some option in MICROCEPH_OPTIONS is invalid. Try the options one at a time, so that the valid ones, such as a
    // port or the state directory, still apply.
    const tokens = [...args];
    for (const option of optionsIn(options)) {
      const mistake = attempt([...tokens, ...option], environment, option.join(" "));
      if (mistake === null) tokens.push(...option);
      else mistakes.push(`MICROCEPH_OPTIONS: ${mistake}`);
    }
  }
  if (mistakes.length === 0) return settings;
  if (isMember(settings.stateDir)) {
    const admission = settings.admission === "closed" ? "closed" : "approve";
    return { ...settings, admission, windowShut: true, mistakes };
  }
  throw new MicrocephError("USAGE", mistakes.join("\n"), {
    hint: `Correct ${path ?? "the environment"}, then start microcephd again. Until then this node neither joins nor creates a cluster.`,
  });
}

/** Groups arguments into options, each with its value. */
function optionsIn(args: readonly string[]): string[][] {
  const options: string[][] = [];
  for (const word of args) {
    const last = options.at(-1);
    const takesValue = last?.length === 1 && !last[0]?.includes("=") && last[0] !== "--window-shut";
    if (takesValue && !word.startsWith("-")) last.push(word);
    else options.push([word]);
  }
  return options;
}

function settingsOf(args: readonly string[], environment: Environment): DaemonSettings {
  const values = parse(args);
  const admission = values.admission ?? environment.MICROCEPH_ADMISSION?.toLowerCase();
  const window = environment.MICROCEPH_WINDOW?.toLowerCase() ?? "open";
  const stateDir = values["state-dir"] ?? environment.MICROCEPH_STATE_DIR ?? defaultStateDir;
  if (!stateDir.startsWith("/") || Buffer.byteLength(stateDir) > longestStateDir) {
    throw new MicrocephError(
      "USAGE",
      `--state-dir must be an absolute path of at most ${longestStateDir} bytes, because the directory contains Unix sockets, whose path length is limited`,
    );
  }
  const lobbyPort = wholeNumber(values["lobby-port"], "--lobby-port", 7443, 1, 65_535);
  const meshPort = wholeNumber(values["mesh-port"], "--mesh-port", 7444, 1, 65_535);
  if (lobbyPort === meshPort) {
    throw new MicrocephError("USAGE", `--lobby-port and --mesh-port are both ${meshPort}`);
  }
  return {
    stateDir,
    name: values.name === undefined ? hostName() : shownName(values.name.split(".")[0] ?? "", "--name"),
    admission: admission === undefined ? undefined : oneOf(admission, "--admission", admissionModes),
    expect: wholeNumber(values.expect ?? environment.MICROCEPH_EXPECT, "--expect", 3, 2, 1000),
    ...(values["hold-format"] !== undefined && {
      // Earlier manuals recommended `--hold-format 3`, which stays in settings files. It counts as `oldestFormat`.
      holdFormat: wholeNumber(values["hold-format"], "--hold-format", 0, initialFormat, 1000),
    }),
    windowShut:
      oneOf(window, "the join window", ["shut", "closed", "open"]) !== "open" ||
      values["window-shut"] === true,
    extraCephConfig: values["extra-ceph-config"],
    leaseTtlSeconds: Math.max(wholeNumber(values["lease-ttl"], "--lease-ttl", 10, 2, 60), shortestTtlSeconds),
    lobbyPort,
    meshPort,
    interfaces: values.interface && interfaceNames(values.interface),
    clusterName: shownName(values["cluster-name"] ?? "microceph", "--cluster-name"),
    peers: (values.peer ?? []).map((text) => parsePeer(text, lobbyPort)),
    runner: oneOf(values.runner ?? environment.MICROCEPH_RUNNER ?? "process", "--runner", [
      "process",
      "systemd",
    ]),
    daemonsAsRoot:
      oneOf(values["run-as"] ?? "unprivileged", "--run-as", ["unprivileged", "root"]) === "root" ||
      // In a snap, the daemons always run as root, because a confined snap can neither switch to another user nor
      // change the owner of a file.
      environment.MICROCEPH_PROGRAMS === "inherit",
    snap: snapOf(environment),
    logLevel: oneOf(
      values["log-level"] ?? environment.MICROCEPH_LOG_LEVEL ?? "info",
      "--log-level",
      logLevels,
    ),
  };
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options: flags, strict: true, allowPositionals: false }).values;
  } catch (error) {
    const unknown = /^Unknown option '--([^']+)'/.exec(messageOf(error))?.[1];
    const meant = unknown === undefined ? undefined : closest(unknown, Object.keys(flags));
    const text =
      meant === undefined ? messageOf(error) : `Unknown option '--${unknown}'; did you mean --${meant}?`;
    throw new MicrocephError("USAGE", text, { cause: error });
  }
}
