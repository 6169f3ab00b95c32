import type { FastifyRequest } from "fastify";
import { z } from "zod";
import { MicrocephError } from "../errors/microceph-error.ts";
import { isMicrocephClient } from "./microceph-replies.ts";

/** What MicroCeph's clients send to have a service run: its settings are JSON in a string. */
const enabling = z.object({ name: z.string(), payload: z.string() });
const poolSizing = z.strictObject({ pools: z.array(z.string()), size: z.int() });
const settings = z.record(z.string(), z.unknown());

/** Of an S3 gateway, as Go writes them. Those of NFS have our names. */
const gatewayFields: Readonly<Record<string, string>> = {
  Port: "port",
  SSLPort: "ssl_port",
  SSLCertificate: "ssl_certificate",
  SSLPrivateKey: "ssl_private_key",
};

/** Our name for a field of MicroCeph's; null for one that says nothing here, or what the path says already. */
type FieldNames = Readonly<Record<string, string | null>>;
const fieldsByCall = new Map<string, FieldNames>([
  [
    "DELETE /1.0/disks/:osdid",
    {
      osdid: null,
      timeout: null,
      bypass_safety: "bypass_safety_checks",
      confirm_downgrade: "confirm_crush_downgrade",
    },
  ],
  ["DELETE /1.0/configs", { value: null }],
  ["PUT /1.0/client/configs/:key", { key: null }],
  ["DELETE /1.0/client/configs/:key", { key: null, value: null, wait: null }],
]);

/**
 * A request's body with our fields where MicroCeph's client library sent its own; any other stays as it is. Go sends
 * what nobody set as 0, "" or null. Throws USAGE.
 */
export function ownFields(request: FastifyRequest): unknown {
  const { method, body } = request;
  const path = request.routeOptions.url ?? "";
  const { target } = request.query as Record<string, unknown>;
  const sizing =
    path === "/1.0/pools-op" && isMicrocephClient(request) ? poolSizing.safeParse(body).data : undefined;
  if (sizing !== undefined) {
    // Before it removes a member MicroCloud sends how many disks stay.
    const isCount = sizing.pools.join() === "" && (sizing.size === 0 || sizing.size > 10);
    return { ...sizing, size: isCount ? 3 : sizing.size, follow_default: true };
  }
  if (path === "/1.0/certificates/rgw") {
    // `?target=` names the gateway, which takes another certificate over at once.
    const gateway = target === undefined ? {} : { node: target };
    return renamed({ ...gateway, ...settings.safeParse(body).data }, { restart: null });
  }
  const names = fieldsByCall.get(`${method} ${path}`);
  if (names !== undefined) return renamed(body, names);
  if (path === "/1.0/disks" && settings.safeParse(body).data?.path === null)
    return renamed(body, { path: null });
  if (!path.startsWith("/1.0/services/")) return body;
  const asked = enabling.safeParse(body).data;
  if (asked === undefined) return body;
  return Object.fromEntries(
    Object.entries(read(asked.payload))
      .filter(([key, value]) => value !== "" && (value !== 0 || key === "v4_min_version"))
      .map(([key, value]) => [gatewayFields[key] ?? key, value]),
  );
}

function renamed(body: unknown, names: FieldNames): unknown {
  const fields = settings.safeParse(body).data;
  if (fields === undefined) return body;
  return Object.fromEntries(
    Object.entries(fields).flatMap(([key, value]) => {
      const own = Object.hasOwn(names, key) ? names[key] : key;
      return own === null ? [] : [[own, value]];
    }),
  );
}

function read(payload: string): z.output<typeof settings> {
  if (payload === "") return {};
  try {
    return settings.parse(JSON.parse(payload));
  } catch (error) {
    throw new MicrocephError("USAGE", "payload: it takes an object in JSON", { cause: error });
  }
}
