// The JSON with which a simulated Ceph answers the commands that only read.
import type { RuleStep } from "#ceph/placement/snapshot.ts";
import type { CephState, SimPool } from "./ceph-state.ts";

export const simulatedFsid = "00000000-0000-4000-8000-000000000001";

/** This version lacks the newer type of keys, so an upgrade only restarts daemons. */
export const cephVersion = "ceph version 20.2.3 (0) tentacle (stable)";

export type Answers = Record<string, (ceph: CephState, args: readonly string[]) => unknown>;

const osdNumber = (text = ""): number => Number(text.replace("osd.", ""));

function monMap({ placed, monitorEpoch }: CephState) {
  const mons = [...placed.mon].map((name, rank) => ({
    name,
    rank,
    public_addrs: { addrvec: [{ type: "v2", addr: "192.0.2.1:3300", nonce: 0 }] },
  }));
  return { epoch: monitorEpoch, fsid: simulatedFsid, mons };
}

function fsMap(ceph: CephState) {
  const free = ceph.running("mds");
  const filesystems = [...ceph.fileSystems].map(([fs_name, [metadata_pool, ...data_pools]]) => {
    const name = free.shift();
    const info = name === undefined ? {} : { gid: { gid: 1, name, rank: 0, state: "up:active" } };
    return { id: metadata_pool, mdsmap: { fs_name, metadata_pool, data_pools, in: [0], max_mds: 1, info } };
  });
  return { filesystems, standbys: free.map((name) => ({ name })) };
}

function poolEntry(pool: SimPool) {
  return {
    ...{ pool: pool.id, pool_id: pool.id, pool_name: pool.name, type: pool.profile === "" ? 1 : 3 },
    ...{ size: pool.size, min_size: pool.minSize, crush_rule: pool.rule, erasure_code_profile: pool.profile },
    ...{ pg_num: pool.groups.length, pg_placement_num_target: pool.groups.length },
    application_metadata: pool.applications,
  };
}

function groupReports({ pools }: CephState, isBrief = true) {
  return pools.flatMap(({ id, groups }) =>
    groups.map((group, index) => ({
      pgid: `${id}.${index.toString(16)}`,
      ...{ up: group.up, acting: group.acting, state: group.state },
      ...(!isBrief && {
        avail_no_missing: group.state.includes("degraded") ? group.complete.map(String) : [],
      }),
    })),
  );
}

function stepEntry(step: RuleStep) {
  if (step.op !== "take") return step;
  return {
    op: "take",
    item_name: step.deviceClass === null ? step.bucket : `${step.bucket}~${step.deviceClass}`,
  };
}

function ruleEntries({ crush }: CephState) {
  return crush.rules.map(({ id, name, type, steps }) => ({
    ...{ rule_id: id, rule_name: name, type: type === "erasure" ? 3 : 1 },
    steps: steps.map(stepEntry),
  }));
}

/** The health checks that follow from the maps. A group that is merely remapped raises none. */
export function healthChecks(ceph: CephState): string[] {
  const states = ceph.groups.map(({ state }) => state);
  const checks = {
    MON_DOWN: ceph.running("mon").length < ceph.placed.mon.size,
    OSD_DOWN: [...ceph.osds.values()].some(({ isUp, isIn }) => isIn && !isUp),
    PG_DEGRADED: states.some((state) => state.includes("degraded")),
    PG_AVAILABILITY: states.some((state) => !state.includes("active")),
    PG_DAMAGED: states.some((state) => state.includes("inconsistent")),
    MDS_ALL_DOWN: ceph.running("mds").length < ceph.fileSystems.size,
  };
  return Object.entries(checks).flatMap(([code, isRaised]) => (isRaised ? code : []));
}

