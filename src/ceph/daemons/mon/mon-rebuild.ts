import { cp, mkdir, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import type { Fsid, Handle, OsdId } from "#ids/ids.ts";
import type { MonitorAddress } from "../../command/commands.ts";
import { configText } from "../../config/config-text.ts";
import { adminCapabilities, monCapabilities, renderKeyring } from "../../config/keyring.ts";
import { addressVector } from "../../config/monitor-address.ts";
import { type DaemonDeps, ensureCephDirectories } from "../deps.ts";
import { orDiskFull } from "../disk-full.ts";
import { cipherOptions } from "../key-kind.ts";
import { listLocalOsds, startOsd, stopOsd } from "../osd/osd.ts";
import { isUnlocked } from "../osd/osd-encryption.ts";
import { encryptedDevices, osdParts } from "../osd/osd-parts.ts";
import { runBound } from "../run-bound.ts";
import { injectMonMap, monMarker, setMonAside } from "./mon.ts";
import { advanceCounters } from "./mon-counters.ts";

/**
 * The timeouts are long, because the cluster maps are read from an OSD one at a time, and an OSD can store thousands of
 * maps.
 */
const collectMs = 1_800_000;
const rebuildMs = 1_800_000;

/** The OSDs of one host that contributed their maps to a new monitor store. */
export interface Collected {
  readonly osds: readonly OsdId[];
  /** The OSDs that were skipped, each with the reason. */
  readonly left: readonly string[];
}

/**
 * Adds the cluster maps and keys from this node's OSDs to a monitor store that is being rebuilt (Ceph doc:
 * "Recovery using OSDs"). Each OSD is stopped meanwhile, and its data is only read. The store may be empty, or
 * come from another host. A repeated call adds what is missing.
 */
export async function collectOsdMaps(
  deps: DaemonDeps,
  store: string,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<Collected> {
  const osds: OsdId[] = [];
  const left: string[] = [];
  await mkdir(store, { recursive: true, mode: 0o700 });
  for (const { osd, uuid, stopped, unreadable } of await listLocalOsds(deps)) {
    // An OSD with unreadable records is tried too. Ceph's tool fails if the OSD is locked.
    const devices = unreadable === undefined ? encryptedDevices(uuid, await osdParts(deps, osd)) : [];
    if (devices.length > 0 && !(await isUnlocked({ osd, uuid, devices }))) {
      left.push(
        `osd.${osd}: the OSD is encrypted, and its key was stored on the lost monitors. If you have restored a backup or named one with --backup, unlock the OSD by running this command on its host: microceph disk adopt --without-monitors`,
      );
      continue;
    }
    await stopOsd(deps, osd);
    try {
      await orDiskFull("the monitors' new store", () =>
        runBound(
          deps,
          "ceph-objectstore-tool",
          [
            ...["--data-path", deps.paths.dataDir("osd", osd), "--no-mon-config"],
            ...["--op", "update-mon-db", "--mon-store-path", store],
          ],
          {
            deadlineMs: collectMs,
            env: { CEPH_CONF: deps.paths.cephConf },
            ...(signal ? { signal } : {}),
          },
        ),
      );
      osds.push(osd);
    } catch (error) {
      signal?.throwIfAborted();
      // Fail if the disk with the new monitor store is full, instead of skipping this OSD. Every remaining OSD would be
      // skipped for the same reason, and the rebuild may need their maps.
      if (isMicrocephError(error, "DISK_FULL")) throw error;
      left.push(`osd.${osd}: ${messageOf(error).slice(-300)}`);
    } finally {
      if (!stopped) await startOsd(deps, osd);
    }
  }
  return { osds, left };
}

export interface RebuiltMon {
  readonly handle: Handle;
  readonly fsid: Fsid;
  /** The directory with the maps that were collected from the OSDs of all hosts. */
  readonly store: string;
  readonly monKey: string;
  readonly adminKey: string;
  /** The addresses of the rebuilt monitor, which is the only monitor in the new map. */
  readonly addresses: readonly MonitorAddress[];
  /**
   * The ID of this rebuild. The ID is stored in the monitor's data directory, so that callers can skip a rebuild that
   * is already done (see `rebuiltFor`).
   */
  readonly mark: string;
  readonly signal?: AbortSignal;
}

/**
 * Builds a complete store for a single monitor from the OSDs' maps. The monitor must not be running.
 * @returns a function that moves the new store into place; the old store is set aside, not deleted
 */
export async function rebuildMon(deps: DaemonDeps, mon: RebuiltMon): Promise<() => Promise<void>> {
  const { paths } = deps;
  const { handle, fsid, store, monKey, adminKey, addresses, signal } = mon;
  await ensureCephDirectories(paths);
  const home = paths.dataDir("mon", handle);
  const work = `${home}.new-rebuilt`;
  const inputs = `${work}.in`;
  for (const directory of [work, inputs]) {
    await rm(directory, { recursive: true, force: true });
    await mkdir(directory, { mode: 0o700 });
  }
  const options = { deadlineMs: rebuildMs, secrets: [monKey, adminKey], ...(signal ? { signal } : {}) };
  try {
    const keyring = join(inputs, "keyring");
    const conf = join(inputs, "ceph.conf");
    // The keys in this keyring are imported into the monitor's auth database, so the key of `mon.` is omitted. A `mon.`
    // key in the database would override the monitor's keyring file, even after the key in that file is replaced.
    await writeFile(
      keyring,
      renderKeyring([{ entity: "client.admin", key: adminKey, capabilities: adminCapabilities }]),
      { mode: 0o600 },
    );
    // `ceph-monstore-tool` derives the first monitor map from this temporary configuration file. The node's own
    // ceph.conf cannot be used, because it still lists the old monitors.
    await writeFile(
      conf,
      configText(["[global]", `fsid = ${fsid}`, `mon host = ${addressVector(addresses)}`]),
    );
    await orDiskFull(`the monitor ${handle}`, async () => {
      await cp(store, work, { recursive: true });
      await advanceCounters(deps, work, { ...options, env: { CEPH_CONF: conf } });
      await runBound(
        deps,
        "ceph-monstore-tool",
        [work, "rebuild", "--", "--keyring", keyring, "--mon-ids", handle],
        { ...options, env: { CEPH_CONF: conf } },
      );
      await injectMonMap(deps, {
        handle,
        home: work,
        monitors: [{ name: handle, addresses }],
        options: await cipherOptions(deps, adminKey),
        ...(signal ? { signal } : {}),
      });
    });
    await writeFileAtomic(
      join(work, "keyring"),
      renderKeyring([{ entity: "mon.", key: monKey, capabilities: monCapabilities }]),
    );
    await writeFileAtomic(
      join(work, monMarker),
      `${JSON.stringify({ v: 1, fsid, handle, rebuilt: mon.mark })}\n`,
    );
  } finally {
    await rm(inputs, { recursive: true, force: true });
  }
  return async () => {
    await setMonAside(deps, handle);
    await rename(work, home);
    await syncDirectory(dirname(home));
  };
}

/** The `mark` of the rebuild that created this node's monitor store; undefined if the store was not rebuilt. */
export async function rebuiltFor(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
): Promise<string | undefined> {
  const text = await readFileIfPresent(join(deps.paths.dataDir("mon", handle), monMarker));
  return text === undefined ? undefined : /"rebuilt":"([^"]*)"/.exec(text)?.[1];
}
