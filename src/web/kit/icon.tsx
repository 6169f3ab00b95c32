import { CircleCheck, CircleDashed, type IconNode, Info, OctagonAlert, TriangleAlert } from "lucide";
import { h, type VNode } from "preact";

export type Tone = "ok" | "warning" | "error" | "info" | "neutral";

export const toneIcons: Readonly<Record<Tone, IconNode>> = {
  ok: CircleCheck,
  warning: TriangleAlert,
  error: OctagonAlert,
  info: Info,
  neutral: CircleDashed,
};

/** An icon is decoration: the text next to it, or the control's name, carries the meaning. */
export function Icon({ of }: { readonly of: IconNode }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      {of.map(([tag, attributes]) => h(tag, attributes))}
    </svg>
  );
}
