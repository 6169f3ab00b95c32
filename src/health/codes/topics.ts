import { accessCodes } from "./access.ts";
import { earlierVersionCodes } from "./earlier-versions.ts";
import { hostCodes } from "./hosts.ts";
import { membershipCodes } from "./membership.ts";
import { protectionCodes } from "./protection.ts";
import { storageCodes } from "./storage.ts";
import { updateCodes } from "./updates.ts";

/**
 * What each code of an incident or a condition means, as Markdown for docs/reference/incidents.md. The programs import
 * only the type of the codes, so they do not load these texts.
 */
export const codesByTopic = {
  "Hosts, voters and daemons": hostCodes,
  "Membership, settings and networks": membershipCodes,
  "Disks, copies and space": storageCodes,
  "Shares, clients, keys and certificates": accessCodes,
  "Snapshots, backups, mirrors and alerts": protectionCodes,
  "Updates and versions": updateCodes,
  "What `doctor` finds in clusters from earlier versions": earlierVersionCodes,
} as const;

type Topics = typeof codesByTopic;
export type HealthCode = { [Topic in keyof Topics]: keyof Topics[Topic] }[keyof Topics];
