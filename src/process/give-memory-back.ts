import { setTimeout as delay } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { measureProcessorShare } from "./processor-share.ts";

type Collect = (options: { readonly type: "major"; readonly flavor: "last-resort" }) => void;

let collect: Collect | undefined;
/** The signal of the call that is in progress. */
let active: AbortSignal | undefined;

/** V8 discards a function's compiled code after this many collections without a call. */
const oldAge = 2;
const usualOldAge = 6;
const collections = oldAge + 1;
/** The pause between two collections. Code that runs all the time is called during the pause, and stays compiled. */
const pauseMs = 500;
/**
 * A collection blocks the thread for up to 0.3 s of processor time on a slow machine. On a busy host, that can take
 * several seconds, during which the other members close their connections and the leader lease can expire.
 */
const minimumShare = 1 / 3;
const busyPauseMs = 10_000;

/**
 * Returns unused memory to the operating system, including the compiled code of functions that ran only once. Without
 * this call, V8 collects garbage only when it needs space, and about half of its heap stays unused after heavy work.
 *
 * The function waits while the host is busy, and ends early when `signal` fires. It returns at once if an earlier
 * call is still in progress.
 */
export async function giveMemoryBack(
  signal: AbortSignal,
  processorShare: () => number = measureProcessorShare,
): Promise<void> {
  if (active?.aborted === false) return;
  active = signal;
  try {
    for (let done = 0; done < collections && !signal.aborted;) {
      const isBusy = processorShare() < minimumShare;
      if (!isBusy) {
        collectGarbage();
        done += 1;
      }
      await delay(isBusy ? busyPauseMs : pauseMs, undefined, { ref: false, signal }).catch(() => undefined);
    }
  } finally {
    if (active === signal) active = undefined;
  }
  trimMalloc();
}

function collectGarbage(): void {
  if (collect === undefined) {
    // These flags are set here because, on Node's command line, they would invalidate the code cache.
    setFlagsFromString("--expose-gc");
    setFlagsFromString("--flush-baseline-code");
    // Keep V8's young generation from growing again. A large one is needed only to speed up the daemon's startup.
    setFlagsFromString("--semi-space-growth-factor=1");
    collect = runInNewContext("gc") as Collect;
  }
  setFlagsFromString(`--bytecode-old-age=${oldAge}`);
  collect({ type: "major", flavor: "last-resort" });
  setFlagsFromString(`--bytecode-old-age=${usualOldAge}`);
}

/**
 * By itself glibc gives back only the end of its heap (malloc_trim(3)). V8's optimizing compilers leave up to 17 MB
 * free in the middle of it.
 */
function trimMalloc(): void {
  // FFI is an option of Node's build, and the npm package runs on the host's Node.
  using libc = process
    .getBuiltinModule("node:ffi")
    ?.dlopen("libc.so.6", { malloc_trim: { arguments: ["uint64"], return: "int32" } });
  libc?.functions.malloc_trim(0n);
}
