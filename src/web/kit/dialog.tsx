import { X } from "lucide";
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Icon } from "./icon.tsx";

export interface DialogControl {
  /** Shows a dialog in place of the present one. */
  open(dialog: ComponentChildren): void;
  close(): void;
}

interface Entry {
  readonly key: number;
  readonly dialog: ComponentChildren;
}

const DialogContext = createContext<DialogControl>({ open: () => undefined, close: () => undefined });

export function useDialog(): DialogControl {
  return useContext(DialogContext);
}

/**
 * Holds the open dialog outside the views. The dialog therefore keeps the subject that it was opened for, and outlives
 * its button, which disappears when an incident ends or a row is removed.
 */
export function Dialogs({ children }: { readonly children: ComponentChildren }): VNode {
  const [entry, setEntry] = useState<Entry | null>(null);
  const lastKey = useRef(0);
  /** Work can end after its dialog was closed. It must then leave a later dialog alone. */
  const controlOf = (owner: Entry | null): DialogControl => {
    const replace = (next: Entry | null): void =>
      setEntry((shown) => (shown === null || shown === owner ? next : shown));
    return { open: (dialog) => replace({ key: ++lastKey.current, dialog }), close: () => replace(null) };
  };
  const outside = useMemo(() => controlOf(null), []);
  const inside = useMemo(() => controlOf(entry), [entry]);
  return (
    <>
      <DialogContext.Provider value={outside}>{children}</DialogContext.Provider>
      {entry && (
        <DialogContext.Provider key={entry.key} value={inside}>
          {entry.dialog}
        </DialogContext.Provider>
      )}
    </>
  );
}

interface DialogProps {
  readonly title: string;
  readonly wide?: boolean | undefined;
  readonly children?: ComponentChildren;
}

/** A modal dialog. The browser traps the focus in it, closes it on Escape, and returns the focus afterwards. */
export function Dialog({ title, wide = false, children }: DialogProps): VNode {
  const { close } = useDialog();
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>("input:not([type=radio], [type=checkbox])")?.focus();
    return () => dialog?.close();
  }, []);
  return (
    <dialog ref={element} class={wide ? "wide" : ""} aria-label={title} onClose={close}>
      <div class="dialog-head">
        <h2>{title}</h2>
        <button type="button" class="plain" aria-label="Close" onClick={close}>
          <Icon of={X} />
        </button>
      </div>
      <div class="dialog-body stack">{children}</div>
    </dialog>
  );
}
