import { useEffect, useRef, useState } from "preact/hooks";
import { Refusal } from "./api.ts";

/** Sent on `document` after this page changed something: every view asks again. */
const changed = "cluster-changed";

export interface Answer<T> {
  /** The last one; undefined before the first. */
  readonly value?: T | undefined;
  /** Why the last question got none. */
  readonly refusal?: Refusal;
}

/** Ask now, and again `seconds` after each answer, while somebody can see the page. */
export function useAnswer<T>(ask: () => Promise<T>, seconds: number): Answer<T> {
  const [answer, setAnswer] = useState<Answer<T>>({});
  const latest = useRef(ask);
  latest.current = ask;
  useEffect(() => {
    const gone = new AbortController();
    let timer: number | undefined;
    let asked = 0;
    const look = async (): Promise<void> => {
      clearTimeout(timer);
      if (document.hidden || gone.signal.aborted) return;
      const turn = ++asked;
      const next = await latest.current().then(
        (value) => ({ value }),
        (error: unknown) => ({ refusal: Refusal.of(error) }),
      );
      if (turn !== asked || gone.signal.aborted) return;
      setAnswer(({ value }) => ({ value, ...next }));
      timer = window.setTimeout(look, seconds * 1000);
    };
    for (const event of [changed, "visibilitychange"])
      document.addEventListener(event, look, { signal: gone.signal });
    void look();
    return () => gone.abort();
  }, [seconds]);
  return answer;
}

export type Tell = (step: string) => void;

export interface Action {
  /** What it does now; null while it does not run. */
  readonly step: string | null;
  readonly refusal: Refusal | undefined;
  /** Does nothing while it runs already: a double click acts once. */
  run(work: (tell: Tell) => Promise<unknown>): void;
}

export function useAction(): Action {
  const [step, setStep] = useState<string | null>(null);
  const [refusal, setRefusal] = useState<Refusal>();
  const running = useRef(false);
  const run: Action["run"] = (work) => {
    if (running.current) return;
    running.current = true;
    setRefusal(undefined);
    setStep("asking");
    work(setStep)
      .catch((error: unknown) => setRefusal(Refusal.of(error)))
      .finally(() => {
        running.current = false;
        setStep(null);
        document.dispatchEvent(new Event(changed));
      });
  };
  return { step, refusal, run };
}
