import { setImmediate as nextTurn } from "node:timers/promises";

/** The last steps of a daemon's start. */
export interface StartupSteps {
  /** Whether it runs and belongs to nobody, now. */
  readonly isFresh: () => boolean;
  readonly openApi: () => Promise<void>;
  /** Announce this node, and greet who is in sight. */
  readonly startDiscovery: () => Promise<void>;
  readonly readProgramVersions: () => Promise<void>;
  readonly scanDisks: () => Promise<void>;
  /** What a member needs at once, and takes long the first time. */
  readonly warmUp: { readonly ceph: () => void; readonly document: () => void };
}

/** Milliseconds after its start in which a cluster that is there admits a fresh node; nothing is to hold that up. */
const admittedMs = 2_000;

/** Take them in the order that suits the node. */
export function runStartupSteps(steps: StartupSteps): Promise<void> {
  return steps.isFresh() ? startFresh(steps) : startMember(steps);
}

/** A member may be handed requests from its first moment: its API comes first. */
async function startMember({
  openApi,
  startDiscovery,
  readProgramVersions,
  scanDisks,
}: StartupSteps): Promise<void> {
  const versionsRead = readProgramVersions();
  await openApi();
  await startDiscovery();
  await Promise.all([versionsRead, scanDisks()]);
}

/** A fresh node must listen to others for a while: it uses that time for all the rest. */
async function startFresh(steps: StartupSteps): Promise<void> {
  const { isFresh, openApi, startDiscovery, readProgramVersions, scanDisks, warmUp } = steps;
  await startDiscovery();
  // The first probe leaves when this thread yields, and the time to listen runs already.
  await nextTurn();
  await Promise.all([readProgramVersions(), openApi(), scanDisks()]);
  // A program of its own: it has loaded by the time that an admitted node has Ceph's keys.
  warmUp.ceph();
  setTimeout(() => isFresh() && warmUp.document(), admittedMs).unref();
}
