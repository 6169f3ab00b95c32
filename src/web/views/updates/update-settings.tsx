import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { UpdateOffer, UpdateWindow } from "#features/lifecycle/releases/contract.ts";
import { weekdays, windowText } from "#features/lifecycle/releases/window-text.ts";
import { change } from "../../change.ts";
import { ActionButton, DialogButton } from "../../kit/button.tsx";
import { Check, Choice, Field, type Fields, Select } from "../../kit/form.tsx";
import { FormDialog } from "../../kit/form-dialog.tsx";
import { Card, Facts } from "../../kit/layout.tsx";
import { inOwnZone, ownZone } from "../../model/time-zone.ts";

interface OfferProps {
  readonly offer: UpdateOffer;
}

const channels = [
  { value: "stable", label: "Stable", hint: "This is recommended. It gets each release last." },
  { value: "candidate", label: "Candidate", hint: "It gets each release before the stable channel." },
  { value: "edge", label: "Edge", hint: "It gets each release first, so use it only for tests." },
] as const;

export function UpdateSettings({ offer }: OfferProps): VNode {
  const { source, channel, window, isHeld } = offer;
  const actions = (
    <>
      <ActionButton
        label={isHeld ? "Allow updates" : "Hold updates"}
        run={() => change("setUpdatePolicy", { isHeld: !isHeld })}
      />
      <DialogButton label="Change" name="Change the update settings">
        <ChangeSettings offer={offer} />
      </DialogButton>
    </>
  );
  return (
    <Card title="Update settings" actions={actions}>
      <Facts
        rows={[
          ["Repository", source ?? "None"],
          ["Channel", channels.find(({ value }) => value === channel)?.label],
          ["Automatic updates", window === null ? "Off" : `On, ${windowText(inOwnZone(window))}`],
          ["Hold", isHeld && "No update starts until you allow updates again."],
        ]}
      />
    </Card>
  );
}

function ChangeSettings({ offer }: OfferProps): VNode {
  const [channel, setChannel] = useState(offer.channel);
  const [isAutomatic, setAutomatic] = useState(offer.window !== null);
  const stored = offer.window ?? { weekday: 0, minute: 180, timeZone: ownZone(), reboots: false };
  const { weekday, minute, timeZone, reboots } = inOwnZone(stored);
  return (
    <FormDialog
      title="Change the update settings"
      submit="Save"
      onSubmit={(fields) =>
        change("setUpdatePolicy", { channel, window: isAutomatic ? windowOf(fields, stored) : null })
      }
    >
      <Choice label="Channel" name="channel" options={channels} value={channel} onChange={setChannel} />
      <Check
        name="automatic"
        label="Install updates automatically once a week"
        checked={isAutomatic}
        onChange={setAutomatic}
      />
      {isAutomatic && (
        <>
          <div class="field-pairs">
            <Select
              label="Day"
              name="weekday"
              value={String(weekday)}
              options={weekdays.map((name, at) => [String(at), name])}
            />
            <Field
              label="Time"
              name="time"
              type="time"
              value={new Date(minute * 60_000).toISOString().slice(11, 16)}
              hint={`In the time zone ${timeZone}.`}
            />
          </div>
          <Check
            name="reboots"
            label="Also update the operating system, and reboot the nodes that need it"
            hint="A reboot can interrupt a copy to a share. A reboot that would stop the storage is left out."
            checked={reboots}
          />
        </>
      )}
    </FormDialog>
  );
}

/** A time that the user has not changed keeps its zone, and thereby that zone's daylight saving time. */
function windowOf(fields: Fields, stored: UpdateWindow): UpdateWindow {
  const [hours = 0, minutes = 0] = fields.text("time").split(":").map(Number);
  const [weekday, minute] = [Number(fields.text("weekday")), hours * 60 + minutes];
  const shown = inOwnZone(stored);
  const time = weekday === shown.weekday && minute === shown.minute ? stored : { ...shown, weekday, minute };
  return { ...time, reboots: fields.checked("reboots") };
}
