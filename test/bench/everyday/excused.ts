/** The routes that the benchmark `everyday` does not time, by reason. */
export const excused: Readonly<Record<string, string>> = {
  "they form the cluster or change its members, which the benchmarks `formation` and `join` time": `
    addStaticPeer removeStaticPeer approve deny setAdmission endFounding settleFounding join release bootstrap
    issueToken inviteMachine revokeToken joinByToken removeMember cancelRemoval takeBack renameMember migrate
    bootstrapCeph setPlacement clearPlacement adoptCluster planTakeOver takeOver planMoveIn moveIn`,
  "they change disks or the placement of data, so their time depends on the amount of data": `
    planFailureDomain setFailureDomain setZone removeDisk planDiskReplacement planDiskClass setDiskClass
    planDiskGrowth growDisks adoptDisks replaceDisk confirmReplacement vacateDisk wipeDisk cancelDiskRemoval
    addDisks planPoolClass setPoolClass planConversion convertPools setReplicas importShare restoreRepository`,
  "they need a fault": `
    reset planRecovery recover planMonitorRebuild rebuildMonitors recoverFileSystem giveUpData acceptLosses
    checkDiskKeys unblock planRollbackRecovery recoverFromRollback repairCopies acceptDisk locateDisk
    archiveCrashes raiseFullRatio restoreFullRatio releaseHolds restore cancelJob failedImport`,
  "they start, stop or update daemons or hosts": `
    maintenance shutDownCluster cancelShutdown changeNetworks checkUpgrade upgrade rotateKeys restartService
    planRollout runUpdate rollOutPackage undoUpdate rebootCluster cancelRollout runAutomaticUpdate restartOsd
    stopOsd startOsd rotateOsdKey enableCounted disableCounted enableGateway planGatewayStorage disableGateway
    setGatewayCertificate enableNfs disableNfs enableSmb disableSmb suggestVirtualIp enableIngress disableIngress
    enableDashboard disableDashboard enablePrometheus disablePrometheus setNetworkEncryption openPage closePage`,
  "they need a second site or an outside server": `
    enableMirror disableMirror enableFileMirror disableFileMirror fileProgress enableFileReplication
    disableFileReplication exportCluster importRemote removeRemote enableReplication disableReplication
    configureReplication resyncReplication promoteSite demoteSite checkForUpdate setUpdateSource offerPackage
    readUpdateChannel fetchUpdatePackage downloadSystemUpdates addAlertChannel removeAlertChannel
    testAlertChannels silenceAlerts`,
  "only members call them, as a step of other work": `
    exchangeAlertState storeAlertDestination exchangePageState redeemPageLink recordPermit shutdownStep
    rekeyOsdLive rekeyOsd rekeyService tryDaemon restartInTurn restartForRollout recordRollout updateFileChunk
    probeService prepareMove takeSmbRecords virtualIpConnections createUserOnLeader`,
  "they are benchmarks themselves": "bench benchDisk benchLink benchListen",
  "they set something up once, or change one setting of the cluster": `
    setSetting resetSetting setMemoryBudget resetMemoryBudget createPageAuthority replacePageAuthority setLanName
    disableLanName setUpdatePolicy changeConfig resetConfig setClientConfig resetClientConfig rekeyClient
    setting keepOlderKey createKernelKey removeKernelKey setLogLevel createPool removePool createFileSystem
    removeFileSystem createFolder createExport removeExport setHomeFolders addBackupTarget addBackupDisk
    createBackupKey removeBackupTarget removeBackupDisk setBackupCredentials setBackupPassphrase backup`,
  "it needs a file that an SMB client has deleted": "undeleteFile",
  "they would delete what other cases read": "purgeSnapshots forgetBackupSources removeImage",
  "they concern one image, which is rarely enlarged or deleted": "growImage planImageRemoval",
  "it needs a secret from an earlier reply, and does the work of `createS3Key` in reverse": "removeS3Key",
};
