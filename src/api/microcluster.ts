import { finished } from "node:stream/promises";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { z } from "zod";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { adoptRequest } from "#features/lifecycle/adopt/contract.ts";
import type { bootstrapRequest, ClusterMember } from "#features/lifecycle/members/contract.ts";
import { defaultTokenSeconds, tokenRequest } from "#features/lifecycle/members/contract.ts";
import { readyQuery } from "#features/monitoring/status/contract.ts";
import type { Job } from "./contract/jobs.ts";
import { requestedCipher } from "./contract/microceph-values.ts";
import type { Shape } from "./contract/shape.ts";
import { syncReply } from "./envelopes.ts";
import type { Handlers, RequestContext } from "./handlers.ts";
import { isMicrocephClient } from "./microceph-replies.ts";
import { callerOf, ownOutcome } from "./outcome.ts";

/** What a client of microcluster sends to make or join a cluster; MicroCeph's own settings are in `config`. */
const control = z.object({
  bootstrap: z.boolean().default(false),
  join_token: z.string().max(4096).default(""),
  address: z.string().max(256).default(""),
  name: z.string().max(256).default(""),
  config: z.record(z.string().max(64), z.string().max(4096)).nullish(),
});

const goBoolean = z.stringbool({ truthy: ["true", "t", "1"], falsy: ["false", "f", "0"] }).optional();

const { shape } = adoptRequest;
/** Under MicroCeph's names, so that a refusal names what the client sent. */
const adoption = z
  .object({
    AdoptFSID: shape.fsid,
    AdoptMonHosts: shape.monHosts,
    AdoptAdminKey: shape.adminKey,
    ...adoptRequest.omit({ fsid: true, monHosts: true, adminKey: true }).shape,
  })
  .transform(({ AdoptFSID: fsid, AdoptMonHosts: monHosts, AdoptAdminKey: adminKey, ...settings }) => ({
    ...settings,
    fsid,
    monHosts,
    adminKey,
  }));

const token = tokenRequest.extend({
  /** Nanoseconds, as Go has them; so few that they can only be seconds are those. */
  expire_after: z.number().min(0).default(0),
});
const nanosecond = 1e9;
const fewestNanoseconds = 1e8;

/** Milliseconds that nothing of microcluster's may take but a job. */
const quickMs = 1_900;

/** The handlers of the fresh node that this one becomes by a reset. The caller's connection stays until `answered`. */
export type Successor = (answered: Promise<unknown>) => Promise<Handlers>;

/**
 * The calls of microcluster's client library, with which MicroCloud and others drive MicroCeph: each answers once it is
 * done. What they have in common with ours is answered there (`aliases` of the endpoints).
 */
