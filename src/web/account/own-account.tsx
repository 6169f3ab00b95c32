import { KeyRound, Smartphone } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { renderSVG } from "uqr";
import { changed, type Outcome } from "#api/contract/outcome.ts";
import { obtainSession } from "../api.ts";
import { useStatus } from "../context.ts";
import { DialogButton } from "../kit/button.tsx";
import { Copy } from "../kit/copy.tsx";
import { Field, type Fields } from "../kit/form.tsx";
import { FormDialog } from "../kit/form-dialog.tsx";
import { Badge, Card, Facts } from "../kit/layout.tsx";
import { useViewer } from "../session.tsx";
import { NewPasswordFields, newPassword } from "./new-password.tsx";
import { CodeField } from "./sign-in.tsx";

export const roleNames = { administrator: "Administrator", viewer: "Viewer" } as const;

export function TwoStepBadge({ isOn }: { readonly isOn: boolean }): VNode {
  return <Badge tone={isOn ? "ok" : "neutral"}>{isOn ? "On" : "Off"}</Badge>;
}

export function OwnAccount(): VNode {
  const { name, role, two_step } = useViewer();
  if (name === null) {
    return (
      <Card title="Your account">
        <p>
          You signed in with a one-time link, so you are an administrator for 12 hours, without an account.
        </p>
      </Card>
    );
  }
  return (
    <Card title="Your account">
      <Facts
        rows={[
          ["Name", name],
          ["Role", roleNames[role]],
          ["Two-step sign-in", <TwoStepBadge key="state" isOn={two_step} />],
        ]}
      />
      <div class="row">
        <DialogButton label="Change password" icon={KeyRound} forViewers>
          <ChangePassword />
        </DialogButton>
        <DialogButton label={`Turn two-step sign-in ${two_step ? "off" : "on"}`} icon={Smartphone} forViewers>
          {two_step ? <TurnTwoStepOff /> : <TurnTwoStepOn name={name} />}
        </DialogButton>
      </div>
    </Card>
  );
}

function CurrentPassword(): VNode {
  return <Field label="Current password" name="password" type="password" autocomplete="current-password" />;
}

function ChangePassword(): VNode {
  const submit = async (fields: Fields): Promise<Outcome> => {
    await obtainSession("/own/password", {
      password: fields.raw("password"),
      new_password: newPassword(fields),
    });
    return changed("Your password was changed, and your other browsers were signed out.");
  };
  return (
    <FormDialog title="Change password" submit="Change password" onSubmit={submit}>
      <CurrentPassword />
      <NewPasswordFields label="New password" sends="new_password" />
    </FormDialog>
  );
}

function TurnTwoStepOn({ name }: { readonly name: string }): VNode {
  const [secret] = useState(randomSecret);
  const issuer = encodeURIComponent(useStatus().cluster?.name ?? "MicroCeph Mesh");
  const picture = renderSVG(`otpauth://totp/${issuer}:${name}?secret=${secret}&issuer=${issuer}`, {
    border: 4,
  });
  const submit = async (fields: Fields): Promise<Outcome> => {
    await obtainSession("/own/two-step", {
      password: fields.raw("password"),
      secret,
      code: fields.text("code"),
    });
    return changed("Two-step sign-in is on, and your other browsers were signed out.");
  };
  return (
    <FormDialog title="Turn two-step sign-in on" submit="Turn on" onSubmit={submit}>
      <p>Scan this QR code with an authenticator app, or enter the key below into the app.</p>
      <img
        class="qr-code"
        alt="QR code of the key"
        src={`data:image/svg+xml,${encodeURIComponent(picture)}`}
      />
      <Copy text={secret} label="the key" />
      <CodeField />
      <CurrentPassword />
    </FormDialog>
  );
}

function TurnTwoStepOff(): VNode {
  const submit = async (fields: Fields): Promise<Outcome> => {
    await obtainSession("/own/two-step", { password: fields.raw("password"), secret: null });
    return changed("Two-step sign-in is off.");
  };
  return (
    <FormDialog title="Turn two-step sign-in off" submit="Turn off" onSubmit={submit}>
      <p>Your password alone will then be enough to sign in.</p>
      <CurrentPassword />
    </FormDialog>
  );
}

/** 160 random bits in Base32. */
function randomSecret(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(32));
  return Array.from(bytes, (byte) => "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[byte % 32]).join("");
}
