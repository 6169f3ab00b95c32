import type { FastifyRequest } from "fastify";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isMicrocephClient } from "./microceph-replies.ts";

/** What MicroCeph's clients send to have a service run: its settings are JSON in a string. */
const enabling = z.object({ name: z.string(), payload: z.string() });
const poolSizing = z.strictObject({
  pools: z.array(z.string()),
  size: z.int(),
  set_default: z.boolean().optional(),
});
const settings = z.record(z.string(), z.unknown());

/** Of an S3 gateway, as Go writes them. Those of NFS have our names. */
const gatewayFields: Readonly<Record<string, string>> = {
  BindAddress: "bind_address",
  Port: "port",
  SSL: "ssl",
  SSLPort: "ssl_port",
  SSLCertificate: "ssl_certificate",
  SSLPrivateKey: "ssl_private_key",
};

type Fields = z.output<typeof settings>;
type Translation = (fields: Fields, request: FastifyRequest) => Fields;

/** By our name for each field of MicroCeph's; null for one that says nothing here, or what the path says already. */
const renaming =
  (names: Readonly<Record<string, string | null>>): Translation =>
  (fields) =>
    Object.fromEntries(
      Object.entries(fields).flatMap(([key, value]) => {
        const own = Object.hasOwn(names, key) ? names[key] : key;
        return own === null ? [] : [[own, value]];
      }),
    );

const translations: Readonly<Record<string, Translation>> = {
  "POST /1.0/disks": ({ path = null, ...rest }) => (path === null ? rest : { path, ...rest }),
  "DELETE /1.0/disks/:osdid": renaming({
    osdid: null,
    timeout: null,
    bypass_safety: "bypass_safety_checks",
    confirm_downgrade: "confirm_crush_downgrade",
  }),
  "DELETE /1.0/configs": renaming({ value: null }),
  "PUT /1.0/client/configs/:key": renaming({ key: null }),
  "DELETE /1.0/client/configs/:key": renaming({ key: null, value: null, wait: null }),
  "PUT /1.0/ops/maintenance/:node": (fields, request) => {
    const own = renaming({ Status: "status" })(fields, request);
    const { status } = own;
    if (typeof status !== "string" || /^(?:non-)?maintenance$/.test(status) || !isMicrocephClient(request))
      return own;
    // MicroCeph's clients compare this text.
    const text = `unknown status encounter: '${status.slice(0, 60)}', can only be 'maintenance' or 'non-maintenance'`;
    throw new MicrocephError("USAGE", text);
  },
  "PUT /1.0/pools-op": (fields, request) => {
    const sizing = poolSizing.safeParse(fields).data;
    if (sizing === undefined || !isMicrocephClient(request)) return fields;
    // Before it removes a member MicroCloud sends how many disks stay: where no pool can have that size, nothing changes.
    const isCount =
      !sizing.set_default && sizing.pools.join() === "" && (sizing.size === 0 || sizing.size > 10);
    return { ...sizing, size: isCount ? 3 : sizing.size, follow_default: !isCount };
  },
  "PUT /1.0/services/rgw": (fields, request) => {
    const own = forTarget(fromPayload(fields), request);
    // MicroCeph's command sends its default HTTPS port even if it asks only for HTTP.
    const { ssl_port: tlsPort, ...rest } = own;
    const isUnset = "payload" in fields && tlsPort === 443 && !own.ssl && own.ssl_certificate === undefined;
    return isUnset ? rest : own;
  },
  "PUT /1.0/services/nfs": (fields, request) => forTarget(fromPayload(fields), request),
  // `?target=` names the gateway, which takes another certificate over at once.
  "PUT /1.0/certificates/rgw": ({ restart: _, ...rest }, { query }) => {
    const { target } = query as Fields;
    return target === undefined ? rest : { node: target, ...rest };
  },
};

/**
 * A request's body with our fields where MicroCeph's client library sent its own; any other stays as it is. Go sends
 * what nobody set as 0, "" or null. Throws USAGE.
 */
export function ownFields(request: FastifyRequest): unknown {
  const { method, body } = request;
  const path = request.routeOptions.url ?? "";
  const translate =
    translations[`${method} ${path}`] ?? (path.startsWith("/1.0/services/") ? fromPayload : undefined);
  const fields = translate && settings.safeParse(body).data;
  if (fields) checkRepeated(fields, request);
  return translate && fields ? translate(fields, request) : body;
}

/** MicroCeph's clients repeat a part of the path in the body. Throws USAGE if the two name different things. */
function checkRepeated(fields: Fields, { url, routeOptions }: FastifyRequest): void {
  const field = "payload" in fields ? "name" : /:(key|osdid)$/.exec(routeOptions.url ?? "")?.[1];
  const named = field && fields[field];
  const inPath = url.split("?")[0]?.split("/").at(-1);
  // Go sends 0 or an empty string for a field that nobody has set.
  if (!named || String(named) === inPath) return;
  throw new MicrocephError("USAGE", `the field ${field} must be the same as the end of the path, ${inPath}`);
}

/**
 * The charm compares the listed Keystone password with its own, and restarts the gateways if they differ. This grants
 * nothing: only the control socket serves the route, and its users can request any single option.
 */
export function ownQuery(request: FastifyRequest): unknown {
  const isOptionList = `${request.method} ${request.routeOptions.url}` === "GET /1.0/configs";
  return isOptionList && isMicrocephClient(request)
    ? { secrets: "true", ...(request.query as Fields) }
    : request.query;
}

/** `?target=` names the gateway whose settings change, unless the body has a placement of its own. */
function forTarget(fields: Fields, { query }: FastifyRequest): Fields {
  const { target } = query as Fields;
  const isPlaced = ["targets", "count", "follow_vip"].some((key) => key in fields);
  return !target || isPlaced ? fields : { ...fields, targets: [target] };
}

function fromPayload(fields: Fields): Fields {
  const asked = enabling.safeParse(fields).data;
  if (asked === undefined) return fields;
  return Object.fromEntries(
    Object.entries(read(asked.payload))
      .filter(([key, value]) => value !== null && value !== "" && (value !== 0 || key === "v4_min_version"))
      .map(([key, value]) => [gatewayFields[key] ?? key, value]),
  );
}

function read(payload: string): Fields {
  if (payload === "") return {};
  try {
    return settings.parse(JSON.parse(payload));
  } catch (error) {
    throw new MicrocephError("USAGE", "the payload must be a JSON object", { cause: error });
  }
}