function status(ceph: CephState) {
  const osds = [...ceph.osds.values()];
  const { groups } = ceph;
  const checks = healthChecks(ceph).map((code) => [
    code,
    { severity: "HEALTH_WARN", summary: { message: code } },
  ]);
  const { filesystems, standbys } = fsMap(ceph);
  return {
    fsid: simulatedFsid,
    health: { status: checks.length > 0 ? "HEALTH_WARN" : "HEALTH_OK", checks: Object.fromEntries(checks) },
    quorum_names: ceph.running("mon"),
    monmap: { epoch: ceph.monitorEpoch, num_mons: ceph.placed.mon.size },
    osdmap: {
      ...{ epoch: ceph.epoch, num_osds: osds.length },
      num_up_osds: osds.filter(({ isUp }) => isUp).length,
      num_in_osds: osds.filter(({ isIn }) => isIn).length,
    },
    pgmap: {
      pgs_by_state: [...Map.groupBy(groups, ({ state }) => state)].map(([state_name, { length: count }]) => ({
        state_name,
        count,
      })),
      degraded_objects: ceph.backlog,
      num_pgs: groups.length,
      num_pools: ceph.pools.length,
    },
    mgrmap: { available: ceph.running("mgr").length > 0, num_standbys: 0 },
    fsmap: {
      epoch: [...ceph.running("mds")].join().length * 100 + filesystems.length * 10 + standbys.length,
    },
  };
}

const metadataOf = (type: keyof CephState["placed"]) => (ceph: CephState) =>
  ceph.running(type).map((name) => ({ name, ceph_version: cephVersion }));

