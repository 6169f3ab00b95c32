/** What an answer waits for, and so how long it may take. Without one it comes at once, from what the node knows. */
export type Deadline =
  /** As long as the request's `timeout` says. */
  | "asked"
  /** Commands of Ceph, a look at disks or daemons, questions to other members. */
  | "ceph"
  /** The request identifies its disks before it starts its job. */
  | "disks"
  /** Daemons that end or start anew; every image or bucket, one after the other. */
  | "minutes";

/** One request; `Takes`: its endpoint of the contract. */
export interface Route<Takes = unknown> {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** Parameters in braces. */
  readonly path: string;
  readonly deadline?: Deadline;
  /** The request can give the cluster its first data or secret, so the founding period ends before it is handled. */
  readonly storesData?: true;
  /** Other paths that answer the same: MicroCeph's own. */
  readonly aliases?: readonly string[];
  /** Never there: by its type client and server know what the route takes and answers. */
  readonly takes?: Takes;
}

/** The routes of these endpoints. */
export type Routes<Endpoints> = { readonly [Name in keyof Endpoints]: Route<Endpoints[Name]> };
export type EndpointOf<Of> = Of extends Route<infer Takes> ? Takes : never;

/** Longest time that one request may wait for something, in seconds; ask again for more. */
export const longestWaitSeconds = 600;

const waits = { disks: 7_000, ceph: 30_000, minutes: 300_000 } as const;

/** Milliseconds that a route's answer may take beyond those that each may; `timeout`: as the request says it. */
export function waitingMs({ deadline }: Route, timeout: unknown): number {
  if (deadline === undefined) return 0;
  if (deadline !== "asked") return waits[deadline];
  const seconds = Number(timeout ?? 30);
  return Number.isFinite(seconds) ? Math.min(Math.max(seconds, 0), longestWaitSeconds) * 1000 : 0;
}

/** Seconds that the CLI and MicroCeph's clients give another member to take a change on, below the CLI's own ten. */
export const busyMemberSeconds = 9;
