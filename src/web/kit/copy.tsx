import { Check, Copy as CopyIcon, Eye, EyeOff } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Icon } from "./icon.tsx";
import { useToast } from "./toast.tsx";

interface CopyProps {
  readonly text: string;
  /** Completes the button's name, "Copy …". */
  readonly label: string;
  /** Hides the text until the user asks to see it. */
  readonly secret?: boolean;
  /** Keeps the text's lines. */
  readonly block?: boolean;
}

const confirmationMs = 2_000;

export function Copy({ text, label, secret = false, block = false }: CopyProps): VNode {
  const [isCopied, setCopied] = useState(false);
  const [isRevealed, setRevealed] = useState(!secret);
  const toast = useToast();
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      setCopied(true);
      setTimeout(setCopied, confirmationMs, false);
    } catch {
      setRevealed(true);
      toast("The browser did not allow copying. Select the text and copy it yourself.", "warning");
    }
  };
  return (
    <span class={block ? "copy block" : "copy"}>
      <code>{isRevealed ? text : "•".repeat(20)}</code>
      {secret && (
        <button
          type="button"
          class="plain"
          aria-label={`${isRevealed ? "Hide" : "Show"} ${label}`}
          onClick={() => setRevealed(!isRevealed)}
        >
          <Icon of={isRevealed ? EyeOff : Eye} />
        </button>
      )}
      <button type="button" class="plain" title="Copy" aria-label={`Copy ${label}`} onClick={copy}>
        <Icon of={isCopied ? Check : CopyIcon} />
      </button>
      <span class="unseen" aria-live="polite">
        {isCopied && "Copied"}
      </span>
    </span>
  );
}
