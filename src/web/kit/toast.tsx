import { X } from "lucide";
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useCallback, useContext, useEffect, useRef, useState } from "preact/hooks";
import { Icon, type Tone, toneIcons } from "./icon.tsx";
import { Prose } from "./layout.tsx";

type ShowToast = (text: string, tone?: Tone) => void;

interface Toast {
  readonly text: string;
  readonly tone: Tone;
}

const successMs = 6_000;
const ToastContext = createContext<ShowToast>(() => undefined);

/** A success disappears by itself. Warnings and errors stay until they are dismissed. */
export function useToast(): ShowToast {
  return useContext(ToastContext);
}

export function Toasts({ children }: { readonly children: ComponentChildren }): VNode {
  const [toasts, setToasts] = useState<readonly Toast[]>([]);
  const layer = useRef<HTMLDivElement>(null);
  const dismiss = (toast: Toast): void => setToasts((all) => all.filter((one) => one !== toast));
  const show = useCallback<ShowToast>((text, tone = "ok") => {
    const toast = { text, tone };
    setToasts((all) => [...all.filter((one) => one.text !== text), toast]);
    if (tone === "ok") setTimeout(dismiss, successMs, toast);
    // Showing the popover again puts it above a dialog that was opened later.
    layer.current?.togglePopover(false);
    layer.current?.togglePopover(true);
  }, []);
  useEffect(() => void layer.current?.togglePopover(true), []);
  return (
    <ToastContext.Provider value={show}>
      {children}
      <div ref={layer} class="toasts" popover="manual" role="log" aria-label="Notifications">
        {toasts.map((toast) => (
          <div key={toast.text} class={`toast ${toast.tone}`}>
            <Icon of={toneIcons[toast.tone]} />
            <span>
              <Prose text={toast.text} />
            </span>
            <button type="button" class="plain" aria-label="Dismiss" onClick={() => dismiss(toast)}>
              <Icon of={X} />
            </button>
          </div>
        ))}
      </div>
    </ToastContext.Provider>
  );
}
