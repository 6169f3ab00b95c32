import type { ApiClient } from "../../api/client.ts";
import type { Job } from "../../api/contract/jobs.ts";
import { type CliCommand, type CommandBuilder, command } from "../../cli/command.ts";
import { collect, portNumber, truth } from "../../cli/option-values.ts";
import { borderedTable } from "../../cli/render/table.ts";
import type { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { certificateOption, keyOption, pairOf } from "./certificate-options.ts";
import type { PlacedReport } from "./contract.ts";

const fronted = ["rgw", "nfs", "dashboard"] as const;
type Fronted = (typeof fronted)[number];

/** How each service is asked for, and what is said where there is none. */
const reports = {
  rgw: [(client) => client.gateways(), "No S3 gateway configured."],
  ingress: [(client) => client.ingress(), "No ingress configured."],
  nfs: [(client) => client.nfs(), "No NFS gateway configured."],
  mon: [(client) => client.counted({ daemon: "mon" }), "No monitor runs."],
  mgr: [(client) => client.counted({ daemon: "mgr" }), "No manager runs."],
  mds: [(client) => client.counted({ daemon: "mds" }), "No metadata server runs."],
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

const targetOption = (help = "member that runs one; may be given again (this node)") =>
  ["--target <node>", help, collect, [] as string[]] as const;
const countOption = [
  "--count <n>",
  "total number; another member takes over when one is away for long",
  wholeNumber,
] as const;
const zoneOption = [
  "--zone <zone>",
  "zone for those that --count places; '*': anywhere (as before)",
] as const;
const waitOption = (until: string) => ["--wait [bool]", `wait until ${until}`, truth, true] as const;

const enableMirrors = (
  service: keyof typeof reports,
  call: "enableMirror" | "enableFileMirror",
  what: string,
) =>
  command(`enable ${service}`, `${what}: on this node, on others, or by count`)
    .preset(...targetOption())
    .option(...countOption)
    .option(...zoneOption)
    .preset(...waitOption("they run"))
    .run(changing(service, (client, options) => client[call](placing(options))));

const enableCounted = (daemon: "mon" | "mgr" | "mds", what: string, others: string) =>
  command(`enable ${daemon}`, `A ${what} on this node, or on others by name${others}`)
    .preset(...targetOption())
    .preset(...waitOption("it runs"))
    .run(changing(daemon, (client, { target }) => client.enableCounted({ daemon, targets: target })));

const disableCounted = (daemon: "mon" | "mgr" | "mds", what: string, instead: string) =>
  command(`disable ${daemon}`, `Remove the ${what} from this node, or from others by name${instead}`)
    .preset(...targetOption("member to remove it from; may be given again (this node)"))
    .preset(...waitOption("it is removed"))
    .run(changing(daemon, (client, { target }) => client.disableCounted({ daemon, targets: target })));

function disablePlaced(
  service: keyof typeof reports,
  call: `disable${"Gateway" | "Nfs" | "Ingress" | "Mirror" | "FileMirror"}`,
  what: string,
  stays = "",
) {
  const description = `Stop ${what} on this node, on others by name, or everywhere${stays}`;
  const begun: CommandBuilder<[], { clusterId?: string }> = command(`disable ${service}`, description);
  if (service === "nfs") begun.option("--cluster-id <name>", "name of the service");
  return begun
    .preset(...targetOption("member that has one; may be given again (this node)"))
    .option("--all", "everywhere")
    .preset(...waitOption("they are removed"))
    .run(
      changing(service, (client, { target: targets, all, clusterId }) => {
        if (all && targets.length > 0) throw new MicrocephError("USAGE", "--all goes without --target");
        return client[call]({ targets, all, cluster_id: clusterId });
      }),
    );
}

export const commands: CliCommand[] = [
  command("enable", "Enable services, and choose where they run"),

  command("enable rgw", "S3 and Swift gateways: on this node, on others by name, or by count")
    .preset(...targetOption())
    .option(...countOption)
    .option(...zoneOption)
    .option("--port <port>", "where they listen (80, or as before; with a certificate: only TLS)", portNumber)
    .option("--ssl-port <port>", "where they speak TLS (443, or as before)", portNumber)
    .option(...certificateOption)
    .option(...keyOption)
    .preset(...waitOption("they serve"))
    .run(
      changing("rgw", async (client, options) =>
        client.enableGateway({ ...placing(options), ...ports(options), ...(await pairOf(options)) }),
      ),
    ),

  command(
    "enable ingress",
    "One address in front of the gateways: haproxy and keepalived on at least two members",
  )
    .requiredOption(
      "--vip <address>",
      "the common address: 192.0.2.10, or with the bits of its network: 192.0.2.10/24",
    )
    .preset(...targetOption("member that serves it; may be given again"))
    .option("--count <n>", "number of members that serve it (2)", wholeNumber)
    .option(...zoneOption)
    .option("--port <port>", "where it listens (80, or as before)", portNumber)
    .option("--ssl-port <port>", "where it speaks TLS for the gateways (443, or as before)", portNumber)
    .option("--nfs-port <port>", "where it is the address of NFS gateways (2049, or as before)", portNumber)
    .option(
      "--service <service>",
      "whose address it is: rgw, nfs, dashboard; may be given again (rgw and dashboard, or as before)",
      frontedServices,
    )
    .preset(...waitOption("it is served"))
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

  command("enable nfs", "NFS gateways to file systems: on this node, on others by name, or by count")
    .requiredOption("--cluster-id <name>", "name of the service; a host has the gateway of one")
    .option(
      "--bind-address <address>",
      "where that of the named member, or of this node, listens (on all its addresses, or as before)",
    )
    .option("--bind-port <port>", "the port (2049, or as before)", portNumber)
    .option(
      "--v4-min-version <n>",
      "lowest minor version of NFS 4: 0, 1 or 2 (1, or as before)",
      minorVersion,
    )
    .preset(...targetOption())
    .option(...countOption)
    .option(...zoneOption)
    .preset(...waitOption("they serve"))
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

  enableMirrors("rbd-mirror", "enableMirror", "Copies the images of other sites to here"),
  enableMirrors("cephfs-mirror", "enableFileMirror", "Copies folders from here to other sites"),
  enableCounted("mon", "monitor", ", in place of an automatically placed one"),
  enableCounted("mgr", "manager", "; up to three are placed automatically"),
  enableCounted("mds", "metadata server", "; up to three are placed automatically"),

  command("certificate", "Certificates of services"),

  command(
    "certificate set",
    "Give a service another certificate: it is taken over by one gateway after the other",
  )
    .argument("<service>", "whose", ["rgw"])
    .requiredOption(...certificateOption)
    .requiredOption(...keyOption)
    .option("--target <node>", "member whose gateway shows it (all)")
    .option("--restart", "has no effect; accepted for MicroCeph's scripts")
    .run(async (session, service, options) => {
      const { ssl_certificate = "", ssl_private_key = "" } = await pairOf(options);
      const request = { ssl_certificate, ssl_private_key, node: options.target };
      await changing(service, (client) => client.setGatewayCertificate(request))(session, { wait: true });
    }),

  command("disable", "Disable services"),
  disableCounted("mon", "monitor", ", once another member has one"),
  disableCounted("mgr", "daemon", "; another member runs one instead, if there is one"),
  disableCounted("mds", "daemon", "; another member runs one instead, if there is one"),
  disablePlaced("rgw", "disableGateway", "S3 gateways", "; users and buckets stay"),
  disablePlaced("nfs", "disableNfs", "NFS gateways", "; exports stay"),
  disablePlaced("ingress", "disableIngress", "serving the common address"),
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
  return !missing ? table : `${table}It starts once there is ${missing}\n`;
}
