import { hostname } from "node:os";
import { parseArgs } from "node:util";
import { MicrocephError, messageOf } from "../errors/microceph-error.ts";
import { readSettingsFile, wordsOf } from "./settings-file.ts";
import { parsePeer, type StaticPeer } from "./static-peers.ts";

export type RunnerKind = "process" | "systemd";
export type AdmissionMode = "auto" | "approve" | "closed";

/** What microcephd is told on its command line; each has an environment variable of the same meaning. */
export interface DaemonSettings {
  readonly stateDir: string;
  /** Host name shown to people and made into the handle at admission. */
  readonly name: string;
  /** Admission mode that a cluster founded by this node starts with; undefined: auto for 24 h. */
  readonly admission: AdmissionMode | undefined;
  /** Fresh nodes that must see each other before a cluster forms by itself. */
  readonly expect: number;
  /** Whether this node's window for claims stays shut. */
  readonly windowShut: boolean;
  /** A ceph.conf fragment merged over the rendered configuration. */
  readonly extraCephConfig: string | undefined;
  /** Seconds after which a silent leader loses its lease. */
  readonly leaseTtlSeconds: number;
  readonly lobbyPort: number;
  readonly meshPort: number;
  /** Interfaces for discovery and for the addresses this node tells of; undefined: all but loopback. */
  readonly interfaces: readonly string[] | undefined;
  /** Name of a cluster founded by this node. */
  readonly clusterName: string;
  readonly logLevel: string;
  /** How what runs Ceph's daemons is started: as processes, or as services of systemd. */
  readonly runner: RunnerKind;
  /** The snap that this daemon is the service of; undefined outside of one. */
  readonly snap: string | undefined;
  /** Lobbies to greet by unicast, where no multicast goes. */
  readonly peers: readonly StaticPeer[];
}

export const defaultStateDir = "/var/lib/microceph";

/** Longest path that leaves room for the sockets below it: sun_path holds 108 bytes (unix(7)). */
const longestStateDir = 60;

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
  "log-level": { type: "string" },
  runner: { type: "string" },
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
                           (default: auto for 24 hours; env: MICROCEPH_ADMISSION)
  --window-shut            Do not join a cluster until "microceph mesh join" opens the join window
                           (default: the window is open for 24 hours; env: MICROCEPH_WINDOW=shut)
  --interface NAME         Network interface for discovery and for this node's addresses; can be repeated
                           (default: all except loopback)
  --peer ADDRESS[:PORT]    Node to contact directly when multicast does not reach it; can be repeated
                           ("microceph mesh add" does the same at run time)
  --name NAME              Name of this node, without a domain (default: the host name)
  --cluster-name NAME      Name of a cluster created on this node (default: microceph)
  --lobby-port PORT        Port for join requests (default: 7443)
  --mesh-port PORT         Port for traffic between members (default: 7444)
  --lease-ttl SECONDS      Time after which an unresponsive leader can be replaced (default: 10)
  --extra-ceph-config FILE ceph.conf fragment that overrides the generated configuration
  --runner KIND            How Ceph's daemons run: "process", or "systemd" for one systemd service each
                           (default: process; env: MICROCEPH_RUNNER)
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

function logLevel(text: string): string {
  if (logLevels.includes(text)) return text;
  throw new MicrocephError("USAGE", `--log-level must be one of ${logLevels.join(", ")}, not "${text}"`);
}

/** A name that others see: as long as the messages of the lobby carry, and nothing that steers a terminal. */
function shownName(text: string, flag: string): string {
  if (/^[\x20-\x7e\u00a1-\ud7ff]{1,63}$/u.test(text) && text.trim() !== "") return text;
  throw new MicrocephError("USAGE", `${flag} must be a name of 1 to 63 printable characters`);
}

/** The host's own name is taken as it is, as far as it can be shown: it is no reason not to start. */
function hostName(): string {
  const label = hostname().split(".")[0] ?? "";
  return label.replace(/[^\x21-\x7e]/g, "-").slice(0, 63) || "node";
}

function runnerKind(text: string): RunnerKind {
  if (text === "process" || text === "systemd") return text;
  throw new MicrocephError("USAGE", `--runner must be process or systemd, not "${text}"`);
}

function admissionMode(text: string | undefined): AdmissionMode | undefined {
  if (text === undefined || text === "auto" || text === "approve" || text === "closed") return text;
  throw new MicrocephError("USAGE", `--admission must be auto, approve or closed, not "${text}"`);
}

/** Parse the command line; `"version"` or `"help"` when only that was asked for. */
export function parseSettings(
  args: readonly string[],
  inherited: Readonly<Record<string, string | undefined>>,
): DaemonSettings | "version" | "help" {
  const file = parse(args).settings;
  const environment = file === undefined ? inherited : { ...inherited, ...readSettingsFile(file) };
  const values = parse(
    file === undefined ? args : [...args, ...wordsOf(environment.MICROCEPH_OPTIONS ?? "")],
  );
  if (values.help) return "help";
  if (values.version) return "version";
  const stateDir = values["state-dir"] ?? environment.MICROCEPH_STATE_DIR ?? defaultStateDir;
  if (!stateDir.startsWith("/") || Buffer.byteLength(stateDir) > longestStateDir) {
    throw new MicrocephError(
      "USAGE",
      `--state-dir must be an absolute path of at most ${longestStateDir} bytes, because it contains Unix sockets`,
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
    admission: admissionMode(values.admission ?? environment.MICROCEPH_ADMISSION?.toLowerCase()),
    expect: wholeNumber(values.expect ?? environment.MICROCEPH_EXPECT, "--expect", 3, 2, 1000),
    windowShut: values["window-shut"] ?? /^(?:shut|closed)$/i.test(environment.MICROCEPH_WINDOW ?? ""),
    extraCephConfig: values["extra-ceph-config"],
    leaseTtlSeconds: wholeNumber(values["lease-ttl"], "--lease-ttl", 10, 2, 60),
    lobbyPort,
    meshPort,
    interfaces: values.interface,
    clusterName: shownName(values["cluster-name"] ?? "microceph", "--cluster-name"),
    peers: (values.peer ?? []).map((text) => parsePeer(text, lobbyPort)),
    runner: runnerKind(values.runner ?? environment.MICROCEPH_RUNNER ?? "process"),
    // A daemon that is started from the shell of another snap has that one's variables.
    snap: environment.MICROCEPH_PROGRAMS === "inherit" ? environment.SNAP_INSTANCE_NAME : undefined,
    logLevel: logLevel(values["log-level"] ?? environment.MICROCEPH_LOG_LEVEL ?? "info"),
  };
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options: flags, strict: true, allowPositionals: false }).values;
  } catch (error) {
    throw new MicrocephError("USAGE", messageOf(error), { cause: error });
  }
}
