// Finds the field of a form whose value was refused.
import { createContext, type RefObject } from "preact";
import { useContext, useLayoutEffect, useMemo } from "preact/hooks";
import type { Refusal } from "../model/refusal.ts";

interface RefusedField {
  readonly input: HTMLInputElement;
  readonly refusal: Refusal;
}

export const FieldRefusalContext = createContext<RefusedField | undefined>(undefined);

/** Moves the focus to the first wrong field. Only that field is marked, because later values may be derived from it. */
export function useRefusedField(
  form: RefObject<HTMLFormElement | null>,
  refusal: Refusal | undefined,
): RefusedField | undefined {
  const found = useMemo(() => {
    const inputs = [...(form.current?.querySelectorAll<HTMLInputElement>("input[data-sends]") ?? [])];
    const wrong = refusal?.byField ?? [];
    return inputs.flatMap((input) =>
      wrong.filter(({ path }) => isSentAs(input, path)).map((one) => ({ input, refusal: one.refusal })),
    )[0];
  }, [refusal]);
  useLayoutEffect(() => {
    found?.input.closest("details")?.setAttribute("open", "");
    found?.input.focus({ preventScroll: true });
    found?.input.parentElement?.scrollIntoView({ block: "nearest" });
  }, [found]);
  return found;
}

export function useFieldRefusal(name: string): Refusal | undefined {
  const refused = useContext(FieldRefusalContext);
  return refused?.input.name === name ? refused.refusal : undefined;
}

/** A path may lead into the value, for example to an item of a list. */
function isSentAs(input: HTMLInputElement, path: readonly string[]): boolean {
  const names = [input.name, ...(input.dataset.sends ?? "").split(" ")];
  return names.some((name) => `${path.join(".")}.`.startsWith(`${name}.`));
}
