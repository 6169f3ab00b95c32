import type { VNode } from "preact";
import { Refusal } from "../api.ts";
import { Field, type Fields } from "../kit/form.tsx";

const shortestPassword = 10;

export function NewPasswordFields({
  label = "Password",
  sends = "password",
}: {
  readonly label?: string;
  readonly sends?: string;
}): VNode {
  const hint = `At least ${shortestPassword} characters. Several unrelated words make a good password.`;
  return (
    <>
      <Field label={label} name="new" sends={sends} type="password" autocomplete="new-password" hint={hint} />
      <Field label="Repeat the password" name="repeated" type="password" autocomplete="new-password" />
    </>
  );
}

/** Throws a Refusal if the password is too short, or if the two entries differ. */
export function newPassword(fields: Fields): string {
  const password = fields.raw("new");
  if (password !== fields.raw("repeated")) throw Refusal.at("repeated", "the two passwords differ");
  if (password.length >= shortestPassword) return password;
  throw Refusal.at("new", `must be at least ${shortestPassword} characters long`);
}
