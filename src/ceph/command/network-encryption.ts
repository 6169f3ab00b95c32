import {
  type ConfigEntry,
  type EncryptionMode,
  encryptionChanges,
  encryptionOf,
} from "../config/network-encryption.ts";
import type { CallOptions, CephCommands } from "./commands.ts";
import { query } from "./schemas.ts";
import { configDumpSchema, configuredFor } from "./status-schemas.ts";

type ConfigReader = Pick<CephCommands, "run">;

async function readConfig(ceph: ConfigReader, call: CallOptions): Promise<ConfigEntry[]> {
  return (await query(ceph, ["config", "dump"], configDumpSchema, call)).map((entry) => ({
    section: configuredFor(entry),
    key: entry.name,
    value: entry.value,
  }));
}

/** The network encryption mode that is configured in the monitors. Daemons and clients fetch it when they start. */
export async function readEncryption(
  ceph: ConfigReader,
  call: CallOptions,
): Promise<EncryptionMode | "custom"> {
  return encryptionOf(await readConfig(ceph, call));
}

/** Stores the options of a mode in the monitors. Connections that are open keep their mode. Idempotent. */
export async function applyEncryption(
  ceph: Pick<CephCommands, "run" | "configSet" | "configRemove">,
  mode: EncryptionMode,
  call: CallOptions,
): Promise<void> {
  for (const { section, key, value } of encryptionChanges(await readConfig(ceph, call), mode)) {
    if (value === null) await ceph.configRemove(section, key, call);
    else await ceph.configSet(section, key, value, call);
  }
}
