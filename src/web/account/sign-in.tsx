import { Boxes } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { changeSharePassword, obtainSession, Refusal } from "../api.ts";
import { change } from "../change.ts";
import { Button } from "../kit/button.tsx";
import { Refused } from "../kit/feedback.tsx";
import { Check, Field, type Fields, Form } from "../kit/form.tsx";
import { Icon } from "../kit/icon.tsx";
import { Card, Notice } from "../kit/layout.tsx";
import { enteredPassword, PasswordFields } from "../views/users.tsx";
import { NewPasswordFields, newPassword } from "./new-password.tsx";

interface EntranceProps {
  readonly title: string;
  readonly children: ComponentChildren;
}

/** The frame of the views that appear before the shell. */
export function Entrance({ title, children }: EntranceProps): VNode {
  useEffect(() => {
    document.title = `${title} · MicroCeph Mesh`;
  }, [title]);
  return (
    <main class="entrance">
      <div class="row">
        <span class="logo">
          <Icon of={Boxes} />
        </span>
        <h1>MicroCeph Mesh</h1>
      </div>
      <Card title={title}>{children}</Card>
    </main>
  );
}

export function SignIn({ linkRefusal }: { readonly linkRefusal: Refusal | undefined }): VNode {
  const [needsCode, setNeedsCode] = useState(false);
  const [isUntouched, setUntouched] = useState(true);
  const [changesSharePassword, setChangesSharePassword] = useState(false);
  const form = useRef<HTMLDivElement>(null);
  useEffect(() => {
    form.current?.querySelector<HTMLElement>(`[name=${needsCode ? "code" : "name"}]`)?.focus();
  }, [needsCode]);
  const submit = async (fields: Fields): Promise<void> => {
    setUntouched(false);
    const credentials = {
      name: fields.text("name"),
      password: fields.raw("password"),
      code: fields.text("code"),
    };
    try {
      await obtainSession("/sign-in", { ...credentials, stay: fields.checked("stay") });
    } catch (error) {
      if (Refusal.of(error).code !== "CODE_NEEDED") throw error;
      setNeedsCode(true);
    }
  };
  if (changesSharePassword) {
    return (
      <Entrance title="Change your password for shares">
        <SharePasswordForm onBack={() => setChangesSharePassword(false)} />
      </Entrance>
    );
  }
  return (
    <Entrance title="Sign in">
      {isUntouched && <Refused refusal={linkRefusal} />}
      <div ref={form}>
        <Form submit="Sign in" onSubmit={submit}>
          <Field label="Name" name="name" autocomplete="username" />
          <Field label="Password" name="password" type="password" autocomplete="current-password" />
          {needsCode && <CodeField />}
          <Check label="Stay signed in for 30 days" name="stay" />
        </Form>
      </div>
      <p class="quiet">
        If you have no account yet or cannot sign in, run <code>sudo microceph ui</code> on a node, and open
        the link that it prints.
      </p>
      <Button label="Change your password for shares" onClick={() => setChangesSharePassword(true)} />
    </Entrance>
  );
}

export function CodeField(): VNode {
  return (
    <Field
      label="Code"
      name="code"
      inputMode="numeric"
      autocomplete="one-time-code"
      hint="The six digits that your authenticator app shows."
    />
  );
}

export interface Credentials {
  readonly name: string;
  readonly password: string;
}

export function FirstAdministrator({ onSkip }: { readonly onSkip: () => void }): VNode {
  const create = async (credentials: Credentials): Promise<void> => {
    await change("addAccount", { ...credentials, role: "administrator" });
    await obtainSession("/sign-in", credentials);
  };
  return (
    <Entrance title="Create the first administrator">
      <p class="quiet">
        With this account, you can sign in on every node and do the everyday work. A few rare jobs, such as
        installing a package file or recovering a lost cluster, need a terminal.
      </p>
      <FirstAdministratorForm create={create} />
      <Button label="Skip for now" onClick={onSkip} />
    </Entrance>
  );
}

export function FirstAdministratorForm({
  create,
}: {
  readonly create: (credentials: Credentials) => Promise<void>;
}): VNode {
  return (
    <Form
      submit="Create account"
      onSubmit={(fields) => create({ name: fields.text("name"), password: newPassword(fields) })}
    >
      <Field
        label="Name"
        name="name"
        autocomplete="username"
        hint="Up to 20 letters and digits, such as alice."
      />
      <NewPasswordFields />
    </Form>
  );
}

/** The users of shares have no account on this page, so the form appears on the sign-in screen. */
function SharePasswordForm({ onBack }: { readonly onBack: () => void }): VNode {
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
