import { Ellipsis, type IconNode } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import { useId, useRef } from "preact/hooks";
import type { Outcome } from "#api/contract/outcome.ts";
import { useCanChange } from "../context.ts";
import { type Report, useAction } from "../hooks.ts";
import { useDialog } from "./dialog.tsx";
import { Icon } from "./icon.tsx";
import { outcomeTones, toastOfThrown } from "./outcome.ts";
import { useToast } from "./toast.tsx";

interface Appearance {
  readonly label: string;
  readonly icon?: IconNode | undefined;
  readonly tone?: "primary" | "danger" | undefined;
  /** The accessible name, if several buttons have the same label. It must contain the label. */
  readonly name?: string | undefined;
}

interface ButtonProps extends Appearance {
  readonly busy?: boolean;
  readonly onClick: () => void;
}

export function Button({ label, icon, tone, name, busy = false, onClick }: ButtonProps): VNode {
  return (
    <button type="button" class={tone} aria-label={name} aria-disabled={busy} onClick={onClick}>
      {busy ? <span class="spinner" /> : icon && <Icon of={icon} />}
      {label}
    </button>
  );
}

interface LinkProps extends Appearance {
  readonly href: string;
  readonly onClick?: () => void;
}

export function LinkButton({ label, icon, tone, name, href, onClick }: LinkProps): VNode {
  return (
    <a class={`button ${tone ?? ""}`} aria-label={name} href={href} onClick={onClick}>
      {icon && <Icon of={icon} />}
      {label}
    </a>
  );
}

interface GuardedProps extends Appearance {
  /** Shows the button to viewers as well, because it changes nothing. */
  readonly forViewers?: boolean;
}

/** Acts at once, so it suits only what is harmless or easy to undo. It shows the outcome as a toast. */
export function ActionButton({
  run,
  forViewers = false,
  ...appearance
}: GuardedProps & { readonly run: (report: Report) => Promise<Outcome> }): VNode | null {
  const action = useAction();
  const toast = useToast();
  if (!useCanChange() && !forViewers) return null;
  const name = appearance.name ?? appearance.label;
  const show = ({ kind, text }: Outcome): void => toast(text, outcomeTones[kind], name);
  const fail = (error: unknown): void => toast(...toastOfThrown(error), name);
  const start = (): void => action.run((report) => run(report).then(show, fail));
  return <Button {...appearance} busy={action.progress !== null} onClick={start} />;
}

/** The child is a dialog, which is mounted only when the button is pressed. */
export function DialogButton({
  children,
  forViewers = false,
  ...appearance
}: GuardedProps & { readonly children: ComponentChildren }): VNode | null {
  const { open } = useDialog();
  if (!useCanChange() && !forViewers) return null;
  return <Button {...appearance} onClick={() => open(children)} />;
}

/** The less common actions of a row. The style sheet hides a menu that has no buttons, as for a viewer. */
export function Menu({
  label,
  children,
}: {
  readonly label: string;
  readonly children: ComponentChildren;
}): VNode {
  const id = useId();
  const opener = useRef<HTMLButtonElement>(null);
  const list = useRef<HTMLDivElement>(null);
  const place = (): void => {
    if (opener.current === null || list.current === null) return;
    const { top, bottom, right } = opener.current.getBoundingClientRect();
    const { clientWidth, clientHeight } = document.documentElement;
    const vertical =
      bottom < clientHeight * 0.6 ? [`${bottom}px`, "auto"] : ["auto", `${clientHeight - top}px`];
    list.current.style.inset = `${vertical[0]} ${clientWidth - right}px ${vertical[1]} auto`;
    // The list has a fixed position, so it would be left behind by its row.
    addEventListener("wheel", () => list.current?.togglePopover(false), { once: true, passive: true });
  };
  return (
    <span class="menu">
      <button ref={opener} type="button" class="plain" aria-label={label} popovertarget={id} onClick={place}>
        <Icon of={Ellipsis} />
      </button>
      <div ref={list} id={id} popover="auto" onClickCapture={() => list.current?.hidePopover()}>
        {children}
      </div>
    </span>
  );
}
