import type { ApiClient } from "#api/client.ts";
import { certificateOption, keyOption, pairOf } from "#cli/certificate-options.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { portNumber } from "#cli/option-values.ts";
import { line, warningLines } from "#cli/render/words.ts";
import {
  changeService,
  countOption,
  disableCommand,
  disableDescription,
  placementOf,
  type ServiceView,
  targetOption,
  waitOption,
  zoneOption,
} from "#cli/service-commands.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { ignoredGatewayOptions } from "#features/cluster/config/gateway-section.ts";
import { classOption, erasureOption, storageText } from "#features/storage/pools/storage-options.ts";
import { hasStorageOptions } from "#features/storage/pools/storage-values.ts";

const view: ServiceView = { read: (client) => client.gateways(), none: "No S3 gateway configured." };

export const serviceCommands: CliCommand[] = [
  command("enable rgw", "Enable S3 and Swift gateways (RGW)")
    .preset(
      ...targetOption(
        "member to run a gateway on; repeatable. Ports and certificates then apply only to these members (default: this node, and they apply to the whole cluster)",
      ),
    )
    .option(...countOption)
    .option(...zoneOption)
    .option(
      "--port <port>",
      "HTTP port (default: the current port, or 80 if none is set); with a certificate, HTTP is off unless you set this port",
      portNumber,
    )
    .option(
      "--bind-address <address>",
      "address at which the gateway of the member given with --target, or of this node, accepts clients (default: all addresses; with --count or --https, unchanged)",
      bindAddress,
    )
    .option(
      "--https",
      "also serve HTTPS, with a self-renewing certificate from the cluster's certificate authority unless the gateways already have a certificate",
    )
    .option("--ssl-port <port>", "HTTPS port (default: unchanged, initially 443)", portNumber)
    .option(...certificateOption)
    .option(...keyOption)
    .option(...classOption)
    .option(...erasureOption)
    .preset(...waitOption("the service is running"))
    .run(async (session, options) => {
      await changeService(view, async (client) => {
        const storage = { class: options.class, erasure: options.erasure };
        const plan = hasStorageOptions(storage) ? await client.planGatewayStorage(storage) : {};
        const job = await client.enableGateway({
          ...placementOf(options),
          ...storage,
          port: options.port || undefined,
          bind_address: options.bindAddress,
          https: options.https,
          ssl_port: options.sslPort || undefined,
          ...(await pairOf(session.io, options)),
        });
        if (plan.storage && session.format === "table")
          session.tell(plan.storage, storageText, session.io.stdout);
        for (const note of plan.notes ?? []) session.tell(note, line);
        return job;
      })(session, options);
      session.tell(await ignoredSettings(session.client.withoutTarget(), options), warningLines);
    }),

  disableCommand(
    command("disable rgw", disableDescription("S3 gateways", "users and buckets are kept")),
    view,
    (client, request) => client.disableGateway(request),
  ),

  command("certificate", "Manage the TLS certificates of services"),

  command("certificate set", "Replace the TLS certificate of a service, one gateway at a time")
    .argument("<service>", "service that gets the certificate", ["rgw"])
    .requiredOption(...certificateOption)
    .requiredOption(...keyOption)
    .option(
      "--target <node>",
      "member whose gateway gets the certificate (default: this node's gateway if it has its own certificate, otherwise all that use the common one)",
    )
    .option("--restart", "has no effect; accepted for compatibility with MicroCeph scripts")
    .run(async (session, _service, options) => {
      const { ssl_certificate = "", ssl_private_key = "" } = await pairOf(session.io, options);
      const request = { ssl_certificate, ssl_private_key, node: options.target };
      await changeService(view, (client) => client.setGatewayCertificate(request))(session, { wait: true });
    }),
];

/** An empty value usually comes from an unset variable, and must not open the gateway on all addresses. */
function bindAddress(text: string): string {
  if (text !== "") return text;
  throw new MicrocephError("USAGE", "--bind-address is empty. To listen on all addresses, omit the option");
}

/** Warnings about the settings that have no effect, or none on some gateways. */
async function ignoredSettings(
  client: ApiClient,
  options: {
    readonly port?: number;
    readonly sslPort?: number;
    readonly sslCertificate?: string;
    readonly https?: boolean;
    readonly target: readonly string[];
    readonly wait: boolean;
  },
): Promise<string[]> {
  const { port, sslPort, sslCertificate, https, target, wait } = options;
  const { wanted, waits_for: missing } = await client.gateways();
  const setsListeners = Boolean(port || sslPort || sslCertificate || https);
  const observed = setsListeners && wait && !missing ? (await client.placement()).observed : [];
  const gateways = observed.flatMap(({ member, rgw_frontend: own }) => (own ? { member, ...own } : []));
  const warnings: string[] = [];
  const hasTls = wanted?.tls_port !== null || gateways.some(({ ssl }) => ssl);
  if (sslPort && !sslCertificate && !https && !hasTls) {
    const targets = target.map((node) => ` --target ${node}`).join("");
    warnings.push(
      `the gateways serve only HTTP, because they have no certificate. To serve HTTPS too, run: microceph enable rgw --https --ssl-port ${sslPort}${targets}`,
    );
  }
  for (const { member, port: http = null, ssl_port: tls = null } of target.length === 0 ? gateways : []) {
    if (http === wanted?.port && tls === wanted.tls_port) continue;
    const ports = [
      http === null ? [] : `HTTP on port ${http}`,
      tls === null ? [] : `HTTPS on port ${tls}`,
    ].flat();
    warnings.push(
      `the gateway on ${member} keeps its own settings, and serves ${ports.join(" and ")}. To change them, repeat the command with --target ${member}`,
    );
  }
  // Until a gateway runs, Ceph may not answer.
  if (!wait || missing) return warnings;
  try {
    return [...warnings, ...ignoredGatewayOptions(await client.config()).map(({ text }) => text)];
  } catch (error) {
    return [...warnings, `could not check the gateways' options: ${messageOf(error)}`];
  }
}