export const answers: Answers = {
  ...{
    "mon metadata": metadataOf("mon"),
    "mgr metadata": metadataOf("mgr"),
    "mds metadata": metadataOf("mds"),
  },
  "service dump": () => ({}),
  "health detail": (ceph) => {
    const detail = groupReports(ceph)
      .filter(({ state }) => state.includes("inconsistent"))
      .map(({ pgid, state, acting }) => ({ message: `pg ${pgid} is ${state}, acting [${acting}]` }));
    return {
      checks: detail.length === 0 ? {} : { PG_DAMAGED: { summary: { message: "PG_DAMAGED" }, detail } },
    };
  },
  status,
  quorum_status: (ceph) => ({
    ...{ election_epoch: 1, quorum_names: ceph.running("mon"), quorum_leader_name: "" },
    monmap: monMap(ceph),
  }),
  "mon dump": monMap,
  "mgr stat": (ceph) => {
    const [active = ""] = ceph.running("mgr");
    return { epoch: 1, available: active !== "", active_name: active };
  },
  "mgr dump": (ceph) => {
    const [active = "", ...standbys] = ceph.running("mgr");
    return { available: active !== "", active_name: active, standbys: standbys.map((name) => ({ name })) };
  },
  "osd lspools": ({ pools }) => pools.map(({ id, name }) => ({ poolnum: id, poolname: name })),
  "fs dump": fsMap,
  "mds stat": (ceph) => ({ fsmap: fsMap(ceph) }),
  "fs ls": ({ fileSystems }) => [...fileSystems.keys()].map((name) => ({ name })),
  "fs volume ls": ({ fileSystems }) => [...fileSystems.keys()].map((name) => ({ name })),
  "osd dump": (ceph) => ({
    ...{ epoch: ceph.epoch, fsid: simulatedFsid, flags_set: [], require_osd_release: "tentacle" },
    ...{ full_ratio: 0.95, backfillfull_ratio: 0.9, nearfull_ratio: 0.85, pg_upmap: [], pg_upmap_items: [] },
    erasure_code_profiles: ceph.profiles,
    crush_node_flags: Object.fromEntries(
      ceph.crush.buckets.flatMap(({ id, name }) => (ceph.noout.has(id) ? [[name, ["noout"]]] : [])),
    ),
    osds: [...ceph.osds].map(([osd, { uuid, isUp, isIn, isDestroyed }]) => ({
      ...{ osd, uuid, up: Number(isUp), in: Number(isIn), weight: Number(isIn) },
      state: isDestroyed ? ["destroyed"] : [],
    })),
    pools: ceph.pools.map(poolEntry),
  }),
  "osd pool ls detail": ({ pools }) => pools.map(poolEntry),
  "osd pool autoscale-status": () => [],
  "osd tree": (ceph) => {
    const osds = [...ceph.osds].map(([id, { isUp, isIn }]) => ({
      ...{ id, name: `osd.${id}`, type: "osd", status: isUp ? "up" : "down", reweight: Number(isIn) },
      device_class: ceph.crush.devices.find((device) => device.id === id)?.deviceClass ?? undefined,
      crush_weight: (ceph.parentOf(id)?.items.find((item) => item.id === id)?.weight ?? 0) / 0x10000,
    }));
    const buckets = ceph.crush.buckets.map(({ id, name, type, items }) => ({
      ...{ id, name, type },
      children: items.map((item) => item.id),
    }));
    return { nodes: [...buckets, ...osds], stray: [] };
  },
  "osd df": (ceph) => ({
    nodes: [...ceph.osds].map(([id, { isUp, isIn, bytes }]) => {
      const [kb, used] = isUp && isIn ? [bytes / 1024, ceph.usedBytes(id) / 1024] : [0, 0];
      return { id, kb, kb_used: used, kb_used_data: used, kb_avail: kb - used, pgs: 0 };
    }),
  }),
  df: ({ pools }) => ({
    pools: pools.map(({ id, name, storedBytes, size, dataShards }) => ({
      ...{ id, name },
      stats: { stored: storedBytes, bytes_used: (storedBytes * size) / dataShards },
    })),
  }),
  "osd metadata": ({ osds }) =>
    [...osds].map(([id, { hasDb, isEncrypted }]) => ({
      ...{
        id,
        ceph_version: cephVersion,
        ceph_version_short: "20.2.3",
        bluefs_dedicated_db: hasDb ? "1" : "0",
      },
      bluestore_bdev_partition_path: isEncrypted ? "/dev/dm-0" : "/dev/sda",
    })),
  "osd crush rule dump": ruleEntries,
  "osd crush show-tunables": ({ crush }) => crush.tunables,
  "osd crush dump": (ceph) => ({
    tunables: ceph.crush.tunables,
    types: ceph.crush.types.map(({ id, name }) => ({ type_id: id, name })),
    devices: ceph.crush.devices.map(({ id, deviceClass }) => ({
      id,
      name: `osd.${id}`,
      class: deviceClass ?? undefined,
    })),
    buckets: ceph.crush.buckets.flatMap(({ id, name, type, classIds, items }) =>
      [
        [name, id] as const,
        ...Object.entries(classIds).map(([kind, copy]) => [`${name}~${kind}`, copy] as const),
      ].map(([name, id]) => ({ id, name, type_name: type, alg: "straw2", items })),
    ),
    rules: ruleEntries(ceph),
  }),
  "pg dump": (ceph, [detail]) => ({ pg_stats: groupReports(ceph, detail === "pgs_brief") }),
  "pg ls-by-osd": (ceph, [osd]) => ({
    pg_stats: groupReports(ceph, false).filter(({ up, acting }) =>
      [...up, ...acting].includes(osdNumber(osd)),
    ),
  }),
  "osd safe-to-destroy": ({ pools }, [name]) => {
    const osd = osdNumber(name);
    const isNeeded = pools.some(({ groups }) =>
      groups.some(({ up, holders, outdated }) => [...up, ...holders, ...outdated].includes(osd)),
    );
    return {
      safe_to_destroy: isNeeded ? [] : [osd],
      active: isNeeded ? [osd] : [],
      missing_stats: [],
      stored_pgs: [],
    };
  },
  "osd ok-to-stop": ({ pools }, names) => ({
    ok_to_stop: pools.every(({ groups, minSize }) =>
      groups.every(({ complete }) => {
        const left = complete.filter((osd) => !names.map(osdNumber).includes(osd)).length;
        return left === complete.length || left >= minSize;
      }),
    ),
  }),
  "config dump": ({ config }) =>
    [...config].map(([key, value]) => ({ section: key.split(" ")[0], name: key.split(" ")[1], value })),
  "config help": (_, [name]) => ({ name, default: 500 }),
  "config-key dump": ({ keyStore }, [prefix = ""]) =>
    Object.fromEntries([...keyStore].filter(([key]) => key.startsWith(prefix))),
  "config-key ls": ({ keyStore }) => [...keyStore.keys()],
  "auth ls": () => ({ auth_dump: [] }),
};
