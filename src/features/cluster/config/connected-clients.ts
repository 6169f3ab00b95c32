import { networkInterfaces } from "node:os";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { isUnanswered } from "#ceph/command/arguments.ts";
import { type AskDaemon, monitorSessions, storageClients } from "#ceph/command/client-sessions.ts";
import { type KeyUser, keyUsers } from "#ceph/plan/key-users.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { shortList } from "#ids/counted.ts";
import { askMembers } from "#node/member/ask-members.ts";
import { isAlive, type NamedMember, namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { accessOf, commandsOf, pathsOf } from "#node/runtime-of.ts";
import { type LocalClients, localClients } from "./contract.ts";
import { kernelClients } from "./kernel-clients.ts";

const memberTimeoutMs = 8_000;
const tellTimeoutMs = 10_000;
const namedClients = 10;

/** Lists the clients of this member's daemons and the Ceph clients in its kernel. */
export async function listLocalClients(
  cluster: KnowsMembers & Pick<MemberContext, "addressesOf" | "deps">,
  signal: AbortSignal,
): Promise<LocalClients> {
  const paths = pathsOf(cluster);
  const ask: AskDaemon = (type, id, prefix) =>
    askAdminSocket(paths.adminSocket(type, id), { prefix }, { signal });
  const addresses = namedMembers(cluster).flatMap(({ id }) => cluster.addressesOf(id));
  const osds = osdsOf(cluster, cluster.self).map(({ osd }) => osd);
  const [sessions, storage, kernel] = await Promise.all([
    monitorSessions(ask, cluster.handle).catch(() => null),
    storageClients(ask, { osds, metadataServers: [cluster.handle] }),
    kernelClients({ fsid: accessOf(cluster).fsid, addresses }),
  ]);
  const own = Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
  return {
    sessions,
    storage_clients: storage.clients,
    silent_daemons: storage.silent,
    kernel,
    addresses: own,
  };
}

export interface ConnectedClients {
  readonly users: readonly KeyUser[];
  /** Why the list may be incomplete: one sentence for each running daemon that could not be asked. */
  readonly problems: readonly string[];
}

/**
 * Asks all members which clients depend on their key right now. Without a monitor quorum the list is incomplete.
 * @param revoked the handle of a member that is not trusted. It is not asked, and the clients on it are left out.
 */
export async function connectedClients(
  cluster: KnowsMembers & CallsMembers & Pick<MemberContext, "addressesOf" | "cephView" | "deps">,
  signal: AbortSignal,
  revoked?: string,
): Promise<ConnectedClients> {
  const ceph = commandsOf(cluster);
  const tell: AskDaemon = (type, id, command) =>
    ceph.run(["tell", `${type}.${id}`, ...command.split(" ")], { deadlineMs: tellTimeoutMs, signal });
  const readQuorum = (): Promise<readonly string[]> =>
    ceph.quorumStatus({ deadlineMs: memberTimeoutMs, signal }).then(
      (status) => status.quorum,
      (error: unknown) => {
        if (!isUnanswered(error)) throw error;
        return [];
      },
    );
  const members = namedMembers(cluster);
  const trusted = members.filter(({ handle }) => handle !== revoked);
  const ask = async ({ id }: NamedMember): Promise<LocalClients> =>
    localClients.parse(await readFrom(cluster, id, "localClients", { deadlineMs: memberTimeoutMs, signal }));
  const [quorum, { answered }] = await Promise.all([readQuorum(), askMembers(trusted, ask, signal)]);
  const reports = members.map((member) => ({
    member,
    local: answered.find((one) => one.member === member)?.answer ?? null,
  }));
  // Ceph's daemons may run where microcephd is stopped or is not installed.
  const problems: string[] = [];
  const otherSessions = quorum
    .filter((name) => !reports.some(({ member, local }) => member.handle === name && local?.sessions))
    .map((name) =>
      monitorSessions(tell, name).catch(async (error: unknown) => {
        // The clients of a monitor that has just failed move to the others. A revoked member must not block the check.
        if (name === revoked || !(await readQuorum()).includes(name)) return [];
        problems.push(`The clients of mon.${name} could not be listed: ${messageOf(error).slice(0, 200)}.`);
        return [];
      }),
    );
  const silent = reports.flatMap(({ member, local }) => (local === null ? [member] : []));
  const upOsds = (id: NamedMember["id"]): number[] =>
    osdsOf(cluster, id)
      .map(({ osd }) => osd)
      .filter((osd) => cluster.cephView.osds?.get(osd)?.up === true);
  const otherStorage = storageClients(tell, {
    osds: silent.flatMap(({ id }) => upOsds(id)),
    metadataServers: silent.flatMap(({ handle, alive }) =>
      alive || quorum.includes(handle) ? [handle] : [],
    ),
  });
  const users = keyUsers({
    sessions: [
      ...reports.map(({ local }) => local?.sessions ?? []),
      ...(await Promise.all(otherSessions)),
    ].flat(),
    storageClients: [
      ...reports.flatMap(({ local }) => local?.storage_clients ?? []),
      ...(await otherStorage).clients,
    ],
    members: reports.map(({ member, local }) => ({
      name: member.name,
      addresses: [...cluster.addressesOf(member.id), ...(local?.addresses ?? [])],
      kernel: local?.kernel ?? [],
    })),
  });
  signal.throwIfAborted();
  const timedOut = [
    ...answered.flatMap(({ answer }) => answer.silent_daemons ?? []),
    ...(await otherStorage).silent,
  ];
  // A hung OSD that is marked down has no clients, and neither have the daemons of a host that has just failed.
  const serving = trusted
    .filter(({ id }) => quorum.length > 0 && isAlive(cluster, id))
    .flatMap(({ id, handle }) => [`mds.${handle}`, ...upOsds(id).map((osd) => `osd.${osd}`)]);
  for (const name of timedOut.filter((one) => serving.includes(one)))
    problems.push(`The clients of ${name} could not be listed, because it did not answer in time.`);
  const revokedName = reports.find(({ member }) => member.handle === revoked)?.member.name;
  return { users: users.filter(({ member }) => member !== revokedName), problems };
}

/** Says who would be disconnected if the key of `entity` were replaced; null if nobody would be. */
export function describeUse({ users, problems }: ConnectedClients, entity: string): string | null {
  const clients = users.flatMap((user) => (user.entity === entity ? [user.client] : []));
  const inUse = clients.length === 0 ? [] : [`${entity} is in use by ${shortList(clients, namedClients)}.`];
  return [...inUse, ...problems].join(" ") || null;
}

/** Throws CLIENT_CONNECTED if replacing or removing the key of `entity` would disconnect a client. */
export function checkUnused(
  clients: ConnectedClients,
  entity: string,
  action: "replaces" | "removes" = "replaces",
): void {
  const use = describeUse(clients, entity);
  if (use === null) return;
  throw new MicrocephError(
    "CLIENT_CONNECTED",
    `${use} This command ${action} the key of ${entity}, which disconnects the clients that use the key. Stop them first, or add --disconnect-clients.`,
    {
      data: {
        entity,
        clients: clients.users.flatMap((user) => (user.entity === entity ? [user.client] : [])),
      },
    },
  );
}
