import { z } from "zod";
import type { Json } from "#ids/json.ts";
import type { MonitorSession } from "../plan/key-users.ts";
import { isUnanswered } from "./arguments.ts";
import { parseAnswer } from "./schemas.ts";

/** Sends a command to one daemon, such as `osd.3`, through its admin socket or with `ceph tell`. */
export type AskDaemon = (type: "mon" | "osd" | "mds", id: string, command: string) => Promise<Json>;

const sessionsSchema = z.array(
  z.object({
    entity_name: z.string().max(300).default(""),
    global_id: z.number().default(0),
    socket_addr: z.object({ addr: z.string().max(100) }),
    remote_host: z.string().max(300).default(""),
  }),
);
const watchersSchema = z.array(z.object({ object: z.string(), entity_name: z.object({ num: z.number() }) }));
const mountsSchema = z.array(z.object({ id: z.number() }));

/** The sessions that `client.*` entities have with one monitor. */
export async function monitorSessions(ask: AskDaemon, monitor: string): Promise<MonitorSession[]> {
  return parseAnswer("sessions", sessionsSchema, await ask("mon", monitor, "sessions"))
    .filter(({ entity_name }) => entity_name.startsWith("client."))
    .map(({ entity_name, global_id, socket_addr, remote_host }) => ({
      entity: entity_name,
      globalId: global_id,
      address: socket_addr.addr.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1"),
      host: remote_host,
    }));
}

/**
 * The global ids of the clients that hold an RBD image open on these OSDs, or have a session with these metadata
 * servers. A daemon that is down or on standby has no clients, so its refusal is ignored. `silent` names the daemons
 * that timed out, whose clients are unknown.
 */
export async function storageClients(
  ask: AskDaemon,
  daemons: { readonly osds: readonly number[]; readonly metadataServers: readonly string[] },
): Promise<{ clients: number[]; silent: string[] }> {
  const watchers = daemons.osds.map(async (osd) =>
    watchersSchema
      .parse(await ask("osd", String(osd), "dump_watchers"))
      .flatMap(({ object, entity_name }) => (object.startsWith("rbd_header.") ? [entity_name.num] : [])),
  );
  const mounts = daemons.metadataServers.map(async (name) =>
    mountsSchema.parse(await ask("mds", name, "session ls")).map(({ id }) => id),
  );
  const answers = await Promise.allSettled([...watchers, ...mounts]);
  const names = [
    ...daemons.osds.map((osd) => `osd.${osd}`),
    ...daemons.metadataServers.map((name) => `mds.${name}`),
  ];
  return {
    clients: [...new Set(answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : [])))],
    silent: names.filter((_, at) => answers[at]?.status === "rejected" && isUnanswered(answers[at].reason)),
  };
}
