import type { ApiClient } from "../../api/client.ts";
import type { Job } from "../../api/contract/jobs.ts";
import { certificateOption, keyOption, pairOf } from "../../cli/certificate-options.ts";
import { type CliCommand, type CommandBuilder, command } from "../../cli/command.ts";
import { collect, portNumber, truth } from "../../cli/option-values.ts";
import { borderedTable } from "../../cli/render/table.ts";
import type { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PlacedReport } from "./contract.ts";

const fronted = ["rgw", "nfs", "dashboard"] as const;
type Fronted = (typeof fronted)[number];

/** How each service is asked for, and what is said where there is none. */
const reports = {
  rgw: [(client) => client.gateways(), "No S3 gateway configured."],
  ingress: [(client) => client.ingress(), "No ingress configured."],
  nfs: [(client) => client.nfs(), "No NFS gateway configured."],
  mon: [(client) => client.counted({ daemon: "mon" }), "No monitor is running."],
  mgr: [(client) => client.counted({ daemon: "mgr" }), "No manager is running."],
  mds: [(client) => client.counted({ daemon: "mds" }), "No metadata server is running."],
  "rbd-mirror": [(client) => client.mirrors(), "No rbd-mirror configured."],
  "cephfs-mirror": [(client) => client.fileMirrors(), "No cephfs-mirror configured."],
} satisfies Record<string, [(client: ApiClient) => Promise<PlacedReport>, string]>;

/** Begin a job, wait for it, and show where the service runs. `--target` names hosts here, and no member to ask. */
function changing<Options extends { readonly wait: boolean }>(
  service: keyof typeof reports,
  begin: (client: ApiClient, options: Options) => Promise<Job>,
) {
  return async (session: Session, options: Options): Promise<void> => {
    const client = session.client.withoutTarget();
    const job = await begin(client, options);
    if (options.wait) await session.finish(job, client);
    const [look, none] = reports[service];
    await session.print(look(client), (report: PlacedReport) => placedText(report, none));
  };
}

const targetOption = (help = "member to run the service on; repeatable (default: this node)") =>
  ["--target <node>", help, collect, [] as string[]] as const;
const countOption = [
  "--count <n>",
  "total number of instances, placed automatically and moved if a member stays offline",
  wholeNumber,
] as const;
const zoneOption = [
  "--zone <zone>",
  "zone for the instances that --count places, or '*' for any zone (default: unchanged)",
] as const;
const waitOption = (until: string) => ["--wait [bool]", `wait until ${until}`, truth, true] as const;

const enableMirrors = (
  service: keyof typeof reports,
  call: "enableMirror" | "enableFileMirror",
  what: string,
) =>
  command(`enable ${service}`, `Enable the daemon that ${what}`)
    .preset(...targetOption())
    .option(...countOption)
    .option(...zoneOption)
    .preset(...waitOption("the service is running"))
    .run(changing(service, (client, options) => client[call](placing(options))));

const enableCounted = (daemon: "mon" | "mgr" | "mds", what: string, others: string) =>
  command(`enable ${daemon}`, `Run a ${what} on this node or on the given members${others}`)
    .preset(...targetOption())
    .preset(...waitOption("the daemon is running"))
    .run(changing(daemon, (client, { target }) => client.enableCounted({ daemon, targets: target })));

const disableCounted = (daemon: "mon" | "mgr" | "mds", what: string, instead: string) =>
  command(`disable ${daemon}`, `Remove the ${what} from this node or from the given members${instead}`)
    .preset(...targetOption("member to remove the daemon from; repeatable (default: this node)"))
    .preset(...waitOption("the daemon is removed"))
    .run(changing(daemon, (client, { target }) => client.disableCounted({ daemon, targets: target })));

function disablePlaced(
  service: keyof typeof reports,
  call: `disable${"Gateway" | "Nfs" | "Ingress" | "Mirror" | "FileMirror"}`,
  what: string,
  stays = "",
) {
  const description = `Stop ${what} on this node, on the given members, or on all members${stays}`;
  const begun: CommandBuilder<[], { clusterId?: string }> = command(`disable ${service}`, description);
  if (service === "nfs") begun.option("--cluster-id <name>", "ID of the NFS cluster");
  return begun
    .preset(...targetOption("member to stop the service on; repeatable (default: this node)"))
    .option("--all", "stop the service on all members")
    .preset(...waitOption("the service has stopped"))
    .run(
      changing(service, (client, { target: targets, all, clusterId }) => {
        if (all && targets.length > 0)
          throw new MicrocephError("USAGE", "--all and --target cannot be used together");
        return client[call]({ targets, all, cluster_id: clusterId });
      }),
    );
}

