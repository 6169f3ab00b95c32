import { useEffect, useRef, useState } from "preact/hooks";
import { Refusal } from "./api.ts";
import { withoutReload } from "./reload.ts";

/** Sent on `document` after this page has changed something, so that every view asks again. */
const changed = "cluster-changed";

export interface Answer<T> {
  /** The last answer; undefined before the first. */
  readonly value?: T | undefined;
  /** Why the last request failed. */
  readonly refusal?: Refusal;
}

/**
 * Asks now, and again `seconds` after each answer. When `key` changes, the previous answer is discarded at once. A
 * hidden tab asks only if `hiddenSeconds` is given.
 */
export function useAnswer<T>(
  ask: () => Promise<T>,
  seconds: number,
  key = "",
  hiddenSeconds?: number,
): Answer<T> {
  const [state, setState] = useState<Answer<T> & { readonly key: string }>({ key });
  const latest = useRef(ask);
  latest.current = ask;
  useEffect(() => {
    const unmounted = new AbortController();
    let timer: number | undefined;
    let lastTurn = 0;
    const poll = async (): Promise<void> => {
      clearTimeout(timer);
      const interval = document.hidden ? hiddenSeconds : seconds;
      if (interval === undefined || unmounted.signal.aborted) return;
      const turn = ++lastTurn;
      const next = await latest.current().then(
        (value) => ({ value }),
        (error: unknown) => ({ refusal: Refusal.of(error) }),
      );
      if (turn !== lastTurn || unmounted.signal.aborted) return;
      setState((before) => ({ key, value: before.key === key ? before.value : undefined, ...next }));
      timer = window.setTimeout(poll, interval * 1000);
    };
    for (const event of [changed, "visibilitychange"])
      document.addEventListener(event, poll, { signal: unmounted.signal });
    void poll();
    return () => {
      unmounted.abort();
      clearTimeout(timer);
    };
  }, [seconds, key, hiddenSeconds]);
  return state.key === key ? state : {};
}

/** Returns the first defined value that it was given. A dialog uses it to remember which object it was opened for. */
export function useFirst<T>(value: T | undefined): T | undefined {
  const first = useRef(value);
  first.current ??= value;
  return first.current;
}

/** Reports the current step of long work. */
export type Report = (step: string, percent?: number) => void;

export interface Action {
  /** Null while the action is not running. */
  readonly progress: { readonly step: string; readonly percent: number | undefined } | null;
  readonly refusal: Refusal | undefined;
  /** Does nothing while the action is running already, so a double click acts once. */
  run(work: (report: Report) => Promise<unknown>): void;
}

export function useAction(): Action {
  const [progress, setProgress] = useState<Action["progress"]>(null);
  const [refusal, setRefusal] = useState<Refusal>();
  const running = useRef(false);
  const report: Report = (step, percent) => setProgress({ step, percent });
  const run: Action["run"] = (work) => {
    if (running.current) return;
    running.current = true;
    setRefusal(undefined);
    report("working");
    // A form's own checks throw before its work returns a promise.
    withoutReload((async () => work(report))())
      .catch((error: unknown) => setRefusal(Refusal.of(error)))
      .finally(() => {
        running.current = false;
        setProgress(null);
        document.dispatchEvent(new Event(changed));
      });
  };
  return { progress, refusal, run };
}
