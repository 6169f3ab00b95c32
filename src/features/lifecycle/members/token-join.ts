import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import type { ResultOf } from "#api/contract/endpoint.ts";
import type { Shape } from "#api/contract/shape.ts";
import { isDeferred } from "#control/monitors/origin.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { installOffered } from "#features/lifecycle/releases/offered-package.ts";
import { hashOfToken, tokenIdOf } from "#mesh/identity/token-proof.ts";
import { defineJob, type NodeWork, type Remembers } from "#node/define-job.ts";
import { openTokens } from "#node/member/admission/token-use.ts";
import { memberById, namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { chooseAddress } from "#node/network/chosen-address.ts";
import { assertOwnAddress, interfaceFacts } from "#node/network/interface-facts.ts";
import type { StaticPeer } from "#node/network/static-peers.ts";
import type { NodeContext } from "#node/node-context.ts";
import { openWindow } from "#node/node-reset.ts";
import { waitAtMost } from "#node/wait-at-most.ts";
import { checkFresh } from "./bootstrap.ts";
import { clusterEndpoints, tokenJoinRequest } from "./contract.ts";
import { acceptedBootstrap } from "./formed-cluster.ts";
import { lobbiesIn, readToken, type TokenContent } from "./join-tokens.ts";
import { knowsStandbyMonitors, listStandbyMonitors } from "./standby-monitors.ts";

type TokenJoin = Shape<typeof tokenJoinRequest>;

/** Addresses that this job has added: of those that an operator added it takes none away. */
const memorySchema = z.object({ added: z.array(z.object({ address: z.string(), port: z.int() })) });

/** Milliseconds for which a token that no member knows is shown again: what one member was told takes a moment. */
const unknownMs = 15_000;
/** A machine without a terminal cannot abandon a pasted line, so the wait for the first answer ends by itself. */
const lineAnswerMs = 300_000;
/** An unreachable address in a token delays the join by at most this long. */
const keyCheckMs = 1_000;
/** How long a new member waits for its ceph.conf. The join succeeds without it, because Ceph may be down. */
const configurationMs = 15_000;
/** How long a new member waits for the other members' addresses. A member that is offline may never have published any. */
const addressesMs = 5_000;

/** Refuse at once what could not be; who is in under this name already is in. Throws USAGE, ALREADY_INITIALIZED. */
export function checkTokenJoin(daemon: NodeContext, { token, microcephIp }: TokenJoin): void {
  const content = readToken(token);
  if (microcephIp !== undefined) {
    assertOwnAddress(interfaceFacts(daemon.settings.interfaces), microcephIp);
  }
  const { state } = daemon.membership.lifecycle;
  if (state === "fresh" || state === "claimed" || state === "founding") return;
  const { cluster } = daemon;
  if (state !== "removed" && cluster?.options.cluster.id === content.cluster) {
    if (content.keepsName || hasName(cluster, content.name) || mayTakeName(cluster, content.name)) return;
  } else if (state === "member" && content.keepsName) {
    throw new MicrocephError("ALREADY_INITIALIZED", "this node is a member of another cluster", {
      hint: "`microceph mesh status` shows that cluster. To move the node, run `microceph cluster leave`, and paste the line again.",
    });
  }
  checkFresh(daemon);
}

function hasName(cluster: KnowsMembers, name: string): boolean {
  const own = memberById(cluster, cluster.self);
  return own?.name === name || own?.handle === name;
}

/**
 * The job of `cluster join`: show the token to a member and wait to be claimed. It may be shown again by the same
 * node, so the job may be run again after a crash.
 */
export const tokenJoinJob = defineJob({
  kind: "cluster.join",
  request: tokenJoinRequest,
  result: clusterEndpoints.joinByToken.result,
  memory: memorySchema,
  needs: "node",
  run: joinByToken,
});

async function joinByToken(
  { token, microcephIp, availabilityZone, package: offered }: TokenJoin,
  tools: NodeWork & Remembers<z.infer<typeof memorySchema>>,
): Promise<ResultOf<typeof clusterEndpoints.joinByToken>> {
  const { daemon } = tools;
  const content = readToken(token);
  if (offered !== undefined) await installOffered(offered, tools);
  const { membership, staticPeers } = daemon;
  const lobbies = lobbiesIn(content, daemon.settings.lobbyPort);
  const isKnown = ({ address, port }: StaticPeer): boolean =>
    staticPeers.list().some((peer) => peer.address === address && peer.port === port);
  const { added } = tools.memory ?? {
    added: lobbies.filter((peer) => !isKnown(peer)),
  };
  const forget = (): void => {
    for (const peer of added) staticPeers.remove(peer);
    membership.refreshStaticPeers();
  };
  if (membership.lifecycle.state !== "member") {
    if (microcephIp !== undefined) chooseAddress(daemon.store, microcephIp);
    tools.remember({ added });
    // Until it is a member, where no multicast goes.
    for (const peer of added) staticPeers.add(peer);
    membership.refreshStaticPeers();
    membership.join(content.cluster);
    await checkOwnKey(tools);
    try {
      await shown(content, lobbies, tools);
    } catch (error) {
      // It is as if nobody had asked: neither bound to that cluster nor looking for it.
      if (isMicrocephError(error, "TOKEN_REFUSED") || isMicrocephError(error, "PEER_UNREACHABLE")) {
        forget();
        chooseAddress(daemon.store, undefined);
        membership.joinAny();
      }
      throw error;
    }
  } else if (daemon.cluster?.options.cluster.id === content.cluster) {
    const { cluster } = daemon;
    // A line that was pasted on a member by mistake still admits the machine that it was meant for.
    if (!content.keepsName) {
      const isNamed = (): boolean =>
        spendToken(cluster, content, daemon.now()) || hasName(cluster, content.name);
      await waitAtMost(unknownMs, isNamed, tools);
      if (!hasName(cluster, content.name)) throw rejected();
    }
    membership.join(content.cluster);
    if (microcephIp !== undefined) chooseAddress(daemon.store, microcephIp);
  }
  while (membership.lifecycle.state !== "member" || daemon.cluster === null) {
    const outdated = membership.outdatedMembersReason(content.cluster);
    tools.report(60, outdated ?? "waiting for a member to admit this node");
    await daemon.events.next(tools.signal, 1_000);
  }
  forget();
  const { cluster } = daemon;
  if (cluster.options.cluster.id !== content.cluster) {
    throw new MicrocephError("ALREADY_INITIALIZED", "this node joined another cluster in the meantime");
  }
  // Otherwise this member could not rejoin by itself after it has lost its local state.
  await openWindow(daemon.settings.stateDir);
  if (availabilityZone !== undefined) {
    cluster.document.setLabels(daemon.identity.peerId, { zone: availabilityZone });
  }
  // Admitted before it was asked to join, it has told its daemons another address.
  if (microcephIp !== undefined) await cluster.deps.cephNode.rewriteConf();
  await cluster.reconcilers.settleFacts();
  // Scripts read ceph.conf as soon as the command returns.
  const isConfigured = (): boolean =>
    cluster.deps.cephNode.access !== null || isDeferred(cluster.journal.entries());
  await waitAtMost(configurationMs, isConfigured, tools);
  await waitAtMost(addressesMs, () => knowsStandbyMonitors(cluster), tools);
  await listStandbyMonitors(cluster);
  const ownName = content.keepsName && (memberById(cluster, cluster.self)?.name ?? daemon.settings.name);
  return { cluster: content.cluster, name: ownName ?? content.name };
}

/**
 * Without multicast, a token's addresses are a clone's first chance to meet the member that has the same key. The
 * daemon then restarts with a new key and runs this job again, so the token must not be spent on the old key.
 */
async function checkOwnKey({ daemon: { duplicates, events }, signal }: NodeWork): Promise<void> {
  await Promise.race([duplicates.scan(), delay(keyCheckMs, undefined, { ref: false })]);
  while (duplicates.isReplacingKey) await events.next(signal, 1_000);
}

/** Until a member honours it. Throws TOKEN_REFUSED or PEER_UNREACHABLE. */
async function shown(token: TokenContent, lobbies: readonly StaticPeer[], tools: NodeWork): Promise<void> {
  const { cluster, secret } = token;
  const { daemon, signal } = tools;
  let refusedSince: number | null = null;
  const begin = daemon.steadyNow();
  for (;;) {
    const showing = { lobbies, cluster, secret, at: daemon.now(), signal };
    const outcome = await daemon.membership.presentToken(showing);
    if (outcome === "honoured") return;
    if (outcome === "closed") {
      throw new MicrocephError(
        "TOKEN_REFUSED",
        "admission to the cluster is closed: run `microceph mesh admission approve` on a member, then join again",
      );
    }
    const now = daemon.steadyNow();
    if (outcome === "refused") {
      refusedSince ??= now;
      if (now - refusedSince >= unknownMs) throw rejected();
      tools.report(20, "the cluster does not know the token yet; retrying");
    } else {
      refusedSince = null;
      const addresses = lobbies.map(({ address }) => address).join(", ");
      if (token.keepsName && now - begin >= lineAnswerMs) {
        throw new MicrocephError(
          "PEER_UNREACHABLE",
          `no member at ${addresses} could accept the line's token`,
          {
            hint: "Check that the cluster works, and that this machine is in its network. Then use a new line.",
          },
        );
      }
      tools.report(10, `waiting for an answer from a member that can accept the token; trying ${addresses}`);
    }
    await daemon.events.next(signal, 1_000);
  }
}

function rejected(): MicrocephError {
  return new MicrocephError(
    "TOKEN_REFUSED",
    "the cluster rejected the token: it is unknown, used, revoked or expired",
  );
}

// `cluster join` on a node that the cluster has already admitted without a token.

/**
 * Whether this member may still take the name of a token. That is so in a cluster that formed before a script could
 * name its nodes, as long as the member has neither a given name nor an OSD.
 */
function mayTakeName(cluster: KnowsMembers, name: string): boolean {
  return (
    acceptedBootstrap(cluster.journal.entries()) !== undefined &&
    cluster.document.view().labels[cluster.self]?.name === undefined &&
    osdsOf(cluster, cluster.self).length === 0 &&
    !namedMembers(cluster).some((member) => member.name === name || member.handle === name)
  );
}

/** Takes the token's name and marks the token as used. @returns false if this member knows no such unused token */
function spendToken(
  { document, self }: Pick<MemberContext, "document" | "self">,
  { name, secret }: Pick<TokenContent, "name" | "secret">,
  now: number,
): boolean {
  const open = openTokens(document, name, now);
  const own = open.find(([id, { hash }]) => id === tokenIdOf(secret) && hash === hashOfToken(secret));
  if (own === undefined) return false;
  const [id, { at: _at, by: _by, ...token }] = own;
  document.setLabels(self, { name });
  document.setToken(id, { ...token, used: { peer: self, at: new Date(now).toISOString() } });
  for (const [other] of open) if (other !== id) document.setToken(other, null);
  return true;
}
