import { X } from "lucide";
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useCallback, useContext, useEffect, useRef, useState } from "preact/hooks";
import { Refusal } from "../api.ts";
import { Icon, type Tone, toneIcons } from "./icon.tsx";
import { Prose } from "./layout.tsx";
import { RefusalText } from "./refusal-text.tsx";

/** A toast replaces the earlier toast of the same `action`. Without a text, it only removes that toast. */
type ShowToast = (text: string | Refusal | null, tone?: Tone, action?: string) => void;

interface Toast {
  readonly text: string | Refusal;
  readonly tone: Tone;
  readonly action: string | null;
}

const successMs = 6_000;
const ToastContext = createContext<ShowToast>(() => undefined);
const LayerContext = createContext<VNode | null>(null);

/** A success disappears by itself. Warnings and errors stay until they are dismissed or replaced. */
export function useToast(): ShowToast {
  return useContext(ToastContext);
}

/** Shows the toasts. It belongs inside `Dialogs`, because the button of a refusal's remedy may open a dialog. */
export function ToastLayer(): VNode | null {
  return useContext(LayerContext);
}

export function Toasts({ children }: { readonly children: ComponentChildren }): VNode {
  const [toasts, setToasts] = useState<readonly Toast[]>([]);
  const layer = useRef<HTMLDivElement>(null);
  const dismiss = (toast: Toast): void => setToasts((all) => all.filter((one) => one !== toast));
  const show = useCallback<ShowToast>((text, tone = "ok", action) => {
    setToasts((all) => all.filter((one) => one.text !== text && one.action !== action));
    if (text === null) return;
    const toast = { text, tone, action: action ?? null };
    setToasts((all) => [...all, toast]);
    if (tone === "ok" || tone === "info") setTimeout(dismiss, successMs, toast);
    // Showing the popover again puts it above a dialog that was opened later.
    layer.current?.togglePopover(false);
    layer.current?.togglePopover(true);
  }, []);
  useEffect(() => void layer.current?.togglePopover(true), []);
  const shown = (
    <div ref={layer} class="toasts" popover="manual" role="log" aria-label="Notifications">
      {toasts.map((toast) => (
        <div key={`${toast.action} ${toast.text}`} class={`toast ${toast.tone}`}>
          <Icon of={toneIcons[toast.tone]} />
          <div>
            {toast.text instanceof Refusal ? (
              <RefusalText refusal={toast.text} label={toast.action ?? "Error"} />
            ) : (
              <Prose text={toast.text} />
            )}
          </div>
          <button type="button" class="plain" aria-label="Dismiss" onClick={() => dismiss(toast)}>
            <Icon of={X} />
          </button>
        </div>
      ))}
    </div>
  );
  return (
    <ToastContext.Provider value={show}>
      <LayerContext.Provider value={shown}>{children}</LayerContext.Provider>
    </ToastContext.Provider>
  );
}
