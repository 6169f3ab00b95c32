import type { PeerId } from "#ids/ids.ts";
import { newestFormat } from "#version/formats.ts";
import {
  type ClusterKey,
  clusterIdOf,
  signWithClusterKey,
  verifyWithClusterKey,
} from "../identity/cluster-key.ts";
import { type FounderClaimRequest, lobbyVersion } from "../lobby/messages.ts";

const domain = "founder-claim";

/** Builds the signed claim that a founder sends to one node. */
export function founderClaim(
  key: ClusterKey,
  name: string,
  founder: PeerId,
  claimed: PeerId,
): FounderClaimRequest {
  return {
    v: lobbyVersion,
    kind: "claim",
    as: "founder",
    format: newestFormat,
    cluster: key.id,
    clusterKey: key.publicKey,
    name,
    signature: signWithClusterKey(key, domain, signedText(key.id, founder, claimed)),
  };
}

/** Whether the claim was signed with the new cluster's key, for this founder and this node. */
export function isFounderClaimProved(
  request: FounderClaimRequest,
  founder: PeerId,
  claimed: PeerId,
): boolean {
  try {
    if (clusterIdOf(request.clusterKey) !== request.cluster) return false;
  } catch {
    return false;
  }
  const text = signedText(request.cluster, founder, claimed);
  return verifyWithClusterKey(request.clusterKey, domain, text, request.signature);
}

function signedText(cluster: string, founder: PeerId, claimed: PeerId): string {
  return `${cluster}\0${founder}\0${claimed}`;
}
