import { z } from "zod";
import type { Json } from "#ids/json.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { type CephKeyKind, cephKeyKind } from "../config/keyring.ts";
import { type CipherSetting, olderKind } from "../plan/key-renewal.ts";
import type { CallOptions, CephCommands } from "./commands.ts";
import { query } from "./schemas.ts";

/** The key types that the monitors accept, create, and use to encrypt tickets. */
export interface Ciphers {
  readonly allowed: readonly string[];
  readonly preferred: string;
  readonly service: string;
}

const cipher = z.object({ name: z.string().max(64) });
const ciphersSchema = z.object({
  auth_allowed_ciphers: z.array(cipher).max(100),
  auth_preferred_cipher: cipher,
  auth_service_cipher: cipher,
});

/**
 * Reads the monitors' settings for key types. Returns null if the monitors support only the older key type, `aes`
 * (before Ceph 19.2.6 and 20.2.4).
 */
export async function ciphersOf(ceph: CephCommands, call: CallOptions): Promise<Ciphers | null> {
  return readCiphers(await ceph.run(["mon", "dump"], call));
}

/** Reads the key types from the output of `mon dump`. */
export function readCiphers(dump: Json): Ciphers | null {
  const parsed = ciphersSchema.safeParse(dump).data;
  if (parsed === undefined) return null;
  return {
    allowed: parsed.auth_allowed_ciphers.map(({ name }) => name),
    preferred: parsed.auth_preferred_cipher.name,
    service: parsed.auth_service_cipher.name,
  };
}

/** Changes one of these settings. The change starts an election, so even healthy monitors may not answer it. */
export async function setCiphers(
  ceph: CephCommands,
  name: CipherSetting,
  value: string,
  call: CallOptions,
): Promise<void> {
  const readOutcome = async (): Promise<null | undefined> => {
    const { allowed, preferred, service } = (await ciphersOf(ceph, call)) ?? {};
    const settings = {
      auth_allowed_ciphers: allowed?.join(),
      auth_preferred_cipher: preferred,
      auth_service_cipher: service,
    };
    return settings[name] === value ? null : undefined;
  };
  await untilAnswered(() => ceph.run(["mon", "set", name, value], call), { ...call, readOutcome });
}

export interface KeyHolder {
  /** `osd.3`, `client.admin` … */
  readonly entity: string;
  readonly kind: CephKeyKind | undefined;
}

const authSchema = z.object({
  auth_dump: z.array(z.object({ entity: z.string().max(300), key: z.string().max(200) })).max(1_000_000),
});

/** Lists every entity with the type of its key. */
export async function keyHolders(ceph: CephCommands, call: CallOptions): Promise<KeyHolder[]> {
  const { auth_dump } = await query(ceph, ["auth", "ls"], authSchema, call);
  return auth_dump.map(({ entity, key }) => ({ entity, kind: cephKeyKind(key) }));
}

/** The entities that have a key of the older type. */
export async function olderKeyHolders(ceph: CephCommands, call: CallOptions): Promise<string[]> {
  return (await keyHolders(ceph, call)).flatMap(({ entity, kind }) => (kind === olderKind ? [entity] : []));
}
