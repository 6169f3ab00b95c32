import { daemonPid } from "#ceph/daemons/deps.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { deployedDaemons } from "#control/services/placed-daemons.ts";
import { desiredSpec } from "#control/services/service-kind.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { certificateKey } from "#features/cluster/certificates/gateway-store.ts";
import { publishedPrograms } from "#features/cluster/restarts/member-programs.ts";
import { gatewayFaultConditions } from "#features/cluster/restarts/version-conditions.ts";
import { mayRun, run, say } from "#health/text.ts";
import type { Feature } from "#node/feature.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { placedReport } from "#node/services/placed-report.ts";
import { disablePlaced } from "#node/services/placed-services.ts";
import { serviceJob } from "#node/services/service-job.ts";
import { assertPackages } from "#node/services/service-packages.ts";
import { CertificateExpiry } from "./certificate-expiry.ts";
import { CertificateRenewal } from "./certificate-renewal.ts";
import { awaitCertificate } from "./certificate-wait.ts";
import { garbageReconciler } from "./collect-garbage.ts";
import { configureBucket } from "./configure-bucket.ts";
import { configureGateways, setCertificate } from "./configure-gateways.ts";
import { s3Endpoints } from "./contract.ts";
import { createBucket } from "./create-bucket.ts";
import { existingStorageNotes, planGatewayStorage } from "./gateway-storage.ts";
import { s3Kind } from "./kind.ts";
import { lockGuards } from "./pool-guard.ts";
import { radosgwAdminOf } from "./radosgw-admin.ts";
import { relayFact } from "./relay-facts.ts";
import { relayConditions, relayReconcilers } from "./relays.ts";
import { checkBucketRemoval, removeBucketJob } from "./remove-bucket.ts";
import { removeS3UserJob, s3UsersOf } from "./s3-users.ts";
import { checkBucketSetup, setUpBucketJob } from "./set-up-bucket.ts";
import { digestsOf } from "./spec.ts";
import { abortUploads, describeBucket, measureUploads } from "./uploads.ts";
import { tagZonePools } from "./zone-pools.ts";

const callTimeoutMs = 30_000;

/**
 * Tags the zones' pools once after microcephd has started, so that they are tagged before this member creates, repairs
 * or restores a gateway's key. It tags them again whenever this node's gateway has started, because that is when a
 * gateway begins to use a pool that the operator has added to its zone.
 */
const reconcilePoolTags: ReconcilerFactory = (member) => {
  const { cephNode } = member.deps;
  let checked: { readonly gatewayPid: number | null } | null = null;
  const run = async (signal: AbortSignal): Promise<void> => {
    const ceph = cephNode.commands;
    if (ceph === null || !member.cephView.answers || isGuest(member.journal.entries())) return;
    const gatewayPid = await daemonPid(cephNode.deps, "rgw", member.handle);
    if (checked?.gatewayPid === gatewayPid) return;
    try {
      await tagZonePools(cephNode.deps, ceph, { deadlineMs: callTimeoutMs, signal });
    } catch (error) {
      // A member without the package radosgw leaves the task to the gateways' hosts.
      if (!isMicrocephError(error, "MISSING_PROGRAM")) throw error;
    }
    checked = { gatewayPid };
  };
  return [
    { triggers: [], failureMessage: "could not check the application tags of the S3 zones' pools yet", run },
  ];
};

