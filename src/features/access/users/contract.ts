import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { type Shape, time, unchangedFlag } from "#api/contract/shape.ts";
import { groupName, userName } from "#features/storage/share-volumes/user-names.ts";
import { isMisread, misreadRule } from "#ids/misread-text.ts";

const password = z
  .string()
  .min(8, "must be at least 8 characters long")
  .max(127, "must be at most 127 characters long")
  .regex(/^[^\p{Cc}\p{Cs}]*$/u, "must not contain control characters")
  .refine((text) => !isMisread(text), misreadRule);

/** A share that a user can open, or a user who can open a share. */
export const grant = z.object({ name: z.string(), access: z.enum(["write", "read"]) });

const userRow = z.object({
  name: z.string(),
  uid: z.int().describe("the numeric user ID, which is the same on every host"),
  password_set_at: time,
  groups: z.array(z.string()).optional(),
  home: z.string().optional().describe("the share that is the user's home folder"),
  shares: z.array(grant).optional().describe("the shares that the user can open"),
});
export type UserRow = Shape<typeof userRow>;

const changedUser = userRow.extend({
  applied: z.boolean().describe("false if the SMB gateway has not confirmed the change yet"),
  sessions_ended: z
    .boolean()
    .optional()
    .describe("after a change of password, whether the SMB gateway has ended the user's connections"),
  other_shares: z
    .array(z.string())
    .optional()
    .describe(
      "the SMB shares that a new user cannot open, except the home folders of present and former users",
    ),
  home_job: z.string().optional().describe("the ID of the job that is creating the new user's home folder"),
});
export type ChangedUser = Shape<typeof changedUser>;

export const newUser = z.strictObject({ name: userName, password });

const groups = z.array(groupName).max(32).default([]);
const userParams = z.strictObject({ name: userName });

/** A job adds a user in two steps, so that its record holds no password (`pending-user.ts`). */
const creationStep = z.discriminatedUnion(
  "kind",
  [
    newUser.extend({ kind: z.literal("add"), groups }),
    newUser.extend({ kind: z.literal("prepare") }),
    userParams.extend({ kind: z.literal("finish") }),
  ],
  "must be of the kind add, prepare or finish",
);
export type CreationStep = Shape<typeof creationStep>;

export const userEndpoints = {
  users: {
    summary: "The users who can sign in to shares",
    reply: z.array(userRow),
  },
  addUser: {
    summary: "Add a user who can sign in to shares",
    body: newUser.extend({
      groups: groups.describe("the user's groups; a group is created by its first member"),
    }),
    reply: changedUser,
  },
  createUserOnLeader: {
    summary: "Perform one step of adding a user. Members call this on the leader",
    body: z.strictObject({
      step: creationStep,
      heads: z.array(z.hash("sha256")).describe("the state of the document that the calling member has"),
    }),
    reply: z.object({}),
  },
  setUserGroups: {
    summary: "Add a user to groups, or remove the user from groups",
    params: userParams,
    body: z.strictObject({ add_groups: groups, remove_groups: groups }),
    reply: changedUser.extend({ unchanged: unchangedFlag }),
  },
  changeUserPassword: {
    summary: "Change a user's password, provided that the current password is right",
    params: userParams,
    body: z.strictObject({ current_password: z.string().max(127), password }),
    reply: changedUser,
  },
  setUserPassword: {
    summary: "Change a user's password, and end the user's connections",
    params: userParams,
    body: z.strictObject({ password }),
    reply: changedUser,
  },
  removeUser: {
    summary:
      "Remove a user from the cluster and from all shares, and end the user's sessions; the user's files are kept",
    params: userParams,
    reply: changedUser,
  },
} as const satisfies Record<string, Endpoint>;
