import { defaultEncryption, type EncryptionMode, encryptionModes } from "#ceph/config/network-encryption.ts";
import type { Entry } from "#state/journal/types.ts";
import { hasSecureDefaults } from "./origin.ts";

/**
 * The name of the setting that records the mode from `cluster encryption set`. The document needs its own record,
 * because Ceph's options are lost if the monitors are lost.
 */
export const encryptionSetting = "ceph.encryption";

/** The mode that rebuilt monitors get: the operator's last choice, or else the mode that the cluster started with. */
export function desiredEncryption(
  entries: readonly Entry[],
  settings: Readonly<Record<string, string>>,
): EncryptionMode {
  const chosen = encryptionModes.find((mode) => mode === settings[encryptionSetting]);
  return chosen ?? (hasSecureDefaults(entries) ? defaultEncryption : "off");
}
