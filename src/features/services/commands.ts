import { Argument, type Command } from "commander";
import type { CliIo } from "../../cli/io.ts";
import { collect, portNumber, truth } from "../../cli/option-values.ts";
import { borderedTable } from "../../cli/render/table.ts";
import { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { type CertificateOptions, certificateOption, keyOption, pairOf } from "./certificate-options.ts";
import type { PlacedReport } from "./contract.ts";

interface EnableOptions {
  readonly target: readonly string[];
  readonly count?: number;
  readonly zone?: string;
  readonly port?: number;
  readonly sslPort?: number;
  readonly wait: boolean;
}

interface NfsOptions {
  readonly clusterId: string;
  readonly bindAddress?: string;
  readonly bindPort?: number;
  readonly v4MinVersion?: number;
}

interface IngressOptions {
  readonly vip: string;
  readonly service?: readonly Fronted[];
  readonly nfsPort?: number;
}

interface DisableOptions {
  /** Of NFS only. */
  readonly clusterId?: string;
  readonly target: readonly string[];
  readonly all?: true;
  readonly wait: boolean;
}

const fronted = ["rgw", "nfs", "dashboard"] as const;
type Fronted = (typeof fronted)[number];

const noneOf = {
  rgw: "No S3 gateway configured.",
  ingress: "No ingress configured.",
  nfs: "No NFS gateway configured.",
  mon: "No monitor runs.",
  mgr: "No manager runs.",
  mds: "No metadata server runs.",
  "rbd-mirror": "No rbd-mirror configured.",
  "cephfs-mirror": "No cephfs-mirror configured.",
} as const;

/** `microceph enable …`, `microceph disable …` and `microceph certificate set` */
export function addServiceCommands(program: Command, io: CliIo): void {
  const enable = program.command("enable").description("Enable services, and choose where they run");
  enable
    .command("rgw")
    .description("S3 and Swift gateways: on this node, on others by name, or by count")
    .option("--target <node>", "member that runs one; may be given again (this node)", collect, [])
    .option("--count <n>", "total number; another member takes over when one is away for long", wholeNumber)
    .option("--zone <zone>", "zone for those that --count places; '*': anywhere (as before)")
    .option("--port <port>", "where they listen (80, or as before; with a certificate: only TLS)", portNumber)
    .option("--ssl-port <port>", "where they speak TLS (443, or as before)", portNumber)
    .option(...certificateOption)
    .option(...keyOption)
    .option("--wait [bool]", "wait until they serve", truth, true)
    .action(async (options: EnableOptions & CertificateOptions, command: Command) => {
      const session = new Session(io, command);
      const client = session.client.withoutTarget();
      const job = await client.enableGateway({ ...asked(options), ...(await pairOf(options)) });
      if (options.wait) await session.finish(job, client);
      await session.print(await client.gateways(), (report) => placedText(report, noneOf.rgw));
    });

  enable
    .command("ingress")
    .description("One address in front of the gateways: haproxy and keepalived on at least two members")
    .requiredOption(
      "--vip <address>",
      "the common address: 192.0.2.10, or with the bits of its network: 192.0.2.10/24",
    )
    .option("--target <node>", "member that serves it; may be given again", collect, [])
    .option("--count <n>", "number of members that serve it (2)", wholeNumber)
    .option("--zone <zone>", "zone for those that --count places; '*': anywhere (as before)")
    .option("--port <port>", "where it listens (80, or as before)", portNumber)
    .option("--ssl-port <port>", "where it speaks TLS for the gateways (443, or as before)", portNumber)
    .option("--nfs-port <port>", "where it is the address of NFS gateways (2049, or as before)", portNumber)
    .option(
      "--service <service>",
      "whose address it is: rgw, nfs, dashboard; may be given again (rgw and dashboard, or as before)",
      frontedServices,
    )
    .option("--wait [bool]", "wait until it is served", truth, true)
    .action(async (options: EnableOptions & IngressOptions, command: Command) => {
      const session = new Session(io, command);
      const client = session.client.withoutTarget();
      const { vip, service, nfsPort } = options;
      const job = await client.enableIngress({
        ...{ vip, ...asked(options) },
        ...(service === undefined ? {} : { services: [...new Set(service)] }),
        ...(nfsPort === undefined || nfsPort === 0 ? {} : { nfs_port: nfsPort }),
      });
      if (options.wait) await session.finish(job, client);
      await session.print(await client.ingress(), (report) => placedText(report, noneOf.ingress));
    });

  enable
    .command("nfs")
    .description("NFS gateways to file systems: on this node, on others by name, or by count")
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
    .option("--target <node>", "member that runs one; may be given again (this node)", collect, [])
    .option("--count <n>", "total number; another member takes over when one is away for long", wholeNumber)
    .option("--zone <zone>", "zone for those that --count places; '*': anywhere (as before)")
    .option("--wait [bool]", "wait until they serve", truth, true)
    .action(async (options: EnableOptions & NfsOptions, command: Command) => {
      const session = new Session(io, command);
      const client = session.client.withoutTarget();
      const job = await client.enableNfs({ ...asked(options), ...nfsAsked(options) });
      if (options.wait) await session.finish(job, client);
      await session.print(await client.nfs(), (report) => placedText(report, noneOf.nfs));
    });

  for (const [service, what] of [
    ["rbd-mirror", "Copies the images of other sites to here"],
    ["cephfs-mirror", "Copies folders from here to other sites"],
  ] as const) {
    enable
      .command(service)
      .description(`${what}: on this node, on others, or by count`)
      .option("--target <node>", "member that runs one; may be given again (this node)", collect, [])
      .option("--count <n>", "total number; another member takes over when one is away for long", wholeNumber)
      .option("--zone <zone>", "zone for those that --count places; '*': anywhere (as before)")
      .option("--wait [bool]", "wait until they run", truth, true)
      .action(async (options: EnableOptions, command: Command) => {
        const session = new Session(io, command);
        const client = session.client.withoutTarget();
        const [want, look] =
          service === "rbd-mirror"
            ? [client.enableMirror, client.mirrors]
            : [client.enableFileMirror, client.fileMirrors];
        const job = await want(asked(options));
        if (options.wait) await session.finish(job, client);
        await session.print(await look(), (report) => placedText(report, noneOf[service]));
      });
  }

  for (const [daemon, what] of [
    ["mon", "A monitor on this node, or on others by name, in place of an automatically placed one"],
    ["mgr", "A manager on this node, or on others by name; up to three are placed automatically"],
    ["mds", "A metadata server on this node, or on others by name; up to three are placed automatically"],
  ] as const) {
    enable
      .command(daemon)
      .description(what)
      .option("--target <node>", "member that runs one; may be given again (this node)", collect, [])
      .option("--wait [bool]", "wait until it runs", truth, true)
      .action(async (options: DisableOptions, command: Command) => {
        const session = new Session(io, command);
        const client = session.client.withoutTarget();
        const job = await client.enableCounted({ daemon, targets: [...options.target] });
        if (options.wait) await session.finish(job, client);
        await session.print(await client.counted({ daemon }), (report) => placedText(report, noneOf[daemon]));
      });
  }

  program
    .command("certificate")
    .description("Certificates of services")
    .command("set")
    .description("Give a service another certificate: it is taken over by one gateway after the other")
    .addArgument(new Argument("<service>", "whose").choices(["rgw"]))
    .requiredOption(...certificateOption)
    .requiredOption(...keyOption)
    .option("--target <node>", "member whose gateway shows it (all)")
    .option("--restart", "has no effect; accepted for MicroCeph's scripts")
    .action(
      async (
        _service: string,
        options: CertificateOptions & { readonly target?: string },
        command: Command,
      ) => {
        const session = new Session(io, command);
        const client = session.client.withoutTarget();
        const { ssl_certificate = "", ssl_private_key = "" } = await pairOf(options);
        const job = await client.setGatewayCertificate({
          ssl_certificate,
          ssl_private_key,
          node: options.target,
        });
        await session.finish(job, client);
        await session.print(await client.gateways(), (report) => placedText(report, noneOf.rgw));
      },
    );

  const disable = program.command("disable").description("Disable services");
  for (const daemon of ["mon", "mgr", "mds"] as const) {
    disable
      .command(daemon)
      .description(
        daemon === "mon"
          ? "Remove the monitor from this node, or from others by name, once another member has one"
          : "Remove the daemon from this node, or from others by name; another member runs one instead, if there is one",
      )
      .option("--target <node>", "member to remove it from; may be given again (this node)", collect, [])
      .option("--wait [bool]", "wait until it is removed", truth, true)
      .action(async (options: DisableOptions, command: Command) => {
        const session = new Session(io, command);
        const client = session.client.withoutTarget();
        const job = await client.disableCounted({ daemon, targets: [...options.target] });
        if (options.wait) await session.finish(job, client);
        await session.print(await client.counted({ daemon }), (report) => placedText(report, noneOf[daemon]));
      });
  }
  for (const service of ["rgw", "nfs", "ingress", "rbd-mirror", "cephfs-mirror"] as const) {
    const command = disable.command(service);
    if (service === "nfs") command.option("--cluster-id <name>", "name of the service");
    command
      .description(
        {
          rgw: "Stop S3 gateways on this node, on others by name, or everywhere; users and buckets stay",
          nfs: "Stop NFS gateways on this node, on others by name, or everywhere; exports stay",
          ingress: "Stop serving the common address on this node, on others by name, or everywhere",
          "rbd-mirror": "Stop rbd-mirror on this node, on others by name, or everywhere",
          "cephfs-mirror": "Stop cephfs-mirror on this node, on others by name, or everywhere",
        }[service],
      )
      .option("--target <node>", "member that has one; may be given again (this node)", collect, [])
      .option("--all", "everywhere")
      .option("--wait [bool]", "wait until they are removed", truth, true)
      .action(async (options: DisableOptions, command: Command) => {
        if (options.all && options.target.length > 0) {
          throw new MicrocephError("USAGE", "--all goes without --target");
        }
        const session = new Session(io, command);
        const client = session.client.withoutTarget();
        const { clusterId } = options;
        const request = { targets: [...options.target], all: options.all ?? false };
        const named = clusterId === undefined ? request : { ...request, cluster_id: clusterId };
        const calls = {
          nfs: [() => client.disableNfs(named), client.nfs],
          rgw: [client.disableGateway, client.gateways],
          ingress: [client.disableIngress, client.ingress],
          "rbd-mirror": [client.disableMirror, client.mirrors],
          "cephfs-mirror": [client.disableFileMirror, client.fileMirrors],
        } as const;
        const [takeOff, look] = calls[service];
        const job = await takeOff(request);
        if (options.wait) await session.finish(job, client);
        await session.print(await look(), (report) => placedText(report, noneOf[service]));
      });
  }
}

function asked({ target, count, zone, port, sslPort }: EnableOptions): {
  targets: string[];
  count?: number;
  zone?: string;
  port?: number;
  ssl_port?: number;
} {
  return {
    targets: [...target],
    ...(count === undefined ? {} : { count }),
    ...(zone === undefined ? {} : { zone }),
    ...(port === undefined || port === 0 ? {} : { port }),
    ...(sslPort === undefined || sslPort === 0 ? {} : { ssl_port: sslPort }),
  };
}

function nfsAsked({ clusterId, bindAddress, bindPort, v4MinVersion }: NfsOptions): {
  cluster_id: string;
  bind_address?: string;
  bind_port?: number;
  v4_min_version?: number;
} {
  return {
    cluster_id: clusterId,
    ...(bindAddress === undefined ? {} : { bind_address: bindAddress }),
    ...(bindPort === undefined || bindPort === 0 ? {} : { bind_port: bindPort }),
    ...(v4MinVersion === undefined ? {} : { v4_min_version: v4MinVersion }),
  };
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
