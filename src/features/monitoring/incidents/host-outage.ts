// The symptoms and incidents that the outage of a host explains.

import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { isElecting } from "#features/cluster/mesh/election.ts";
import { slowPings, slowRequests } from "#health/ceph-checks.ts";
import { type Condition, withCodes } from "#health/condition.ts";
import { say, type Text, worded } from "#health/text.ts";
import {
  checksOfDaemon,
  checksOfOsd,
  fileSystemEffect,
  notAnswering,
  serviceEffect,
  servingNodes,
} from "./service-effect.ts";
import { cephNoticesMs, type Situation } from "./situation.ts";

export const noMonitors = ["NO_ANSWER", "MONITORS_SILENT"];

export function hostId({ handle }: MemberStatus): string {
  return `host:${handle}`;
}

export function osdSymptoms(
  { symptoms }: Situation,
  disks: readonly { readonly osd: number }[],
): Condition[] {
  return withCodes(symptoms, ...checksOfOsd, "OSD_STOPPED").filter(
    ({ subject: { daemon } }) => daemon === undefined || disks.some(({ osd }) => daemon === `osd.${osd}`),
  );
}

/** Everything that follows when the Ceph daemons of these members are down. */
export function outageOf(
  situation: Situation,
  members: readonly MemberStatus[],
): { explains: Condition[]; absorbs: string[]; services: Text[] } {
  const { symptoms, mesh, now } = situation;
  if (members.length === 0) return { explains: [], absorbs: [], services: [] };
  const isTheirs = (member: string | null | undefined): boolean => members.some(({ id }) => id === member);
  const disks = situation.disks.filter(({ member }) => isTheirs(member));
  const kinds = members.flatMap(({ services }) => services);
  // The monitors elect a new leader, and the voters too, in the first seconds after a host has failed.
  const isRecent = members.some(
    ({ lastSeen }) => lastSeen !== null && now - Date.parse(lastSeen) < cephNoticesMs,
  );
  const codes = [
    "MEMBER_FAILED",
    ...slowRequests,
    ...slowPings,
    ...kinds.flatMap((kind) => checksOfDaemon[kind] ?? []),
    ...(kinds.includes("mon") ? ["MON_DOWN", "MONITORS_FEW"] : []),
    ...(kinds.includes("mon") && isRecent ? ["NO_ANSWER"] : []),
    ...(isElecting(mesh) ? ["QUORUM_LOST"] : []),
  ];
  return {
    explains: [
      ...withCodes(symptoms, ...codes),
      ...(disks.length > 0 ? osdSymptoms(situation, disks) : []),
      ...withCodes(symptoms, notAnswering).filter(({ subject }) => isTheirs(subject.member?.id)),
    ],
    absorbs: [
      ...disks.map(({ osd }) => `osd:${osd}`),
      ...members.flatMap(({ handle, services }) =>
        services.filter((kind) => kind !== "osd").map((kind) => `service:${kind}:${handle}`),
      ),
    ],
    services: [
      ...situation.services
        // A gateway is removed from a failed host before its successor starts, and is offline in between.
        .filter(({ nodes, isStarting }) => isStarting || nodes.some(({ id }) => isTheirs(id)))
        .map((one) => {
          const effect = serviceEffect(situation, one);
          // The page names only the services that users miss.
          return servingNodes(situation, one).length === 0 ? effect : worded(effect, say``);
        }),
      ...(kinds.includes("mds") ? fileSystemEffect(situation) : []),
    ],
  };
}

/** A monitor aborts when it cannot write its store. */
export function monitorCrashes({ symptoms }: Situation, { handle }: MemberStatus): Condition[] {
  return withCodes(symptoms, "RECENT_CRASH").filter(({ subject }) => subject.daemon === `mon.${handle}`);
}
