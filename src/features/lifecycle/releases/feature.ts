import { isDeepStrictEqual } from "node:util";
import { unchangedIf } from "#api/contract/outcome.ts";
import { defineJob } from "#node/define-job.ts";
import type { Feature } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { ownArchitecture } from "#version/architecture.ts";
import { adoptPublisher, setPolicy, setSource } from "./change-settings.ts";
import { checkSource, dailyCheck } from "./check.ts";
import { checkRequest, releaseEndpoints } from "./contract.ts";
import { distribute, obtainRelease } from "./distribution.ts";
import { fetchJob, fileStoreOf, hourlyPruning } from "./local-package.ts";
import { nextRelease, updateOffer } from "./offer.ts";
import { offerJob } from "./offer-package.ts";
import { isDirectory } from "./origins.ts";
import { PackageServer } from "./package-server.ts";
import { readChannel } from "./read-channel.ts";
import { checkEntry, packagesEntry } from "./records.ts";
import { savedUpdateSettings } from "./saved-settings.ts";
import { declinedEntry, policyEntry, requireSource, sourceEntry, sourceOf } from "./settings.ts";

const checkJob = defineJob({
  kind: "update-check",
  topic: null,
  request: checkRequest,
  result: releaseEndpoints.checkForUpdate.result,
  needs: "member",
  async run({ download }, work) {
    const { cluster, signal, report } = work;
    if (download) {
      const build = await obtainRelease(work);
      const behind = nextRelease(cluster).behind.map(({ id }) => id);
      await distribute(
        work,
        build,
        namedMembers(cluster).filter(({ id }) => behind.includes(id)),
      );
    } else {
      report(0, "checking for a new release");
      await checkSource(cluster, signal);
    }
    const { refusal, behind } = nextRelease(cluster);
    if (refusal !== null && behind.length === 0) throw refusal;
    return updateOffer(cluster);
  },
});

/** Finds signed releases, and passes their packages between the members (docs/design/updates.md). */
export const feature: Feature<typeof releaseEndpoints> = {
  endpoints: releaseEndpoints,
  entries: [policyEntry, sourceEntry, declinedEntry, checkEntry, packagesEntry],
  onFounding: adoptPublisher,
  jobs: [checkJob, fetchJob, offerJob],
  resident: PackageServer,
  reconcilers: (member) => [dailyCheck(member), hourlyPruning(member)],
  savedSettings: (saved, node) => savedUpdateSettings(saved, runtimeOf(node)),
  dependents: (cluster, { name }) => {
    const location = sourceOf(cluster)?.location;
    return location !== undefined && isDirectory(location)
      ? [`Updates come from the directory ${location}. If only ${name} has it, move it to another member.`]
      : [];
  },
  handlers: {
    updateOffer: (_, { cluster }) => updateOffer(cluster),
    checkForUpdate: (request, { cluster, join }) => {
      requireSource(cluster);
      return join(checkJob, request);
    },
    setUpdatePolicy: (changes, { cluster }) => {
      const before = updateOffer(cluster);
      setPolicy(cluster, changes);
      const offer = updateOffer(cluster);
      return { ...offer, ...unchangedIf(isDeepStrictEqual(offer, before)) };
    },
    setUpdateSource: (request, { cluster }) => {
      setSource(cluster, request);
      return updateOffer(cluster);
    },
    offerPackage: (request, { join }) => join(offerJob, request),
    readUpdateChannel: ({ source, channel }, { cluster, signal }) =>
      readChannel(source, channel, cluster.options.settings.stateDir, signal),
    fetchUpdatePackage: (request, { join }) => join(fetchJob, request),
    updateFiles: async (_, { cluster }) => ({
      architecture: ownArchitecture,
      files: await fileStoreOf(cluster).names(),
    }),
    updateFileChunk: async ({ name, offset }, { cluster }) => ({
      data: (await fileStoreOf(cluster).chunk(name, offset)).toString("base64"),
    }),
  },
};
