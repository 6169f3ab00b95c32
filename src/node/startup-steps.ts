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
  /** Preloads what a new member needs immediately and what is slow on first use. */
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

/** A member opens its API first, because other members can forward requests to it as soon as it runs. */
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
  // Yield to the event loop, so that the first mDNS probe is sent now. The time for which a fresh node listens for
  // other nodes is already running.
  await nextTurn();
  await Promise.all([readProgramVersions(), openApi(), scanDisks()]);
  // Start the `ceph` client process in advance. It loads in parallel, and is ready by the time that this node has been
  // admitted and receives Ceph's keys.
  warmUp.ceph();
  setTimeout(() => isFresh() && warmUp.document(), admittedMs).unref();
}
