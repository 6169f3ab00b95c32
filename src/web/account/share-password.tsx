import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { changeSharePassword } from "../api.ts";
import { Button } from "../kit/button.tsx";
import { Field, type Fields, Form } from "../kit/form.tsx";
import { Notice } from "../kit/layout.tsx";
import { enteredPassword, PasswordFields } from "../views/users.tsx";

/** The users of shares have no account on this page, so the form appears on the sign-in screen. */
export function SharePasswordForm({ onBack }: { readonly onBack: () => void }): VNode {
  const [outcome, setOutcome] = useState<string>();
  const submit = async (fields: Fields): Promise<void> => {
    const { applied } = await changeSharePassword({
      name: fields.text("name"),
      current_password: fields.raw("current"),
      password: enteredPassword(fields),
    });
    setOutcome(`Your password has been changed${applied ? "" : ", but the change is not in effect yet"}.`);
  };
  return (
    <>
      {outcome === undefined ? (
        <Form submit="Change password" onSubmit={submit}>
          <Field label="User name" name="name" autocomplete="username" />
          <Field label="Current password" name="current" type="password" autocomplete="current-password" />
          <PasswordFields />
        </Form>
      ) : (
        <Notice tone="info">
          {outcome} Enter the new password on each device that has saved the old one.
        </Notice>
      )}
      <Button label="Back" onClick={onBack} />
    </>
  );
}
