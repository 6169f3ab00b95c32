/**
 * How much of Ceph's traffic is encrypted (Ceph doc: Messenger v2, connection modes).
 *
 * - `off`: Ceph's defaults, which encrypt only the traffic of monitors and managers.
 * - `prefer`: daemons always encrypt their traffic with each other. Clients encrypt unless they ask not to.
 * - `strict`: OSDs, metadata servers and managers accept only encrypted connections.
 */
export const encryptionModes = ["off", "prefer", "strict"] as const;
export type EncryptionMode = (typeof encryptionModes)[number];

/** The mode of a new cluster. */
export const defaultEncryption: EncryptionMode = "prefer";

/** An option in the monitors' database. */
export interface ConfigEntry {
  readonly section: string;
  readonly key: string;
  readonly value: string;
}

/** A change of one option in the monitors' database. A null value removes the option. */
export type ConfigChange = Omit<ConfigEntry, "value"> & { readonly value: string | null };

const global = (key: string, value: string): ConfigEntry => ({ section: "global", key, value });

/**
 * The Ceph options of each encryption mode. Ceph's libraries fetch these options from the monitors. The side that
 * connects chooses among the connection modes that both sides accept. Every value includes `secure`, as Ceph's defaults
 * do, so daemons can still connect to each other while the options change.
 */
const entriesOf: Readonly<Record<EncryptionMode, readonly ConfigEntry[]>> = {
  off: [],
  prefer: [global("ms_cluster_mode", "secure"), global("ms_client_mode", "secure crc")],
  strict: [
    ...["cluster", "client", "service", "mon_cluster", "mon_client", "mon_service"].map((peers) =>
      global(`ms_${peers}_mode`, "secure"),
    ),
    // The msgr1 protocol is turned off, because it cannot encrypt and ignores the `ms_*_mode` options.
    ...["osd", "mds", "mgr"].map((section) => ({ section, key: "ms_bind_msgr1", value: "false" })),
  ],
};

/** `rbd map` uses the unencrypted msgr1 protocol, unless `ms_mode` is set in this option or on the command line. */
const mapOptions = global("rbd_default_map_options", "ms_mode=secure");

function valueIn(
  entries: readonly ConfigEntry[],
  { section, key }: Omit<ConfigEntry, "value">,
): string | null {
  return entries.find((entry) => entry.section === section && entry.key === key)?.value ?? null;
}

function modeChanges(present: readonly ConfigEntry[], mode: EncryptionMode): ConfigChange[] {
  return entriesOf.strict
    .map((entry) => ({ entry, value: valueIn(entriesOf[mode], entry) }))
    .filter(({ entry, value }) => valueIn(present, entry) !== value)
    .map(({ entry, value }) => ({ ...entry, value }));
}

/**
 * Adds `ms_mode=secure` to `rbd_default_map_options` in every section, unless the operator has set `ms_mode` in that
 * section.
 */
function addSecureMapping(present: readonly ConfigEntry[]): ConfigChange[] {
  const extended = present
    .filter(({ key, value }) => key === mapOptions.key && !value.includes("ms_mode="))
    .map((entry) => ({ ...entry, value: [entry.value, mapOptions.value].filter(Boolean).join(",") }));
  return valueIn(present, mapOptions) === null ? [mapOptions, ...extended] : extended;
}

function removeSecureMapping(present: readonly ConfigEntry[]): ConfigChange[] {
  return present
    .filter(({ key, value }) => key === mapOptions.key && value.split(",").at(-1) === mapOptions.value)
    .map((entry) => ({ ...entry, value: entry.value.split(",").slice(0, -1).join(",") || null }));
}

/**
 * The option changes that switch a cluster to an encryption mode. Any `rbd map` options that the operator has set are
 * kept. The `rbd map` option `ms_mode=secure` is added after the changes that enter strict mode, and is removed before
 * the changes that leave it. Even an interrupted switch therefore never leaves our option set outside strict mode. If
 * the option is found there, the operator has set it.
 */
export function encryptionChanges(present: readonly ConfigEntry[], mode: EncryptionMode): ConfigChange[] {
  const changes = modeChanges(present, mode);
  if (mode === "strict") return [...changes, ...addSecureMapping(present)];
  const wasStrict = valueIn(present, { section: "global", key: "ms_service_mode" }) === "secure";
  return wasStrict ? [...removeSecureMapping(present), ...changes] : changes;
}

/**
 * The encryption mode that matches these options; `custom` if the operator has changed them so that no mode matches.
 */
export function encryptionOf(present: readonly ConfigEntry[]): EncryptionMode | "custom" {
  const isOverridden = present.some(({ section, key }) => section !== "global" && /^ms_\w+_mode$/.test(key));
  if (isOverridden) return "custom";
  return encryptionModes.find((mode) => modeChanges(present, mode).length === 0) ?? "custom";
}
