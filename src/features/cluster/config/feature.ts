import type { Feature, Handler } from "#node/feature.ts";
import { changeConfigJob, checkConfig, listConfig, showOption } from "./ceph-config.ts";
import { appliedClientConfig, setClientConfig } from "./client-config.ts";
import { keepOlderKey, rekeyClient } from "./client-keys.ts";
import { listLocalClients } from "./connected-clients.ts";
import { configEndpoints } from "./contract.ts";
import {
  encryptionConditions,
  encryptionJob,
  pendingSetting,
  setNetworkEncryption,
  showEncryption,
} from "./encryption.ts";
import { removeFormerLimits } from "./former-recovery-limit.ts";
import { createKernelKey, removeKernelKey } from "./kernel-key.ts";
import { narrowCapabilities } from "./narrow-capabilities.ts";
import { reconcileOlderKeys } from "./older-key-reconciler.ts";
import { clientOptionsReconciler, limitLogs, mendSettings } from "./reconcilers.ts";
import { scrubAtNight } from "./scrub-hours.ts";

const change: Handler<"resetConfig"> = async (request, { cluster, signal, start }) => {
  await checkConfig(cluster, request, signal);
  return start(changeConfigJob, request);
};

/** Options of Ceph and its clients. */
export const feature: Feature<typeof configEndpoints> = {
  endpoints: configEndpoints,
  operationSettings: [pendingSetting],
  jobs: [changeConfigJob, encryptionJob],
  conditions: ({ cluster }) => (cluster === null ? [] : encryptionConditions(cluster)),
  reconcilers: (member) => [
    ...clientOptionsReconciler(member),
    ...limitLogs(member),
    ...mendSettings(member),
    ...scrubAtNight(member),
    ...removeFormerLimits(member),
    ...reconcileOlderKeys(member),
    ...narrowCapabilities(member),
  ],
  handlers: {
    config: ({ secrets }, { cluster, signal }) => listConfig(cluster, signal, secrets === "true"),
    configOption: showOption,
    changeConfig: change,
    resetConfig: change,
    networkEncryption: showEncryption,
    setNetworkEncryption,
    clientConfig: (_, { cluster }) => appliedClientConfig(cluster),
    setClientConfig: ({ key, value, host }, { cluster }) => setClientConfig(cluster, key, value, host),
    resetClientConfig: ({ key, host }, { cluster }) => setClientConfig(cluster, key, null, host),
    rekeyClient,
    keepOlderKey,
    createKernelKey,
    removeKernelKey,
    localClients: (_, { cluster, signal }) => listLocalClients(cluster, signal),
  },
};
