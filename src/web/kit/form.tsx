import type { ComponentChildren, VNode } from "preact";
import { useId, useRef } from "preact/hooks";
import { type Report, useAction } from "../hooks.ts";
import { Button } from "./button.tsx";
import { Progress, Refused } from "./feedback.tsx";
import { FieldRefusalContext, useFieldRefusal, useRefusedField } from "./refused-field.ts";

/** What the user has entered, by the names of the fields. */
export interface Fields {
  /** Without surrounding spaces. */
  text(name: string): string;
  /** Exactly as typed, for passwords. */
  raw(name: string): string;
  checked(name: string): boolean;
  all(name: string): string[];
}

export interface FormProps {
  /** The label of the submit button. */
  readonly submit: string;
  readonly tone?: "primary" | "danger" | undefined;
  /** While this is false, the form cannot be submitted. */
  readonly ready?: boolean | undefined;
  readonly onSubmit: (fields: Fields, report: Report) => Promise<unknown>;
  readonly onCancel?: () => void;
  readonly children?: ComponentChildren;
}

/** Shows the progress of `onSubmit`, and the error that it throws. An error about a value appears at its field. */
export function Form({
  submit,
  tone = "primary",
  ready = true,
  onSubmit,
  onCancel,
  children,
}: FormProps): VNode {
  const action = useAction();
  const isBusy = action.progress !== null;
  const form = useRef<HTMLFormElement>(null);
  // A busy form may hide its fields, which then cannot take the focus.
  const refused = useRefusedField(form, isBusy ? undefined : action.refusal);
  return (
    <form
      ref={form}
      class={isBusy ? "stack busy" : "stack"}
      onSubmit={(event) => {
        event.preventDefault();
        const fields = fieldsOf(new FormData(event.currentTarget));
        if (ready) action.run((report) => onSubmit(fields, report));
      }}
    >
      <FieldRefusalContext.Provider value={refused}>{children}</FieldRefusalContext.Provider>
      <div class="form-end stack">
        {refused === undefined && <Progress action={action} />}
        <div class="row">
          {onCancel && <Button label={isBusy ? "Continue in the background" : "Cancel"} onClick={onCancel} />}
          <button type="submit" class={tone} disabled={!ready} aria-disabled={isBusy}>
            {submit}
          </button>
        </div>
      </div>
    </form>
  );
}

function fieldsOf(data: FormData): Fields {
  const raw = (name: string): string => String(data.get(name) ?? "");
  return {
    raw,
    text: (name) => raw(name).trim(),
    checked: (name) => data.has(name),
    all: (name) => data.getAll(name).map(String),
  };
}

interface Labelled {
  readonly label: string;
  readonly name: string;
  readonly hint?: ComponentChildren;
}

interface FieldProps extends Labelled {
  /** The fields of the request that get this value, separated by spaces, besides `name`. */
  readonly sends?: string;
  /** A `count` is text with only digits. The browser's own type for numbers drops a comma, so that 1,5 becomes 15. */
  readonly type?: "text" | "password" | "email" | "url" | "count" | "search" | "time";
  readonly optional?: boolean;
  /** The initial text. */
  readonly value?: string | undefined;
  readonly placeholder?: string;
  readonly autocomplete?: string;
  readonly inputMode?: "numeric" | "decimal";
  readonly onInput?: (text: string) => void;
}

export function Field({
  label,
  hint,
  optional = false,
  value,
  type = "text",
  onInput,
  sends,
  ...input
}: FieldProps): VNode {
  const id = useId();
  const refusal = useFieldRefusal(input.name);
  return (
    <div class="field">
      <div>
        <label for={id}>{label}</label> {optional && type !== "search" && <small>optional</small>}
      </div>
      <input
        id={id}
        // The types of Preact tie each input type to its own set of ARIA roles.
        type={type === "count" ? "text" : (type as "text")}
        {...(type === "count" && {
          inputMode: "numeric",
          pattern: String.raw`\s*\d+\s*`,
          title: "A whole number",
        })}
        required={!optional}
        defaultValue={value}
        autocapitalize="none"
        autocomplete="off"
        spellcheck={false}
        data-sends={sends ?? ""}
        aria-invalid={refusal && true}
        aria-describedby={hint ? `${id}-hint` : undefined}
        onInput={({ currentTarget }) => onInput?.(currentTarget.value)}
        {...input}
      />
      <Refused refusal={refusal} label={label} />
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface SelectProps extends Labelled {
  readonly options: readonly (readonly [value: string, text: string])[];
  /** With `onChange`, the present value. Otherwise, the initial value. */
  readonly value?: string | undefined;
  readonly onChange?: (value: string) => void;
}

export function Select({ label, name, hint, options, value, onChange }: SelectProps): VNode {
  const id = useId();
  // The DOM's `defaultSelected` does not override what the user has chosen.
  const chosen = (option: string): object => ({
    [onChange ? "selected" : "defaultSelected"]: option === value,
  });
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select id={id} name={name} onChange={({ currentTarget }) => onChange?.(currentTarget.value)}>
        {options.map(([option, text]) => (
          <option key={option} value={option} {...chosen(option)}>
            {text}
          </option>
        ))}
      </select>
      {hint && <small>{hint}</small>}
    </div>
  );
}

interface CheckProps extends Labelled {
  /** The initial state. */
  readonly checked?: boolean | undefined;
  readonly onChange?: (checked: boolean) => void;
}

export function Check({ label, name, hint, checked = false, onChange }: CheckProps): VNode {
  return (
    <label class="check">
      <input
        type="checkbox"
        name={name}
        defaultChecked={checked}
        onChange={({ currentTarget }) => onChange?.(currentTarget.checked)}
      />
      <span>
        {label} {hint && <small>{hint}</small>}
      </span>
    </label>
  );
}

interface ChoiceProps<Value extends string> extends Omit<Labelled, "hint"> {
  readonly options: readonly { readonly value: Value; readonly label: string; readonly hint?: string }[];
  readonly value: Value | undefined;
  readonly onChange: (value: Value) => void;
}

export function Choice<Value extends string>({
  label,
  name,
  options,
  value,
  onChange,
}: ChoiceProps<Value>): VNode {
  return (
    <fieldset class="choice">
      <legend>{label}</legend>
      {options.map((option) => (
        <label key={option.value} class="check">
          <input
            type="radio"
            name={name}
            value={option.value}
            checked={option.value === value}
            onChange={() => onChange(option.value)}
          />
          <span>
            {option.label} {option.hint && <small>{option.hint}</small>}
          </span>
        </label>
      ))}
    </fieldset>
  );
}