export function addMicrocluster(app: FastifyInstance, handlers: Handlers, successor: Successor): void {
  const route = (
    method: "GET" | "POST" | "DELETE",
    url: string,
    answer: (request: FastifyRequest, context: RequestContext, reply: FastifyReply) => Promise<unknown>,
  ): void => {
    app.route({
      method,
      url,
      schema: { hide: true },
      handler: async (request, reply) => {
        // The signal aborts when the caller disconnects. Work that has begun continues.
        const context = { signal: callerOf(reply), deadlineMs: quickMs };
        if (method !== "GET") await refuseOtherTarget(request, handlers, context);
        return syncReply(await answer(request, context, reply));
      },
    });
  };

  const ended = (job: Job, context: RequestContext): Promise<object> => ownOutcome(job, handlers, context);

  route("GET", "/core/1.0", async (_request, context) => {
    const server = await handlers.server({}, context);
    const members: readonly ClusterMember[] =
      server.state === "member" ? await handlers.members({}, context) : [];
    return {
      ...server,
      // MicroCloud reads the first three numbers, and wants at least 19.2 of Ceph's.
      version: `ceph-version: ${server.cephVersion ?? "none"}; microceph-mesh: ${server.version}`,
      address: members.find(({ name }) => name === server.name)?.address ?? "",
      // MicroCloud reads this as "has a cluster", and founds one where it is false.
      ready: server.state === "member",
      extensions: server.api_extensions,
    };
  });

  route("GET", "/core/1.0/ready", async (request, context) => {
    const readiness = await handlers.ready(read(readyQuery.strip(), request.query), context);
    const { ready, deferred, waitingFor } = readiness;
    // MicroCeph's clients ask without a query and read the status alone; other programs read `ready`.
    if (ready || deferred || !isMicrocephClient(request) || request.url.includes("?")) return readiness;
    // MicroCloud waits for this before it founds or joins a cluster.
    if ((await handlers.server({}, context)).state !== "member") return readiness;
    throw new MicrocephError("NOT_READY", `Daemon is not ready yet: ${waitingFor ?? "starting"}`);
  });

  route("POST", "/core/control", async (request, context, reply) => {
    const asked = read(control, request.body);
    const server = await handlers.server({}, context);
    if (asked.bootstrap === (asked.join_token !== "")) {
      throw new MicrocephError("USAGE", "specify either bootstrap or join_token");
    }
    if (asked.name !== "" && asked.name.toLowerCase() !== server.name.toLowerCase()) {
      throw new MicrocephError("USAGE", `this node is ${server.name}, not ${asked.name}`);
    }
    if (asked.bootstrap && asked.config?.AdoptFSID && server.state === "member") {
      throw new MicrocephError("ALREADY_INITIALIZED", "Unable to initialize cluster: Database is online");
    }
    const settings = bootstrapOf(asked);
    if ((!asked.bootstrap || asked.config?.AdoptFSID) && requestedCipher(settings.defaultCipher) !== null) {
      throw new MicrocephError("USAGE", "DefaultCipher applies only to a new Ceph cluster, so leave it out");
    }
    if (!asked.bootstrap) {
      const { microcephIp, availabilityZone } = settings;
      const joining = { token: asked.join_token, microcephIp, availabilityZone };
      const join = async (node: Handlers): Promise<object> =>
        ownOutcome(await node.joinByToken(joining, context), node, context);
      await join(handlers).catch(async (error: unknown) => {
        if (!isMicrocephError(error, "ALREADY_INITIALIZED") || error.data.state !== "removed") throw error;
        // Its key is barred for good. The reset is refused while the node has an OSD.
        await handlers.reset({ keep_disks: false }, context);
        reply.header("connection", "close");
        await join(await successor(finished(reply.raw).catch(() => undefined)));
      });
    } else if (asked.config?.AdoptFSID) {
      await ended(
        await handlers.adoptCluster(read(adoption, { ...asked.config, ...settings }), context),
        context,
      );
    } else {
      await ended(await handlers.bootstrap(settings, context), context);
    }
    return {};
  });

  route("POST", "/core/control/tokens", async (request, context) => {
    const { name, expire_after: given } = read(token, request.body);
    const seconds = given < fewestNanoseconds ? given : given / nanosecond;
    const asked = { name, expire_after: seconds === 0 ? defaultTokenSeconds : Math.ceil(seconds) };
    return (await handlers.issueToken(read(tokenRequest, asked), context)).token;
  });

  route("DELETE", "/core/1.0/cluster/:name", async (request, context) => {
    const { name } = request.params as { readonly name: string };
    const { force } = request.query as { readonly force?: string };
    const consent = {
      confirm_crush_downgrade: false,
      prohibit_crush_scaledown: false,
      revoke: false,
      disconnect_clients: false,
    };
    const asked = { node: name, dead: false, force: force === "1", ...consent };
    await ended(await handlers.removeMember(asked, context), context);
    return {};
  });
}

/** These routes are never forwarded, so a change that is meant for another member must not be made here. */
async function refuseOtherTarget(
  request: FastifyRequest,
  handlers: Handlers,
  context: RequestContext,
): Promise<void> {
  const { target = "" } = request.query as { readonly target?: unknown };
  if (target === "") return;
  const { name } = await handlers.server({}, context);
  if (String(target).toLowerCase() === name.toLowerCase()) return;
  throw new MicrocephError(
    "USAGE",
    `this request cannot be forwarded from ${name} to another node; send the request to the control socket of that other node`,
  );
}

function read<Schema extends z.ZodType>(schema: Schema, body: unknown): z.output<Schema> {
  const { data, error } = schema.safeParse(body);
  if (error !== undefined) throw new MicrocephError("USAGE", z.prettifyError(error), { cause: error });
  return data as z.output<Schema>;
}

/** MicroCeph's words for how a cluster is made, as ours; an empty one is none. */
function bootstrapOf({ address, config }: z.output<typeof control>): Shape<typeof bootstrapRequest> {
  const given = (key: string): string | undefined => config?.[key] || undefined;
  const isSet = (key: string): boolean =>
    read(z.object({ [key]: goBoolean }), { [key]: given(key) })[key] === true;
  const host = /^\[(.+)\]:\d+$|^([^:]+):\d+$/.exec(address);
  return {
    microcephIp: host?.[1] ?? host?.[2],
    monIp: given("MonIp"),
    publicNetwork: given("PublicNet"),
    clusterNetwork: given("ClusterNet"),
    availabilityZone: given("AvailabilityZone"),
    v2Only: isSet("V2Only"),
    defaultCipher: given("DefaultCipher"),
    ...(isSet("DeferCeph") ? { deferCeph: true } : {}),
  };
}
