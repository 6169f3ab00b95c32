// Who is connected to this node's gateways. Nothing is recorded: each request asks Samba and the kernel.
import { z } from "zod";
import { plainHost, portOf, type TcpSocket, tcpSockets } from "#ceph/daemons/tcp-sockets.ts";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { type Account, accountsOf } from "#features/access/users/accounts.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { canonicalAddress } from "#ids/address.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { placedOn, specOf } from "#node/services/placed-report.ts";
import type { ShareSession } from "./contract.ts";

/** The reply must fit into one message between members. */
const mostFiles = 1_000;

const ofProcess = z.object({ server_id: z.object({ pid: z.string() }) });
const valuesOf = <Value>(value: z.ZodType<Value>): z.ZodType<Value[]> =>
  z
    .record(z.string(), value)
    .default({})
    .transform((all) => Object.values(all));

/** The output of `smbstatus --numeric --json`. */
const sambaStatus = z.object({
  sessions: valuesOf(ofProcess.extend({ uid: z.int(), hostname: z.string() })),
  tcons: valuesOf(ofProcess.extend({ service: z.string() })),
  open_files: valuesOf(
    z.object({
      service_path: z.string(),
      filename: z.string(),
      opens: valuesOf(
        ofProcess.extend({ access_mask: z.object({ WRITE_DATA: z.boolean(), APPEND_DATA: z.boolean() }) }),
      ),
    }),
  ),
});

export async function shareSessions(cluster: MemberContext, signal: AbortSignal): Promise<ShareSession[]> {
  const { cephNode } = cluster.deps;
  const { services } = cluster.document.view();
  const gatewayPort = placedOn(cluster, nfsKind).find(([{ id }]) => id === cluster.self)?.[1]?.config.port;
  const { vip, nfsPort } = specOf(cluster, ingressKind) ?? {};
  const proxy = vip === undefined || nfsPort === undefined ? null : { address: vip, port: nfsPort };
  const [status, sockets] = await Promise.all([
    cephNode.daemons.of(smbKind).status(),
    gatewayPort === undefined && proxy === null ? [] : tcpSockets(cephNode.deps, ["established"], [], signal),
  ]);
  return [
    ...smbSessions(status, accountsOf(services), sharesOf(services)),
    ...nfsSessions(sockets, gatewayPort, proxy),
  ];
}

/** Samba has one process for each connection, and records only that process with an open file. */
export function smbSessions(
  status: unknown,
  accounts: readonly Pick<Account, "name" | "uid">[],
  shares: readonly Pick<Share, "name" | "path">[],
): ShareSession[] {
  const { sessions, tcons, open_files: files } = sambaStatus.parse(status);
  const pidOf = ({ server_id: server }: z.output<typeof ofProcess>): string => server.pid;
  const signedIn = sessions.flatMap((session) => {
    const user = accounts.find(({ uid }) => uid === session.uid)?.name;
    return user === undefined ? [] : { ...session, user };
  });
  const connections = Map.groupBy(signedIn, pidOf);
  return [...connections].map(([pid, own]) => {
    const open = files.flatMap(({ service_path: directory, filename: path, opens }) => {
      const masks = opens.filter((one) => pidOf(one) === pid).map(({ access_mask: mask }) => mask);
      // A client keeps the top directory of a share open to watch it.
      if (masks.length === 0 || path === ".") return [];
      const share = shares.find((one) => one.path === directory)?.name ?? directory;
      return { share, path, writing: masks.some((mask) => mask.WRITE_DATA || mask.APPEND_DATA) };
    });
    open.sort((a, b) => Number(b.writing) - Number(a.writing) || a.path.localeCompare(b.path));
    const connected = tcons.filter((one) => pidOf(one) === pid && one.service !== "IPC$");
    return {
      protocol: "smb",
      address: plainHost(own[0]?.hostname.replace(/^ipv[46]:/, "") ?? ""),
      users: [...new Set(own.map(({ user }) => user))],
      shares: [...new Set(connected.map(({ service }) => service))],
      open_files: { count: open.length, listed: open.slice(0, Math.ceil(mostFiles / connections.size)) },
    };
  });
}

/**
 * ganesha has no interface that lists its open files, so only the clients' addresses are known.
 * @param proxy where haproxy accepts NFS clients. It connects to the gateways from the same address.
 */
export function nfsSessions(
  sockets: readonly Pick<TcpSocket, "own" | "peer">[],
  gatewayPort: number | undefined,
  proxy: { readonly address: string; readonly port: number } | null,
): ShareSession[] {
  const isProxy = (endpoint: string): boolean =>
    proxy !== null && canonicalAddress(plainHost(endpoint)) === canonicalAddress(proxy.address);
  const clients = sockets.filter(({ own, peer }) =>
    portOf(own) === proxy?.port ? isProxy(own) : portOf(own) === gatewayPort && !isProxy(peer),
  );
  return [...new Set(clients.map(({ peer }) => plainHost(peer)))].map((address) => ({
    protocol: "nfs",
    address,
    users: [],
    shares: [],
    open_files: null,
  }));
}
