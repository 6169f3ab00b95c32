/** A client's session with a monitor. */
export interface MonitorSession {
  readonly entity: string;
  /** Identifies one running client throughout the cluster. */
  readonly globalId: number;
  /** The IP address, without a port. */
  readonly address: string;
  /** The host name that the client reports. Kernel clients report none. */
  readonly host: string;
}

/** A mapped image or a mounted file system in a host's kernel. */
export interface KernelClient {
  readonly entity: string;
  /** For example `/dev/rbd0 (images/vm1)`. */
  readonly what: string;
}

export interface MemberClients {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly kernel: readonly KernelClient[];
}

export interface ClientFacts {
  readonly sessions: readonly MonitorSession[];
  /** The global ids of clients that hold an image open or have a file system mounted. */
  readonly storageClients: readonly number[];
  readonly members: readonly MemberClients[];
}

/** A client that stops working when the key of `entity` is replaced. */
export interface KeyUser {
  readonly entity: string;
  /** For example `laptop (10.0.0.9)` or `/dev/rbd0 (images/vm1) on n1`. */
  readonly client: string;
  /** The name of the member on which the client runs; null for a client outside the cluster. */
  readonly member: string | null;
}

/**
 * Lists the connected clients that would stop working if their key were replaced. On a member, a `client.admin` session
 * is listed only if it has an image open or a file system mounted. A member's other `client.admin` sessions belong to
 * microcephd and to short commands, which pick up a new key by themselves.
 */
export function keyUsers({ sessions, storageClients, members }: ClientFacts): KeyUser[] {
  const inKernels = members.flatMap(({ name, kernel }) =>
    kernel.map(({ entity, what }): KeyUser => ({ entity, client: `${what} on ${name}`, member: name })),
  );
  const connected = sessions.flatMap(({ entity, globalId, address, host }): KeyUser[] => {
    const member = members.find(({ addresses }) => addresses.includes(address));
    if (member === undefined) {
      return [{ entity, client: host === "" ? address : `${host} (${address})`, member: null }];
    }
    if (entity === "client.admin" && !storageClients.includes(globalId)) return [];
    const isListed = host === "" && member.kernel.some((one) => one.entity === entity);
    return isListed ? [] : [{ entity, client: `a client on ${member.name}`, member: member.name }];
  });
  const distinct = new Map([...inKernels, ...connected].map((one) => [`${one.entity} ${one.client}`, one]));
  return [...distinct.values()];
}
