import { notInitialized } from "#api/not-initialized.ts";
import { renewSetting, revokePrefix } from "#control/monitors/rekey.ts";
import { MicrocephError, refuse } from "#errors/microceph-error.ts";
import { spareConsent } from "#features/storage/disks/removing/spare-consent.ts";
import { hostPort } from "#ids/host-port.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Feature, Handler } from "#node/feature.ts";
import { memberFingerprint, namedMembers } from "#node/member/cluster-report.ts";
import { meshStatusOf } from "#node/mesh-status.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { bootstrapJob, checkBootstrap } from "./bootstrap.ts";
import { bootstrapFormedJob, meetsCluster } from "./bootstrap-formed.ts";
import { serviceDependents } from "./bound-services.ts";
import { memberConditions } from "./conditions.ts";
import { type ClusterMember, clusterEndpoints } from "./contract.ts";
import { memberDecisions } from "./decisions.ts";
import { foreignDataGuards } from "./foreign-data.ts";
import { requestKey } from "./formed-cluster.ts";
import { findDisksOfOthers, foundDisksFact } from "./found-disks.ts";
import { inviteMachine, issueToken, listTokens, revokeToken } from "./join-tokens.ts";
import {
  cancelRemoval,
  memberToRemove,
  planRemoval,
  removeMemberJob,
  withNextCommand,
} from "./member-removal.ts";
import { checkMigration, migrateJob } from "./migration.ts";
import { standbyMonitorsReconciler } from "./standby-monitors.ts";
import { takeBack, takeBackJob } from "./take-back.ts";
import { checkTokenJoin, tokenJoinJob } from "./token-join.ts";
import { unrotatedPrefix } from "./unrotated-keys.ts";

/**
 * Changes a member's displayed name. Ceph's daemons and its host bucket keep the handle.
 * Throws NOT_FOUND, AMBIGUOUS_NODE, USAGE, and NAME_TAKEN if another member has that name.
 */
const renameMember: Handler<"renameMember"> = ({ node, name }, { cluster }) => {
  const members = namedMembers(cluster);
  const { id } = resolveNode(node, members);
  const other = members.find((one) => one.id !== id && (one.name === name || one.handle === name));
  if (other !== undefined) {
    throw new MicrocephError("NAME_TAKEN", `${other.name} (${other.id}) already uses the name ${name}`, {
      data: { name, id: other.id },
    });
  }
  cluster.document.setLabels(id, { name });
  cluster.wake("name");
  return { id, name };
};

/** How a cluster is founded, and how members come, move and go. */
export const feature: Feature<typeof clusterEndpoints> = {
  endpoints: clusterEndpoints,
  keptFacts: [foundDisksFact],
  operationSettings: [requestKey, unrotatedPrefix, revokePrefix, renewSetting],
  jobs: [bootstrapJob, bootstrapFormedJob, tokenJoinJob, removeMemberJob, migrateJob, takeBackJob],
  guards: foreignDataGuards,
  conditions: memberConditions,
  decisions: memberDecisions,
  reconcilers: (member) => [...standbyMonitorsReconciler(member), findDisksOfOthers(member)],
  dependents: serviceDependents,
  handlers: {
    bootstrap: (request, { daemon, start, join }) => {
      if (meetsCluster(daemon)) return join(bootstrapFormedJob, request);
      checkBootstrap(daemon, request);
      return start(bootstrapJob, request);
    },
    members: (_, { daemon }) => {
      const { members } = meshStatusOf(daemon);
      const { cluster } = daemon;
      if (members.length === 0 || cluster === null) throw notInitialized(daemon.membership.lifecycle.state);
      return members.map(
        (member): ClusterMember => ({
          name: member.name,
          address: hostPort(member.addresses[0] ?? "", daemon.settings.meshPort),
          role: member.voter ? "voter" : "stand-by",
          fingerprint: memberFingerprint(cluster, member.id as PeerId),
          status: member.presence === "alive" ? "ONLINE" : "UNREACHABLE",
          last_heartbeat: member.lastSeen,
          presence: member.presence,
          maintenance: member.maintenance ?? false,
          leaving: member.leaving ?? false,
        }),
      );
    },
    issueToken: ({ name, expire_after }, { cluster, daemon }) =>
      issueToken(cluster, { name, seconds: expire_after, now: daemon.now() }),
    inviteMachine: (_, { cluster, daemon }) => inviteMachine(cluster, daemon.now()),
    tokens: (_, { cluster }) => listTokens(cluster.document),
    revokeToken: ({ name }, { cluster, daemon }) => {
      revokeToken(cluster, name, daemon.now());
      return { name };
    },
    joinByToken: (request, { daemon, join }) => {
      checkTokenJoin(daemon, request);
      return join(tokenJoinJob, request);
    },
    planRemoval: (request, { daemon, signal }) =>
      planRemoval(daemon, { ...request, ...spareConsent(request) }, signal),
    removeMember: async (request, { daemon, signal, start }) => {
      const { node, dead, force, revoke, disconnect_clients } = request;
      // The job stores the ID, because the name may belong to another member when the job resumes.
      const { id } = memberToRemove(runtimeOf(daemon), request);
      const asked = { node: id, dead, force, revoke, disconnect_clients, ...spareConsent(request) };
      refuse(withNextCommand((await planRemoval(daemon, asked, signal)).refused, node));
      return start(removeMemberJob, asked);
    },
    cancelRemoval: ({ node }, { cluster, signal }) => cancelRemoval(cluster, node, signal),
    takeBack,
    renameMember,
    migrate: (request, { cluster, start }) => {
      checkMigration(cluster, request);
      return start(migrateJob, request);
    },
  },
};
