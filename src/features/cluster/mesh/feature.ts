import { unchangedIf } from "#api/contract/outcome.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { withFailedSystemDisks } from "#features/cluster/services/system-disk/watch.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, run, say } from "#health/text.ts";
import { fingerprintWords } from "#mesh/identity/fingerprint.ts";
import { conflictConditions } from "#node/conflicts.ts";
import { candidate, discoveredNodes } from "#node/discovered-nodes.ts";
import type { Feature } from "#node/feature.ts";
import { settleFounding } from "#node/member/admission/founding-period.ts";
import { withoutKnownClusters } from "#node/member/admission/known-clusters.ts";
import { admissionOf, currentAdmissionPlan } from "#node/member/cluster-report.ts";
import { checkFormatSetting, formatSetting } from "#node/member/formats/format-plan.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import { checkSetting } from "#node/member/losses.ts";
import { limitVoters, settingsOf, votersSetting } from "#node/member/voting/electorate.ts";
import { meshStatusOf } from "#node/mesh-status.ts";
import { interfaceProblem } from "#node/network/chosen-interfaces.ts";
import { parsePeer } from "#node/network/static-peers.ts";
import type { NodeContext } from "#node/node-context.ts";
import { openWindow } from "#node/node-reset.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import type { SavedSetting } from "#node/saved-settings.ts";
import type { DaemonSettings } from "#node/settings.ts";
import type { AdmissionMode } from "#state/document/admission-policy.ts";
import { admissionPeriodPlanner } from "./admission-period.ts";
import { meshEndpoints, type NamedNodes } from "./contract.ts";
import { confirmedEntry, endFounding, unconfirmedFounders } from "./founders.ts";

interface Mistake {
  readonly name: string;
  readonly reason: string;
}

const settingIgnored = defineCondition<Mistake>({
  code: "SETTING_IGNORED",
  severity: "warning",
  isLocal: true,
  problem: ({ name, reason }) => say`microcephd on ${name} ignores a setting: ${reason}`,
  advice: ({ name }) => say`correct the setting, and then on ${name} ${run("restartDaemon")}`,
});

const interfaceUnusable = defineCondition<Mistake>({
  code: "INTERFACE_UNUSABLE",
  severity: "warning",
  isLocal: true,
  problem: ({ name, reason }) => say`on ${name}, ${reason}`,
  advice: ({ name }) =>
    say`connect the interface, or correct the setting and ${mayRun("restartDaemon")} on ${name}`,
});

/** Mistakes in this node's own settings. */
function settingsConditions({ name, mistakes = [], interfaces }: DaemonSettings): Condition[] {
  const problem = interfaceProblem(interfaces);
  return [
    ...mistakes.map((reason) => settingIgnored.raise({ name, reason })),
    ...(problem === null ? [] : [interfaceUnusable.raise({ name, reason: problem })]),
  ];
}

const dayMs = 86_400_000;

