import { setImmediate as nextTurn } from "node:timers/promises";

/** The last steps of a daemon's start. */
export interface Opening {
  /** Whether it runs and belongs to nobody, now. */
  readonly isFresh: () => boolean;
  readonly openApi: () => Promise<void>;
  /** Announce this node, and greet who is in sight. */
  readonly meetOthers: () => Promise<void>;
  readonly lookForPrograms: () => Promise<void>;
  readonly lookAtDisks: () => Promise<void>;
  /** What a member needs at once, and takes long the first time. */
  readonly warmUp: { readonly ceph: () => void; readonly document: () => void };
}

/** Milliseconds after its start in which a cluster that is there admits a fresh node; nothing is to hold that up. */
const admittedMs = 2_000;

/** Take them in the order that suits the node. */
export function open(steps: Opening): Promise<void> {
  return steps.isFresh() ? openFresh(steps) : openKnown(steps);
}

/** A member may be handed requests from its first moment: its API comes first. */
async function openKnown({ openApi, meetOthers, lookForPrograms, lookAtDisks }: Opening): Promise<void> {
  const looked = lookForPrograms();
  await openApi();
  await meetOthers();
  await Promise.all([looked, lookAtDisks()]);
}

/** A fresh node must listen to others for a while: it uses that time for all the rest. */
async function openFresh(steps: Opening): Promise<void> {
  const { isFresh, openApi, meetOthers, lookForPrograms, lookAtDisks, warmUp } = steps;
  await meetOthers();
  // The first probe leaves when this thread yields, and the time to listen runs already.
  await nextTurn();
  await Promise.all([lookForPrograms(), openApi(), lookAtDisks()]);
  // A program of its own: it has loaded by the time that an admitted node has Ceph's keys.
  warmUp.ceph();
  setTimeout(() => isFresh() && warmUp.document(), admittedMs).unref();
}
