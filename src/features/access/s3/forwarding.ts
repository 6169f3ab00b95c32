import type { VirtualIp } from "#control/services/daemon-kind.ts";
import { type HttpTarget, probeHttp } from "#control/services/probes.ts";
import { pollUntil } from "#process/wait-until.ts";
import { loopback } from "./radosgw.ts";
import type { GatewayConfig } from "./spec.ts";

const forwardingTimeoutMs = 20_000;

/**
 * Waits until a request to the virtual IP reaches this node's gateway. The next gateway may stop only then, because
 * haproxy uses a gateway only after it has loaded the gateway's port and a health check has passed.
 * @returns false if the ingress answers, but has not used the gateway in time
 */
export async function untilForwarded(
  { port, tls }: GatewayConfig,
  { address, ports: [plainPort, tlsPort] }: VirtualIp,
  signal: AbortSignal,
  deadlineMs: number = forwardingTimeoutMs,
): Promise<boolean> {
  const wait = async (
    ownPort: number | null,
    frontPort: number | undefined,
    isTls: boolean,
  ): Promise<true | undefined> => {
    if (ownPort === null || frontPort === undefined) return true;
    const isUsed = async (): Promise<true | undefined> => {
      const own = await gatewayAt({ host: loopback, port: ownPort, tls: isTls }, signal);
      if (!own) return undefined;
      const reached = await gatewayAt({ host: address, port: frontPort, tls: isTls }, signal);
      // If nothing answers at the virtual IP, no client depends on it.
      return reached === null || reached === own || undefined;
    };
    return pollUntil(isUsed, { deadlineMs, intervalMs: 100, signal });
  };
  return (await Promise.all([wait(port, plainPort, false), wait(tls?.port ?? null, tlsPort, true)])).every(
    Boolean,
  );
}

/**
 * Identifies the gateway process that answers, from its request ID `txNUMBER-TIME-INSTANCE-ZONE`. The result is empty
 * if haproxy answers instead, and null if nothing answers.
 */
async function gatewayAt(target: HttpTarget, signal: AbortSignal): Promise<string | null> {
  let instance: string | null = null;
  await probeHttp(target, signal, (headers) => {
    instance = String(headers["x-amz-request-id"]).split("-")[2] ?? "";
  });
  return instance;
}
