import type { VNode } from "preact";
import { overcommitWarning } from "#features/storage/capacity/overcommit.ts";
import { call } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { Notice } from "../kit/layout.tsx";

/** Warns while the size in a form exceeds the cluster's free space. */
export function Overcommit({
  image,
}: {
  readonly image: Parameters<typeof overcommitWarning>[0];
}): VNode | null {
  const { value, refusal } = useAnswer(() => call("capacity", { cached: "true" }), 10);
  const warning = (value || refusal) && overcommitWarning(image, value ?? { pools: [], space: null });
  return warning ? <Notice tone="warning">{warning}</Notice> : null;
}
