import { setImmediate as nextTurn } from "node:timers/promises";

/** The last steps of a daemon's start. */
export interface StartupSteps {
  /** Whether the daemon is still running and the node belongs to no cluster. */
  readonly isFresh: () => boolean;
  readonly openApi: () => Promise<void>;
  /** Announces this node, and contacts the nodes that it has discovered. */
  readonly startDiscovery: () => Promise<void>;
  readonly readProgramVersions: () => Promise<void>;
  readonly scanDisks: () => Promise<void>;
  /**
   * Functions that preload the `ceph` client and the document's code. Both are slow on first use, and a node needs both
   * as soon as it becomes a member.
   */
  readonly warmUp: { readonly ceph: () => void; readonly document: () => void };
}

/**
 * An existing cluster normally admits a fresh node within this time after the node's start. Preloading the document's
 * code is postponed by this time, so that it does not delay the admission.
 */
const admittedMs = 2_000;

/** Runs the steps in the order that suits a fresh node or a member. */
export function runStartupSteps(steps: StartupSteps): Promise<void> {
  return steps.isFresh() ? startFresh(steps) : startMember(steps);
}

/**
 * The startup order for a member. The API opens before discovery starts, because other members may forward API requests
 * to this node as soon as they can reach it.
 */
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

/**
 * A fresh node must listen for other nodes for a while, so it starts discovery first and runs the other steps
 * meanwhile.
 */
async function startFresh(steps: StartupSteps): Promise<void> {
  const { isFresh, openApi, startDiscovery, readProgramVersions, scanDisks, warmUp } = steps;
  await startDiscovery();
  // Yield to the event loop, so that the first mDNS probe is sent now. A fresh node listens for other nodes for a fixed
  // time, which has already begun, so a late probe would waste part of that time.
  await nextTurn();
  await Promise.all([readProgramVersions(), openApi(), scanDisks()]);
  // Start the `ceph` client process in advance. It loads in parallel, and is ready by the time that this node has been
  // admitted and receives Ceph's keys.
  warmUp.ceph();
  setTimeout(() => isFresh() && warmUp.document(), admittedMs).unref();
}
