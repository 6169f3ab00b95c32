import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { CephProgram, type ForeignAccess } from "#ceph/command/rbd.ts";
import { isCephKey } from "#ceph/config/keyring.ts";
import { addressVector } from "#ceph/config/monitor-address.ts";
import { removeRemoteConfs, writeRemoteConf } from "#ceph/config/remote-conf.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { recordRevocation } from "#features/cluster/config/revoked-keys.ts";
import type { Json } from "#ids/json.ts";
import type { Handler } from "#node/feature.ts";
import { knownClusterEntry } from "#node/member/admission/known-clusters.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsDocument, RunsCephCommands, WritesDocument } from "#node/member/member-roles.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { wholeValue } from "#state/document/merge-rule.ts";
import { type RemoteRow, siteName } from "./contract.ts";
import { updatePeers } from "./peers.ts";
import { claimSiteName, releaseSiteName } from "./site-name.ts";

const callMs = 30_000;

/**
 * What another site is given: Ceph's own choice. `profile rbd` opens every pool; monitors heed no tags (snapshots). Files
 * are written by it, too, with quotas, layouts and snapshots; `allow r` shows no monitor's keys.
 */
const peerCapabilities = {
  mon: "allow r, profile rbd-mirror-peer",
  mds: "allow rwps",
  osd: "profile rbd, allow rw tag cephfs *=*",
} as const;
export const secretPrefix = "microceph/remote/";
/** The manager that mirrors files takes a name without another dot. */
const entityPrefix = "client.remote-";
/** In the document: a value that changes with each import, so that members write their files again and restart their mirror daemons. */
export const importEntry = new EntryKind<string>({
  key: "remote.",
  schema: z.string(),
  merge: wholeValue(),
  title: (_, name) => `the remote site ${name}`,
});

/** How a site is reached. A token is this in JSON, in base64. */
const access = z.object({
  fsid: z.uuid(),
  monHost: z.string().regex(/^[0-9A-Za-z:.,/[\]]{1,2000}$/),
  /** Without `client.`. */
  client: z.string().regex(/^remote-[a-z0-9]{1,63}$/),
  key: z.string().refine(isCephKey),
  /** What the site that imports it is called there. */
  importer: z.string().regex(/^[a-z0-9]{1,63}$/),
  /** Of `client.IMPORTER`, as MicroCeph calls the site's user; absent where another client has that name. */
  importerKey: z.string().refine(isCephKey).optional(),
  /** The site's ID in the mesh; absent in the tokens of earlier versions. */
  cluster: z.string().max(128).optional(),
});
type Remote = z.infer<typeof access>;

const encoded = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString("base64");

/** How another site reaches this one; its key is made when it has none. */
export async function accessFor(
  cluster: Pick<MemberContext, "deps">,
  remote: string,
  call: CallOptions,
): Promise<ForeignAccess> {
  const monitors = cluster.deps.cephNode.access?.monitors ?? [];
  const key = await commandsOf(cluster).authGetOrCreate(`${entityPrefix}${remote}`, peerCapabilities, call);
  const monHost = monitors.map(({ addresses }) => addressVector(addresses)).join(",");
  return { monHost, client: `${entityPrefix.slice("client.".length)}${remote}`, key };
}

/** A token with which another site reaches this one: to mirror images. Idempotent. */
export const exportCluster: Handler<"exportCluster"> = async ({ remote }, { ceph, cluster, signal }) => {
  const call = { deadlineMs: callMs, signal };
  const given = await accessFor(cluster, remote, call);
  const importerKey = (await isOtherClient(ceph, remote, call))
    ? undefined
    : await ceph.authGetOrCreate(`client.${remote}`, peerCapabilities, call);
  const { fsid } = cluster.deps.cephNode.access ?? {};
  return {
    remote,
    token: encoded({ fsid, ...given, importer: remote, importerKey, cluster: cluster.options.cluster.id }),
  };
};

/** Throws USAGE for what is none. */
export function readToken(token: string): Remote {
  try {
    return access.parse(JSON.parse(Buffer.from(token.trim(), "base64").toString("utf8")));
  } catch (error) {
    throw new MicrocephError(
      "USAGE",
      "the token is invalid: copy the whole output of `microceph cluster export`",
      { cause: error },
    );
  }
}

/** Keep how a site is reached, once it has answered. Throws USAGE, NAME_TAKEN, CEPH_REFUSED, DEADLINE_EXCEEDED. */
export const importRemote: Handler<"importRemote"> = async (
  { name, token, local_name },
  { ceph, cluster, signal },
) => {
  const call = { deadlineMs: callMs, signal };
  const remote = readToken(token);
  if (remote.fsid === cluster.deps.cephNode.access?.fsid) {
    throw new MicrocephError(
      "USAGE",
      "the token was created by this cluster; use a token from the remote site",
    );
  }
  if (remote.importer !== local_name) {
    throw new MicrocephError(
      "USAGE",
      `the token was created for a site named ${remote.importer}, but --local-name is ${local_name}`,
    );
  }
  if (name === local_name)
    throw new MicrocephError("USAGE", "the remote site's name must differ from --local-name");
  const before = await readRemote(ceph, name, call);
  if (before !== null && before.fsid !== remote.fsid) {
    throw new MicrocephError(
      "NAME_TAKEN",
      `the name ${name} already refers to a different site; to replace that site, first run: microceph remote remove ${name}`,
    );
  }
  const said = await CephProgram.foreign(pathsOf(cluster), remote, (site) =>
    site.text("ceph", ["--connect-timeout", "10", "fsid"], call),
  );
  if (said.trim() !== remote.fsid)
    throw new MicrocephError("USAGE", "a different cluster responds at the addresses in the token");
  await claimSiteName(ceph, local_name, call);
  await ceph.setSecret(`${secretPrefix}${name}`, encoded(remote), call);
  await updatePeers({ cluster, signal }, name, remote);
  if (remote.cluster !== undefined) knownClusterEntry.put(cluster.document, remote.cluster, name);
  importEntry.put(cluster.document, randomUUID(), name);
  await writeRemoteFiles(cluster, name, signal);
  const exported = await exportedTo(ceph, call);
  return { name, local_name, imported: true, exported: exported.includes(name) };
};

