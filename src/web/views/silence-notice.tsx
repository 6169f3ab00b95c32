import type { VNode } from "preact";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { ActionButton } from "../kit/button.tsx";
import { Notice } from "../kit/layout.tsx";
import { localTime } from "../model/words.ts";

/** Shown while alerts are silenced. It asks for the time only then, because that request reaches other members. */
export function SilenceNotice(): VNode | null {
  const silence = useStatus().conditions.find(({ code }) => code === "ALERTS_SILENCED");
  const until = useAnswer(
    async () => silence && (await call("alertChannels", {})).silencedUntil,
    60,
    silence?.text,
  ).value;
  if (silence === undefined) return null;
  return (
    <Notice tone="warning">
      <div class="row apart">
        No alerts are sent {until ? `until ${localTime(until)}` : "at the moment"}.
        <ActionButton label="End the silence" run={() => change("silenceAlerts", { seconds: 0 })} />
      </div>
    </Notice>
  );
}