/** Discovery, admission and the cluster's settings. */
export const feature: Feature<typeof meshEndpoints> = {
  endpoints: meshEndpoints,
  entries: [confirmedEntry],
  conditions: (node, { conflicts }) => [
    ...(conflicts.length === 0 ? [] : currentConflicts(node)),
    ...settingsConditions(node.settings),
  ],
  decisions: (member) => ({ planners: { admissionPeriod: admissionPeriodPlanner(member) } }),
  savedSettings: (saved, node) => savedAdmission(saved.admission, admissionOf(runtimeOf(node)).mode),
  handlers: {
    mesh: (_, { daemon }) => withFailedSystemDisks(daemon, meshStatusOf(daemon)),
    approve: ({ nodes, all }, { cluster }) => {
      const chosen = all
        ? discoveredNodes(cluster).filter(({ stage }) => stage !== "denied")
        : nodes.map((text) => candidate(cluster, text));
      for (const { id } of chosen) cluster.document.approve(id);
      cluster.wake("approval");
      return named(chosen);
    },
    deny: ({ node }, { cluster }) => {
      const chosen = candidate(cluster, node);
      cluster.document.deny(chosen.id);
      cluster.wake("denial");
      return named([chosen]);
    },
    admission: (_, { cluster }) => admissionOf(cluster),
    setAdmission: ({ mode, forSeconds, forever }, { cluster, daemon }) => {
      const lasts = mode !== "auto" || forever === true;
      const ms = forSeconds === undefined ? dayMs : forSeconds * 1000;
      const until = lasts ? null : new Date(daemon.now() + ms).toISOString();
      const before = admissionOf(cluster);
      cluster.document.setAdmission(mode, until, { isChosen: mode === "auto" });
      cluster.wake("admission");
      return { ...admissionOf(cluster), ...unchangedIf(mode !== "auto" && mode === before.mode) };
    },
    founding: (_, { daemon: { cluster } }) => ({ founders: cluster && unconfirmedFounders(cluster) }),
    endFounding: ({ confirmed }, { cluster, signal }) => endFounding(cluster, confirmed, signal),
    settleFounding: async (_, { cluster, signal }) => {
      await settleFounding(cluster, signal);
      return {};
    },
    staticPeers: (_, { daemon }) => daemon.staticPeers.list(),
    addStaticPeer: ({ address }, { daemon }) => {
      daemon.staticPeers.add(parsePeer(address, daemon.settings.lobbyPort));
      daemon.membership.refreshStaticPeers();
      return daemon.staticPeers.list();
    },
    removeStaticPeer: ({ address }, { daemon }) => {
      const peer = parsePeer(address, daemon.settings.lobbyPort);
      if (!daemon.staticPeers.remove(peer)) {
        // No button: the page has no list of added addresses.
        throw new MicrocephError("NOT_FOUND", `${address} was not added by \`microceph mesh add\``, {
          hint: "Run `microceph mesh peers` to see the added addresses.",
        });
      }
      daemon.membership.refreshStaticPeers();
      return daemon.staticPeers.list();
    },
    settings: (_, { cluster }) => settingsOf(cluster),
    setting: ({ key }, { cluster }) => {
      const value = settingsOf(cluster)[key];
      if (value === undefined)
        throw new MicrocephError("NOT_FOUND", `the setting ${key} is not set`, {
          // No button: the page has no list of these settings.
          hint: "Run `microceph mesh setting list` to see the settings that are set.",
        });
      return { key, value };
    },
    setSetting: async ({ key, value }, { cluster, signal }) => {
      checkSetting(key, value);
      if (key === formatSetting) checkFormatSetting(value, formatOf(cluster));
      if (key === votersSetting) await limitVoters(cluster, value, signal);
      else cluster.document.setSetting(key, value);
      return { key, value };
    },
    resetSetting: async ({ key }, { cluster, signal }) => {
      if (key === votersSetting) await limitVoters(cluster, null, signal);
      else cluster.document.setSetting(key, null);
      return settingsOf(cluster);
    },
    fingerprint: (_, { daemon }) => {
      const status = daemon.membership.status();
      const id = daemon.identity.peerId;
      const own = status.cluster;
      const clusters = own === null ? status.clusters : [own];
      return {
        id,
        name: daemon.settings.name,
        fingerprints: clusters.map((cluster) => ({
          cluster: { id: cluster.id, name: cluster.name },
          words: fingerprintWords(cluster.publicKey, id),
        })),
      };
    },
    join: async ({ cluster }, { daemon }) => {
      daemon.membership.join(cluster);
      await openWindow(daemon.settings.stateDir);
      return meshStatusOf(daemon).self;
    },
    release: (_, { daemon }) => {
      daemon.membership.release();
      return meshStatusOf(daemon).self;
    },
  },
};

function currentConflicts({ membership, cluster }: NodeContext): Condition[] {
  const admission = cluster && currentAdmissionPlan(cluster);
  return conflictConditions(
    withoutKnownClusters(cluster, [...membership.status().conflicts, ...(admission?.conflicts ?? [])]),
    admission?.pending,
  );
}

function named(peers: readonly { id: string; name: string; fingerprint: string }[]): NamedNodes {
  return peers.map(({ id, name, fingerprint }) => ({ id, name, fingerprint }));
}

/** Warns if the data of a cluster that restricted admission is restored to a cluster that admits every node. */
export function savedAdmission(saved: AdmissionMode, present: AdmissionMode): SavedSetting[] {
  if (saved === "auto" || present !== "auto") return [];
  const skipped = `any node on your network can currently join this cluster and read all its data. The former cluster did not allow that. Once all your own hosts have joined, run \`microceph mesh admission ${saved}\``;
  return [{ source: "admission", skipped }];
}