/** The S3 gateways, their users and their buckets. */
export const feature: Feature<typeof s3Endpoints> = {
  endpoints: s3Endpoints,
  jobs: [removeS3UserJob, setUpBucketJob, removeBucketJob],
  awaitRestarts: awaitCertificate,
  services: [s3Kind],
  guards: lockGuards,
  reconcilers: (member) => [
    ...reconcilePoolTags(member),
    ...relayReconcilers(member),
    garbageReconciler(member),
  ],
  keptFacts: [relayFact],
  resident: [CertificateExpiry, CertificateRenewal],
  conditions: (node) => {
    const { cluster } = node;
    if (cluster === null) return [];
    const hosts = deployedDaemons(s3Kind, cluster.journal.entries()).map(({ handle }) => handle);
    const programs = publishedPrograms(cluster).filter(({ handle }) => hosts.some((host) => host === handle));
    return [
      ...gatewayFaultConditions(programs),
      ...relayConditions(cluster),
      ...node.resident(CertificateExpiry).conditions(),
      ...node.resident(CertificateRenewal).conditions(),
    ];
  },
  monitorRecords: (services) => {
    const spec = desiredSpec(s3Kind, services);
    return (spec === null ? [] : digestsOf(spec)).map((digest) => ({
      name: certificateKey(digest),
      title: say`the certificate of the S3 gateways, so no gateway can move`,
      advice: say`If it was your own certificate, ${mayRun("setGatewayCertificate")}. Otherwise, ${run("renewGatewayCertificate")}`,
    }));
  },
  handlers: {
    gateways: (_, { cluster }) => placedReport(cluster, s3Kind),
    planGatewayStorage: async (request, { cluster, signal }) => {
      const call = { deadlineMs: 30_000, signal };
      const plan = await planGatewayStorage(cluster, request, call);
      if (plan !== null) return plan.summary === undefined ? {} : { storage: plan.summary };
      const notes = await existingStorageNotes(commandsOf(cluster), request, call);
      return notes.length === 0 ? {} : { notes };
    },
    enableGateway: async (request, { cluster, daemon, signal, start }) => {
      await assertPackages(cluster, s3Kind, request, signal);
      return start(serviceJob, await configureGateways(daemon, request, signal));
    },
    setGatewayCertificate: async (request, { daemon, signal, start }) =>
      start(serviceJob, await setCertificate(daemon, request, signal)),
    disableGateway: (request, { daemon, start }) => start(serviceJob, disablePlaced(daemon, s3Kind, request)),
    s3Users: (_, call) => s3UsersOf(call).list(),
    createS3User: ({ name, display_name, swift }, call) =>
      s3UsersOf(call).create(name, display_name ?? name, swift),
    s3User: ({ user }, call) => s3UsersOf(call).get(user),
    createS3Key: ({ user, type }, call) => {
      const users = s3UsersOf(call);
      return type === "swift" ? users.newSwiftKey(user) : users.addKey(user);
    },
    removeS3Key: ({ user, access_key }, call) => s3UsersOf(call).removeKey(user, access_key),
    removeS3User: async ({ user, purge_data }, call) => {
      await s3UsersOf(call).checkRemoval(user, purge_data);
      return call.start(removeS3UserJob, { user, purgeData: purge_data });
    },
    s3Buckets: (_, call) => s3UsersOf(call).buckets(),
    createS3Bucket: async ({ set_up: setsUp, ...request }, call) => {
      if (!setsUp) return createBucket(s3UsersOf(call), request, call.signal);
      await checkBucketSetup(request, call);
      return call.join(setUpBucketJob, request);
    },
    s3Bucket: ({ bucket }, call) => describeBucket(call, bucket),
    abortS3Uploads: async ({ bucket, confirmed }, call) => ({
      aborted: await abortUploads(call, bucket, confirmed),
    }),
    configureS3Bucket: ({ bucket, ...change }, call) =>
      configureBucket(
        { run: radosgwAdminOf(call), users: s3UsersOf(call), signal: call.signal },
        bucket,
        change,
      ),
    removeS3Bucket: async ({ bucket, purge_data, instance }, call) => {
      const removal = await checkBucketRemoval(radosgwAdminOf(call), bucket, purge_data, (stats) =>
        measureUploads(call, stats),
      );
      if (instance === undefined || instance === removal.marker) return call.start(removeBucketJob, removal);
      throw new MicrocephError(
        "NAME_TAKEN",
        `nothing was deleted, because ${bucket} is now the name of another bucket`,
        {
          hint: "Check what that bucket contains, and then begin again.",
        },
      );
    },
  },
};
