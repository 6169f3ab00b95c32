// When other members take over the services of a host that is down.

import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { majorityOf } from "#ceph/placement/roles.ts";
import type { ServiceFacts } from "#features/cluster/services/redundancy.ts";
import {
  dependableVoters,
  lacksMajority,
  withDiskFaults,
} from "#features/cluster/services/system-disk/dependable-voters.ts";
import { slowDisksText } from "#features/storage/capacity/survival.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { clause, say, type Text } from "#health/text.ts";
import { isDataUnavailable } from "./data-effect.ts";
import { announcedTime, roughly } from "./roughly.ts";
import { holdsVirtualIp, serviceName, servingNodes } from "./service-effect.ts";
import type { Situation } from "./situation.ts";

/** Under load, the shares have needed up to 45 seconds to follow the virtual IP. */
const overdueFailoverMs = 120_000;
/** The leader retries a failing deployment without end, so a start that lasts this long no longer counts as progress. */
const overdueStartMs = 600_000;

export function namesOf(services: readonly ServiceFacts[]): Text {
  return say`${listed(services.map((one) => clause(serviceName(one))))}`;
}

/** Whether a gateway that follows the virtual IP is offline, and another member can run it or is starting it. */
export function isFailingOver(situation: Situation, service: ServiceFacts): boolean {
  const { standbys, nodes } = service;
  if (standbys === undefined || servingNodes(situation, service).length > 0) return false;
  const holders = situation.services.filter(holdsVirtualIp).flatMap((one) => servingNodes(situation, one));
  return standbys.length > 0 || holders.some(({ id }) => nodes.some((node) => node.id === id));
}

/** When the shares return at the virtual IP; null if that is not known. */
export function failoverOf(situation: Situation, { lastSeen }: MemberStatus, gateways: Text): Text | null {
  const obstacle = takeoverObstacle(situation, gateways);
  if (obstacle !== null) return obstacle;
  const slow = slowTakeover(situation, gateways);
  if (slow !== null) return slow;
  const data = situation.data();
  if (lastSeen === null || data?.state === "unknown" || isDataUnavailable(situation, data)) return null;
  return situation.now - Date.parse(lastSeen) < overdueFailoverMs
    ? say`Another {member|node} gets the virtual IP and starts the ${gateways}, so the shares usually return within seconds. On a busy cluster, that can take about a minute.`
    : say`No other {member|node} has started the ${gateways} at the virtual IP yet, although that is overdue.`;
}

/** Null if the voters can decide to move these services. */
function takeoverObstacle({ mesh, health, voterDiskFaults }: Situation, services: Text): Text | null {
  const members = withDiskFaults(mesh.members, (id) => voterDiskFaults.has(id), health?.checks ?? []);
  if (!lacksMajority(dependableVoters(members))) return null;
  return say`No other {member|node} can take over the {host|node}'s ${services} while too few {voters are voting and can write to their system disks|nodes are working}.`;
}

/** No time can be announced while the majority of the voters or of the monitors needs a slow disk. Null otherwise. */
function slowTakeover({ mesh: { members } }: Situation, services: Text): Text | null {
  const isSlow = ({ slowSystemDisk }: MemberStatus): boolean => slowSystemDisk !== undefined;
  const isFit = (one: MemberStatus): boolean => one.presence === "alive" && !one.notVoting && !isSlow(one);
  const needed = [members.filter(({ voter }) => voter), members.filter((one) => one.services.includes("mon"))]
    .filter((role) => role.filter(isFit).length < majorityOf(role.length))
    .flatMap((role) => role.filter(isSlow).map(({ name }) => name));
  if (needed.length === 0) return null;
  return say`Another {member|node} takes over the {host|node}'s ${services}, but that can take minutes longer than usual, because ${slowDisksText([...new Set(needed)])}.`;
}

/**
 * When the services of a host that is down will be started elsewhere. No time is announced for the end of that start,
 * because a gateway needs between seconds and minutes, depending on the data disks.
 */
export function takeoverOf(
  situation: Situation,
  { lastSeen }: MemberStatus,
  moved: readonly ServiceFacts[],
): Text {
  const { now, delays } = situation;
  const stuck = moved.filter(({ placingSince = now }) => now - placingSince >= overdueStartMs);
  const waiting = moved.filter(({ placingSince }) => placingSince === undefined);
  const services = namesOf(waiting.length > 0 ? waiting : moved);
  const obstacle = takeoverObstacle(situation, services);
  if (obstacle !== null) return obstacle;
  const slow = slowTakeover(situation, services);
  if (slow !== null) return slow;
  if (stuck.length > 0) {
    const since = Math.max(...stuck.map(({ placingSince = now }) => placingSince));
    return say`Another {member|node} has been trying to start the ${namesOf(stuck)} for ${roughly((now - since) / 1000)} without success.`;
  }
  if (waiting.length === 0) return say`Another {member|node} is starting the ${services}.`;
  const secondsAway = lastSeen === null ? 0 : (now - Date.parse(lastSeen)) / 1000;
  const wait = announcedTime(delays.moveService - secondsAway);
  return wait === null
    ? say`No other {member|node} has taken over the {host|node}'s ${services} yet, although that is overdue.`
    : say`Another {member|node} starts to take over the {host|node}'s ${services} within ${wait}.`;
}
