import { readFile } from "node:fs/promises";
import { z } from "zod";
import { parseSshKey } from "#control/services/ssh-private-key.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import { jsonIn } from "#ids/json.ts";
import type { Call } from "#node/call.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { runProgram } from "#process/run-program.ts";
import { hostOf } from "../access.ts";
import type { Credentials } from "../contract.ts";
import { requirePrograms } from "../restic/required-programs.ts";
import { BackupTurns } from "../turns.ts";
import type { Location } from "./location.ts";

// The cluster has one SSH key for all SFTP servers. Each target stores a copy with its credentials, as it does for a key
// from the owner. The key outlives the last target, because the owner's servers still list it.

const storeKey = "microceph/backup/ssh-key";
const callTimeoutMs = 15_000;
const keyPair = z.object({ private: z.string(), public: z.string() });
type KeyPair = z.output<typeof keyPair>;
type KeyAccess = Pick<Call, "cluster" | "ceph" | "daemon" | "signal">;

async function storedKey({ ceph, signal }: KeyAccess): Promise<KeyPair | undefined> {
  const encoded = await ceph.secret(storeKey, { deadlineMs: callTimeoutMs, signal });
  return keyPair.safeParse(jsonIn(Buffer.from(encoded ?? "", "base64").toString())).data;
}

async function newKey({ cluster, daemon }: KeyAccess): Promise<KeyPair> {
  await requirePrograms({ kind: "sftp" }, daemon.settings);
  return withTemporaryFile(pathsOf(cluster).run, null, async (file) => {
    const argv = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", hostOf(cluster), "-f", file];
    await runProgram("setpriv", ["--pdeathsig", "KILL", ...argv], { deadlineMs: callTimeoutMs });
    return { private: await readFile(file, "utf8"), public: (await readFile(`${file}.pub`, "utf8")).trim() };
  });
}

/**
 * The key store has no conditional write, so all members leave the creation to the same member: the one with the lowest ID
 * that succeeds. A member asks only members with a lower ID than its own, so no two members wait for each other.
 */
async function keyFromOtherMember(call: KeyAccess): Promise<KeyPair | undefined> {
  const { cluster, signal } = call;
  const peers = namedMembers(cluster).flatMap(({ id, alive }) => (alive && id < cluster.self ? id : []));
  const request = requestFor("createBackupKey", {});
  for (const peer of peers.sort()) {
    // The member may lack OpenSSH.
    await askMember(cluster, peer, request, { deadlineMs: 4 * callTimeoutMs, signal }).catch(() => undefined);
    const stored = await storedKey(call);
    if (stored !== undefined) return stored;
  }
  return undefined;
}

/** The cluster's key, which is created at the first call. */
export function clusterSshKey(call: KeyAccess, create = newKey): Promise<KeyPair> {
  return call.daemon.resident(BackupTurns).run([storeKey], async () => {
    const stored = (await storedKey(call)) ?? (await keyFromOtherMember(call));
    if (stored !== undefined) return stored;
    const created = await create(call);
    // A member that cannot reach this member may have created a key in the meantime.
    if ((await storedKey(call)) === undefined) {
      const encoded = Buffer.from(JSON.stringify(created)).toString("base64");
      await call.ceph.setSecret(storeKey, encoded, { deadlineMs: callTimeoutMs, signal: call.signal });
    }
    return (await storedKey(call)) ?? created;
  });
}

/** The owner's credentials, with the cluster's key if the location is an SFTP server and they have no key. */
export async function withSshKey<Given extends Pick<Credentials, "ssh_key">>(
  call: KeyAccess,
  { kind }: Pick<Location, "kind">,
  given: Given,
): Promise<Given> {
  if (kind !== "sftp") return given;
  const key = given.ssh_key === undefined ? (await clusterSshKey(call)).private : parseSshKey(given.ssh_key);
  return { ...given, ssh_key: key };
}
