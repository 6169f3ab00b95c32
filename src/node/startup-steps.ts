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
 * An existing cluster admits a fresh node within this time after the node's start. The document's warm-up
 * waits, so that it does not delay the admission.
 */
const admittedMs = 2_000;

/** Runs the steps in the order that suits a fresh node or a member. */
export function runStartupSteps(steps: StartupSteps): Promise<void> {
  return steps.isFresh() ? startFresh(steps) : startMember(steps);
}

/** A member can receive forwarded requests from its first moment, so its API opens first. */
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
  // Yielding lets the first mDNS probe go out, and the listening period has already begun.
  await nextTurn();
  await Promise.all([readProgramVersions(), openApi(), scanDisks()]);
  // `ceph` starts in its own process, so it has loaded by the time that an admitted node receives Ceph's keys.
  warmUp.ceph();
  setTimeout(() => isFresh() && warmUp.document(), admittedMs).unref();
}
