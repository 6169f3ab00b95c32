// The routes that change something but are not part of a generated life, with the reason. A new route must either get an
// operation in `operations.ts` or `busy-operations.ts`, or be listed here.
import type { RouteName } from "../../src/features/routes.ts";

export const exemptions: Readonly<Record<string, readonly RouteName[]>> = {
  "only predicts or measures": [
    ...[
      "planCapacity",
      "planRemoval",
      "planMoveIn",
      "planFailureDomain",
      "planDiskRemoval",
      "planDiskReplacement",
      "planDiskGrowth",
    ],
    ...["planDiskClass", "planGatewayStorage", "planPoolClass", "planPool", "planConversion", "planReplicas"],
    ...["bench", "benchDisk", "benchLink", "benchListen", "checkDiskKeys", "locateDisk"],
  ] as const,
  "concerns how a node finds or enters a cluster; a life begins with the admission": [
    ...[
      "addStaticPeer",
      "removeStaticPeer",
      "approve",
      "deny",
      "setAdmission",
      "join",
      "release",
      "bootstrap",
    ],
    ...[
      "issueToken",
      "revokeToken",
      "joinByToken",
      "bootstrapCeph",
      "adoptCluster",
      "takeOver",
      "moveIn",
      "reset",
    ],
    "unblock",
  ] as const,
  "runs the jobs of adoptDisks and removeMember, as reinstallHost does": ["takeBack"],
  "repairs a damaged rank, which no generated fault causes": ["recoverFileSystem"],
  "concerns alerts, the web page, names or logs, and no host, disk or rule": [
    ...["addAlertChannel", "removeAlertChannel", "testAlertChannels", "silenceAlerts", "exchangeAlertState"],
    ...["storeAlertDestination", "archiveCrashes", "openPage", "closePage", "redeemPageLink", "addAccount"],
    ...["resetAccount", "setAccountRole", "removeAccount", "createPageAuthority", "replacePageAuthority"],
    ...["exchangePageState", "setLanName", "disableLanName", "renameMember", "setLogLevel"],
  ] as const,
  "works on the data, users or keys inside existing pools": [
    ...["createS3User", "createS3Key", "removeS3Key", "createS3Bucket", "configureS3Bucket"],
    ...["createExport", "removeExport", "createFolder", "setShare", "removeShare"],
    ...["purgeSnapshots", "releaseHolds", "addUser", "setUserPassword", "removeUser"],
    ...[
      "setUserGroups",
      "changeUserPassword",
      "setHomeFolders",
      "importShare",
      "repairShare",
      "emptyRecycleBin",
    ],
    ...[
      "setBackupPassphrase",
      "removeBackupDisk",
      "verifyBackup",
      "forgetBackupSources",
      "disconnectClient",
      "rekeyClient",
      "keepOlderKey",
      "createKernelKey",
    ],
    ...["removeKernelKey", "raiseFullRatio", "restoreFullRatio", "enableFileReplication"],
    ...["disableFileReplication", "exportCluster", "importRemote", "removeRemote", "enableReplication"],
    ...["disableReplication", "configureReplication", "resyncReplication", "promoteSite", "demoteSite"],
  ] as const,
  "creates its pools and file systems through the same code as createPool and createFileSystem": [
    ...["createShare", "connectClient", "restoreBackup"],
  ] as const,
  "places gateways, which hold no data and do not count in what the cluster survives": [
    ...[
      "enableGateway",
      "disableGateway",
      "setGatewayCertificate",
      "enableMirror",
      "disableMirror",
      "enableNfs",
    ],
    ...["enableFileMirror", "disableFileMirror", "disableNfs", "enableSmb", "disableSmb", "enableIngress"],
    ...["disableIngress", "enableDashboard", "disableDashboard", "enablePrometheus", "disablePrometheus"],
  ] as const,
  "replaces keys, which the simulator does not have, and restarts daemons as upgrade does": [
    ...(["rotateKeys", "rekeyOsdLive", "rekeyService", "rotateOsdKey", "rekeyOsd"] as const),
  ],
  "stops every daemon on purpose": ["shutDownCluster", "cancelShutdown", "shutdownStep"],
  "needs the sessions of clients, and restarts daemons as changeConfig does": ["setNetworkEncryption"],
  "changes only the options of clients": ["setClientConfig", "resetClientConfig"],
  "rewrites the data of etcd or of the monitors, which are not simulated": ["recover", "recoverFromRollback"],

  "sets the same pins as enableCounted and disableCounted": ["setPlacement", "clearPlacement"],
  "acts on the removal of a member, which a life lets finish": ["cancelRemoval"],
  "needs a replacement with a larger disk, and a life replaces a disk with one of the same size": [
    "growDisks",
  ],
  "prepares a disk or a key outside Ceph for addBackupTarget": ["addBackupDisk", "createBackupKey"],
  "only fills the cache of apt, which the simulated hosts lack": ["downloadSystemUpdates"],
  "needs a second runtime, which the simulated hosts lack; test/package/broken-updates.test.ts covers it": [
    "tryDaemon",
    "undoUpdate",
  ],
  "starts the same rollout as runUpdate, in the weekly window": ["runAutomaticUpdate"],
  "needs a signed repository and changes no storage; test/package/release-transfer.test.ts covers it": [
    "checkForUpdate",
    "fetchUpdatePackage",
    "readUpdateChannel",
    "setUpdatePolicy",
    "setUpdateSource",
  ],
  "is the first half of replaceDisk, or erases a disk that is no OSD": ["vacateDisk", "wipeDisk"],
};
