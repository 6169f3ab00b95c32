import { KeyRound, Plus, Trash2, UserCog } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Outcome } from "#api/contract/outcome.ts";
import type { AccountRow } from "#features/admin/accounts/contract.ts";
import type { Role } from "#features/admin/accounts/state.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useAnswer } from "../hooks.ts";
import { DialogButton, Menu } from "../kit/button.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Choice, Field, type Fields } from "../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../kit/form-dialog.tsx";
import { Card, Empty, Notice } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { localTime } from "../model/words.ts";
import { useViewer } from "../session.tsx";
import { NewPasswordFields, newPassword } from "./new-password.tsx";
import { roleNames, TwoStepBadge } from "./own-account.tsx";

const roleOptions = [
  {
    value: "viewer",
    label: roleNames.viewer,
    hint: "Sees the cluster's state, but no keys or files, and changes nothing.",
  },
  { value: "administrator", label: roleNames.administrator, hint: "Can change and delete everything." },
] as const;

export function AllAccounts(): VNode {
  const accounts = useAnswer(() => call("accounts", {}), 10);
  const viewer = useViewer();
  const add = (
    <DialogButton label="New account" icon={Plus} tone="primary">
      <NewAccount initialRole={viewer.has_accounts ? "viewer" : "administrator"} />
    </DialogButton>
  );
  return (
    <Card title="All accounts" actions={add}>
      <Shown answer={accounts}>
        {(all) => (
          <Table
            label="All accounts"
            rows={all}
            keyOf={({ name }) => name}
            columns={[
              { title: "Account", cell: ({ name }) => <b>{name}</b> },
              { title: "Role", cell: ({ role }) => roleNames[role] },
              { title: "Two-step sign-in", cell: ({ two_step }) => <TwoStepBadge isOn={two_step} /> },
              { title: "Password set", class: "number", cell: (one) => localTime(one.password_set_at) },
            ]}
            // Administrators cannot lock themselves out here.
            actions={(account) =>
              account.name !== viewer.name && (
                <AccountMenu
                  account={account}
                  isOnlyAdministrator={all.every(
                    (one) => (one.role === "administrator") === (one === account),
                  )}
                />
              )
            }
            empty={
              <Empty icon={UserCog} title="No accounts yet">
                With an account, you can sign in on every node, and routine jobs need no terminal.
              </Empty>
            }
          />
        )}
      </Shown>
    </Card>
  );
}

function NewAccount({ initialRole }: { readonly initialRole: Role }): VNode {
  const [role, setRole] = useState(initialRole);
  const submit = async (fields: Fields): Promise<Outcome> =>
    change("addAccount", { name: fields.text("name"), password: newPassword(fields), role });
  return (
    <FormDialog title="New account" submit="Add account" onSubmit={submit}>
      <Field label="Name" name="name" hint="Up to 20 letters and digits, such as alice." />
      <NewPasswordFields />
      <Choice label="Role" name="role" options={roleOptions} value={role} onChange={setRole} />
    </FormDialog>
  );
}

export function ResetPassword({ name }: { readonly name: string }): VNode {
  const reset = async (fields: Fields): Promise<Outcome> =>
    change("resetAccount", { name, password: newPassword(fields) });
  return (
    <FormDialog title={`Reset the password of ${name}`} submit="Reset password" onSubmit={reset}>
      <p>This also turns two-step sign-in off, and signs {name} out everywhere.</p>
      <NewPasswordFields label="New password" />
    </FormDialog>
  );
}

interface AccountProps {
  readonly account: AccountRow;
  readonly isOnlyAdministrator: boolean;
}

function LastAdministratorWarning({ name }: { readonly name: string }): VNode {
  return (
    <Notice tone="warning">
      {name} is the only administrator. Afterwards, changes on this page need a new link from{" "}
      <code>microceph ui</code>, which you run in a terminal on a node.
    </Notice>
  );
}

function AccountMenu({ account, isOnlyAdministrator }: AccountProps): VNode {
  const { name } = account;
  const remove = async (typed: string): Promise<Outcome> => change("removeAccount", { name }, { typed });
  return (
    <Menu label={`Actions for ${name}`}>
      <DialogButton label="Change role" icon={UserCog}>
        <ChangeRole account={account} isOnlyAdministrator={isOnlyAdministrator} />
      </DialogButton>
      <DialogButton label="Reset password" icon={KeyRound}>
        <ResetPassword name={name} />
      </DialogButton>
      <DialogButton label="Remove" icon={Trash2} tone="danger">
        <ConfirmDialog
          title={`Remove the account ${name}`}
          submit="Remove account"
          phrase={confirmationOf("removeAccount", { name })}
          onConfirm={remove}
        >
          <p>{name} is signed out everywhere and can no longer sign in. Shares and files are not affected.</p>
          {isOnlyAdministrator && <LastAdministratorWarning name={name} />}
        </ConfirmDialog>
      </DialogButton>
    </Menu>
  );
}

function ChangeRole({ account: { name, role: before }, isOnlyAdministrator }: AccountProps): VNode {
  const [role, setRole] = useState(before);
  const submit = async (): Promise<Outcome> => change("setAccountRole", { name, role });
  return (
    <FormDialog title={`Change the role of ${name}`} submit="Change role" onSubmit={submit}>
      <Choice label="Role" name="role" options={roleOptions} value={role} onChange={setRole} />
      {isOnlyAdministrator && role !== before && <LastAdministratorWarning name={name} />}
    </FormDialog>
  );
}
