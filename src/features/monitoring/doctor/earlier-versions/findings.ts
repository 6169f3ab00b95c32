// Each finding names a choice that the owner of an upgraded cluster has not made yet, and ends with that choice.
import { defineCondition } from "#health/condition.ts";
import { mayRun, run, say, type Text } from "#health/text.ts";

export const checkFailed = defineCondition<{ topics: readonly string[]; error: string }>({
  code: "DEFAULTS_UNCHECKED",
  severity: "warning",
  problem: ({ topics, error }) =>
    say`an earlier version created this cluster, and it is unknown whether these need attention: ${topics.join(", ")}. The check failed: ${error}`,
  advice: say`resolve the other problems first, and then check again`,
});

export const encryptionOff = defineCondition({
  code: "ENCRYPTION_OFF",
  severity: "info",
  problem: say`your data crosses the network unencrypted, because an earlier version created this cluster`,
  advice: say`To keep that, ${mayRun("setEncryption", { name: "off" })}. To encrypt the traffic, which restarts one {daemon|service} at a time, ${run("setEncryption", { name: "prefer" })}`,
});

export const nameNotAnnounced = defineCondition({
  code: "NAME_NOT_ANNOUNCED",
  severity: "info",
  problem: say`computers cannot find this cluster by name, because an earlier version created it`,
  advice: say`To keep that, ${mayRun("disableLanName")}. To announce a name, ${run("setLanName")}`,
});

export const settingsMissing = defineCondition<{ effect: Text; calls: readonly string[] }>({
  code: "CEPH_DEFAULTS_OLD",
  severity: "info",
  problem: ({ effect }) => say`${effect}, because this cluster lacks settings that new clusters have`,
  advice: ({ calls }) => say`To apply the settings, ${run("ceph", { calls })}`,
});

export const orchestratorOff = defineCondition({
  code: "ORCHESTRATOR_OFF",
  severity: "info",
  problem: say`Ceph's dashboard and orchestrator commands cannot manage this cluster, because a manager module is not enabled`,
  advice: say`If the managers have not restarted since the upgrade, ${mayRun("restartAllDaemons")}. Then ${run("ceph", { calls: ["mgr module enable microceph", "mgr module enable nfs"] })}`,
});

export const moduleExposed = defineCondition<{ name: string; anyAddress: string }>({
  code: "MODULE_ON_ALL_ADDRESSES",
  severity: "info",
  problem: ({ name }) =>
    say`Ceph's ${name} module listens on all addresses of its {host|node}, because an earlier version created this cluster`,
  advice: ({ name, anyAddress }) =>
    say`If other networks must not reach the module, block its port there. Then, to end this notice, ${run("ceph", { calls: [`config set mgr mgr/${name}/server_addr ${anyAddress}`] })}`,
});

export const timeMachinePolicy = defineCondition<{ name: string; keep: string }>({
  code: "TIME_MACHINE_POLICY_OLD",
  severity: "info",
  problem: ({ name }) =>
    say`the Time Machine share ${name} keeps five weeks of snapshots, which hold space outside its quota`,
  advice: (policy) =>
    say`Time Machine has its own history. To keep fewer snapshots, ${run("setSnapshotPolicy", policy)}`,
});

export const backupLayout = defineCondition<string>({
  code: "BACKUP_LAYOUT_OLD",
  severity: "info",
  problem: (name) => say`each backup to ${name} reads every image and bucket completely`,
  advice: (name) =>
    say`To keep that, ${mayRun("keepBackupLayout", { name })}. To read only the changes, make sure that the backup target has space for a second copy of the images and buckets, and ${run("switchBackupLayout", { name })}`,
});