/** The last import of each site, by its name. */
export function importsOf({ document }: ReadsDocument): Record<string, Json> {
  return Object.fromEntries(
    [...importEntry.all(document.view().services)].filter(([name]) => siteName.safeParse(name).success),
  );
}

/** Let Ceph's tools on this host reach an imported site. Idempotent. */
export async function writeRemoteFiles(
  cluster: Pick<MemberContext, "deps">,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const remote = await readRemote(commandsOf(cluster), name, { deadlineMs: callMs, signal });
  if (remote === null) return;
  const { client, key, importer, importerKey } = remote;
  const keys = [
    { entity: `client.${client}`, key },
    ...(importerKey === undefined ? [] : [{ entity: `client.${importer}`, key: importerKey }]),
  ];
  if (await writeRemoteConf(pathsOf(cluster), name, { ...remote, keys })) return;
  cluster.deps.log.warn(
    { site: name },
    "the configuration directory already has files for a site with this name, so they are left unchanged",
  );
}

async function readRemote(ceph: CephCommands, name: string, call: CallOptions): Promise<Remote | null> {
  const text = await ceph.secret(`${secretPrefix}${name}`, call);
  return text === undefined ? null : readToken(text);
}

/** How a site is reached. Throws NOT_FOUND. */
export async function remoteOf(ceph: CephCommands, name: string, call: CallOptions): Promise<Remote> {
  const remote = await readRemote(ceph, name, call);
  if (remote === null) {
    throw new MicrocephError("NOT_FOUND", `the site ${name} is not imported`, {
      hint: `Run \`microceph remote list\` to see the sites, or import the site with \`microceph remote import ${name} TOKEN --local-name NAME\`.`,
    });
  }
  return remote;
}

const authList = z.object({
  auth_dump: z.array(z.object({ entity: z.string(), caps: z.unknown().optional() })),
});

/** Whether `client.NAME` exists for something else than a site: its key is neither given out nor removed. */
async function isOtherClient(ceph: CephCommands, name: string, call: CallOptions): Promise<boolean> {
  const { auth_dump } = authList.parse(await ceph.run(["auth", "ls"], call));
  return auth_dump.some(
    ({ entity, caps }) => entity === `client.${name}` && !isDeepStrictEqual(caps, peerCapabilities),
  );
}

async function exportedTo(ceph: CephCommands, call: CallOptions): Promise<string[]> {
  const { auth_dump } = authList.parse(await ceph.run(["auth", "ls"], call));
  return auth_dump.flatMap(({ entity }) =>
    entity.startsWith(entityPrefix) ? [entity.slice(entityPrefix.length)] : [],
  );
}

/** Sites that this one reaches, or that were given a key of it, in the order of their names. */
export async function listRemotes(cluster: RunsCephCommands, signal: AbortSignal): Promise<RemoteRow[]> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const [keys, exported] = await Promise.all([
    ceph.run(["config-key", "ls"], call).then((said) => z.array(z.string()).parse(said)),
    exportedTo(ceph, call),
  ]);
  const imported = keys.flatMap((key) =>
    key.startsWith(secretPrefix) ? [key.slice(secretPrefix.length)] : [],
  );
  return Promise.all(
    [...new Set([...imported, ...exported])].sort().map(async (name) => ({
      ...{ name, local_name: (await readRemote(ceph, name, call))?.importer ?? null },
      ...{ imported: imported.includes(name), exported: exported.includes(name) },
    })),
  );
}

/** Disconnect both sites. Nothing may be mirrored with it: that is for the caller to see. Idempotent. */
export async function forgetRemote(
  cluster: WritesDocument & Pick<MemberContext, "deps">,
  name: string,
  call: CallOptions,
): Promise<void> {
  const ceph = commandsOf(cluster);
  // What lists the site goes last, so that a removal that was cut short can be asked for again.
  importEntry.remove(cluster.document, name);
  knownClusterEntry.remove(cluster.document, name);
  await removeRemoteConfs(pathsOf(cluster), Object.keys(importsOf(cluster)));
  const revoke = (entity: string): Promise<unknown> => {
    recordRevocation(cluster, entity);
    return ceph.authRemove(entity, call);
  };
  if (!(await isOtherClient(ceph, name, call))) await revoke(`client.${name}`);
  const localName = (await readRemote(ceph, name, call))?.importer;
  if (localName !== undefined && Object.keys(importsOf(cluster)).length === 0)
    await releaseSiteName(ceph, localName, call);
  await ceph.removeSecret(`${secretPrefix}${name}`, call);
  await revoke(`${entityPrefix}${name}`);
}