export const commands: CliCommand[] = [
  command("enable", "Enable services, and choose where they run"),

  command("enable rgw", "Enable S3 and Swift gateways (RGW)")
    .preset(...targetOption())
    .option(...countOption)
    .option(...zoneOption)
    .option(
      "--port <port>",
      "HTTP port (default: unchanged, initially 80; with a certificate, HTTP is off unless you set this)",
      portNumber,
    )
    .option("--ssl-port <port>", "HTTPS port (default: unchanged, initially 443)", portNumber)
    .option(...certificateOption)
    .option(...keyOption)
    .preset(...waitOption("the service is running"))
    .run(
      changing("rgw", async (client, options) =>
        client.enableGateway({ ...placing(options), ...ports(options), ...(await pairOf(options)) }),
      ),
    ),

  command(
    "enable ingress",
    "Enable a virtual IP in front of the gateways, with failover (haproxy and keepalived)",
  )
    .requiredOption(
      "--vip <address>",
      "the virtual IP, optionally with a prefix length: 192.0.2.10 or 192.0.2.10/24",
    )
    .preset(...targetOption("member that can hold the virtual IP; repeatable"))
    .option("--count <n>", "number of members that can hold the virtual IP (default: 2)", wholeNumber)
    .option(...zoneOption)
    .option("--port <port>", "HTTP port on the virtual IP (default: unchanged, initially 80)", portNumber)
    .option(
      "--ssl-port <port>",
      "HTTPS port on the virtual IP (default: unchanged, initially 443)",
      portNumber,
    )
    .option(
      "--nfs-port <port>",
      "NFS port on the virtual IP (default: unchanged, initially 2049)",
      portNumber,
    )
    .option(
      "--service <service>",
      "service behind the virtual IP: rgw, nfs or dashboard; repeatable (default: unchanged, initially rgw and dashboard)",
      frontedServices,
    )
    .preset(...waitOption("the service is running"))
    .run(
      changing("ingress", (client, options) =>
        client.enableIngress({
          ...placing(options),
          ...ports(options),
          vip: options.vip,
          services: options.service && [...new Set(options.service)],
          nfs_port: options.nfsPort || undefined,
        }),
      ),
    ),

  command("enable nfs", "Enable NFS gateways for the file systems")
    .requiredOption(
      "--cluster-id <name>",
      "a name of your choice for the NFS cluster; a host can run the gateway of only one NFS cluster",
    )
    .option(
      "--bind-address <address>",
      "address that the gateway binds to on the target member (default: unchanged, initially all addresses)",
    )
    .option(
      "--bind-port <port>",
      "port that the gateway listens on (default: unchanged, initially 2049)",
      portNumber,
    )
    .option(
      "--v4-min-version <n>",
      "lowest accepted NFSv4 minor version: 0, 1 or 2 (default: unchanged, initially 1)",
      minorVersion,
    )
    .preset(...targetOption())
    .option(...countOption)
    .option(...zoneOption)
    .preset(...waitOption("the service is running"))
    .run(
      changing("nfs", (client, options) =>
        client.enableNfs({
          ...placing(options),
          cluster_id: options.clusterId,
          bind_address: options.bindAddress,
          bind_port: options.bindPort || undefined,
          v4_min_version: options.v4MinVersion,
        }),
      ),
    ),

  enableMirrors("rbd-mirror", "enableMirror", "replicates RBD images from other sites to this one"),
  enableMirrors("cephfs-mirror", "enableFileMirror", "replicates CephFS directories to other sites"),
  enableCounted("mon", "monitor", ", replacing an automatically placed one"),
  enableCounted("mgr", "manager", "; up to three are placed automatically"),
  enableCounted("mds", "metadata server", "; up to three are placed automatically"),

  command("certificate", "Manage the TLS certificates of services"),

  command("certificate set", "Replace the TLS certificate of a service, one gateway at a time")
    .argument("<service>", "service that gets the certificate", ["rgw"])
    .requiredOption(...certificateOption)
    .requiredOption(...keyOption)
    .option("--target <node>", "member whose gateway gets the certificate (default: all)")
    .option("--restart", "has no effect; accepted for compatibility with MicroCeph scripts")
    .run(async (session, service, options) => {
      const { ssl_certificate = "", ssl_private_key = "" } = await pairOf(options);
      const request = { ssl_certificate, ssl_private_key, node: options.target };
      await changing(service, (client) => client.setGatewayCertificate(request))(session, { wait: true });
    }),

  command("disable", "Disable services"),
  disableCounted("mon", "monitor", ", after another member has started one"),
  disableCounted("mgr", "manager", "; another member takes over if one is available"),
  disableCounted("mds", "metadata server", "; another member takes over if one is available"),
  disablePlaced("rgw", "disableGateway", "S3 gateways", "; users and buckets are kept"),
  disablePlaced("nfs", "disableNfs", "NFS gateways", "; exports are kept"),
  disablePlaced("ingress", "disableIngress", "the ingress (virtual IP)"),
  disablePlaced("rbd-mirror", "disableMirror", "rbd-mirror"),
  disablePlaced("cephfs-mirror", "disableFileMirror", "cephfs-mirror"),
];

function placing({ target, count, zone }: { target: string[]; count?: number; zone?: string }) {
  return { targets: target, count, zone };
}

/** Port 0 leaves it to the daemon. */
function ports({ port, sslPort }: { port?: number; sslPort?: number }) {
  return { port: port || undefined, ssl_port: sslPort || undefined };
}

function frontedServices(text: string, before: readonly Fronted[] = []): Fronted[] {
  return collect(text, before).map((name) => {
    const service = fronted.find((one) => one === name);
    if (service !== undefined) return service;
    throw new MicrocephError("USAGE", `--service takes ${fronted.join(", ")}, not "${name.slice(0, 40)}"`);
  });
}

function minorVersion(text: string): number {
  if (/^[0-2]$/.test(text)) return Number(text);
  throw new MicrocephError("USAGE", `--v4-min-version takes 0, 1 or 2, not "${text.slice(0, 40)}"`);
}

function wholeNumber(text: string): number {
  if (!/^[1-9][0-9]{0,3}$/.test(text)) {
    throw new MicrocephError("USAGE", `--count takes a whole number from 1, not "${text.slice(0, 40)}"`);
  }
  return Number(text);
}

function placedText({ wanted, nodes, waits_for: missing }: PlacedReport, none: string): string {
  if (wanted === null && nodes.length === 0) return `${none}\n`;
  const rows = nodes.map(({ node, url, state }) => [node, url ?? "-", state]);
  const table = rows.length === 0 ? "" : borderedTable(["NODE", "URL", "STATE"], rows);
  // A daemon of an earlier version says nothing of it.
  return !missing ? table : `${table}The service will start when the cluster has ${missing}\n`;
}
