import { addressVector, speakV2Only } from "#ceph/config/monitor-address.ts";
import type { EncryptionMode } from "#ceph/config/network-encryption.ts";
import type { Endpoints } from "../monitor-list.ts";
import { type ClientRecord, entityOf } from "../records.ts";

/** What a script needs to undo a setup. */
export type Client = ClientRecord & { readonly fsid: string };
/** What a script needs to set a client up. */
export type KeyedClient = Client & {
  readonly key: string;
  readonly endpoints: readonly Endpoints[];
  readonly encryption: EncryptionMode;
  /** Ceph's IDs of the client's pool and file system. */
  readonly storageIds: { readonly pool: number | null; readonly fs: number | null };
  /** The UUIDs of the volumes that exist in the pool and the folder of a Kubernetes client. */
  readonly csiVolumes?: { readonly images: readonly string[]; readonly subvolumes: readonly string[] };
};

/** The shell commands for one kind of client. They may call the functions that `scripts.ts` defines. */
export interface ClientSetup {
  readonly install: (client: KeyedClient) => string;
  readonly undo: (client: Client) => string;
}

/** Everything on the client is named after this label, so the setups for two clusters never collide. */
export const labelOf = ({ name, fsid }: Client): string => `${name}-${fsid.slice(0, 8)}`;

/** The Ceph user without `client.`. */
export const userOf = ({ name }: Client): string => entityOf(name).slice("client.".length);

/** `ceph --cluster LABEL` finds both files by these names. */
export const confOf = (client: Client): string => `/etc/ceph/${labelOf(client)}.conf`;
export const keyringOf = (client: Client): string =>
  `/etc/ceph/${labelOf(client)}.${entityOf(client.name)}.keyring`;

/** The arguments with which Ceph's tools act as this client. */
export const toolOptions = (client: Client): string => `--conf ${confOf(client)} --id ${userOf(client)}`;

export const isV2Only = ({ endpoints }: KeyedClient): boolean =>
  speakV2Only(endpoints.map((addresses) => ({ addresses })));

/** True if a kernel cannot use its default, msgr1. */
export const needsV2 = (client: KeyedClient): boolean => isV2Only(client) || client.encryption === "strict";

const kernelModes = { off: "prefer-crc", prefer: "prefer-secure", strict: "secure" } as const;

/** The option that makes a kernel use msgr2, with encryption if the cluster asks for it. It needs Linux 5.11. */
export const kernelMode = ({ encryption }: KeyedClient): string => `ms_mode=${kernelModes[encryption]}`;

/** True if a kernel gets `kernelMode`, provided that it supports the option. */
export const prefersV2 = (client: KeyedClient): boolean => isV2Only(client) || client.encryption !== "off";

/** An extended regular expression for the versions of Linux that lack `ms_mode`. */
export const oldKernels = "^([1-4]|5[.]([0-9]|10))[.]";

/** One `host:port` for each monitor, for programs that cannot read address vectors. Kernels default to msgr1. */
export function plainEndpoints(client: KeyedClient, usesV2 = needsV2(client)): string[] {
  const protocol = usesV2 ? "v2" : "v1";
  return client.endpoints.flatMap((all) => all.find(({ type }) => type === protocol)?.address ?? []);
}

export const keyringText = ({ name, key }: KeyedClient): string => `[${entityOf(name)}]\nkey = ${key}`;

/** Commands that write the client's configuration and keyring, and check that the cluster accepts the key. */
export function cephFiles(
  client: KeyedClient,
  monHost = client.endpoints.map(addressVector),
  lastLine = "",
): string {
  return `mkdir -p /etc/ceph
write ${confOf(client)} 644 <<EOF
[global]
fsid = ${client.fsid}
mon_host = ${monHost.join(",")}
keyring = ${keyringOf(client)}
${lastLine}
EOF
write ${keyringOf(client)} 600 <<EOF
${keyringText(client)}
EOF
timeout 120 rados ${toolOptions(client)} lspools >/dev/null ||
  fail "Cannot log in to Ceph. Check that this machine reaches TCP ports 3300, 6789 and 6800-7568 of ${client.addresses.join(", ")}, and that its Ceph tools support the key's type."`;
}

export const removeCephFiles = (client: Client): string => `remove ${keyringOf(client)} ${confOf(client)}`;
