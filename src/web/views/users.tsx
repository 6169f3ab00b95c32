import { KeyRound, Plus, Trash2, Users as UsersIcon } from "lucide";
import type { VNode } from "preact";
import type { ShareRow } from "../../features/access/shares/contract.ts";
import type { ChangedUser } from "../../features/access/users/contract.ts";
import { confirmationOf } from "../../features/admin/page-server/page-calls.ts";
import { call, callConfirmed, Refusal } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { DialogButton, Menu } from "../kit/button.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Field, type Fields } from "../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../kit/form-dialog.tsx";
import { Card, Empty, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { offers } from "../model/share-request.ts";
import { localTime } from "../model/words.ts";

export function Users(): VNode {
  const users = useAnswer(() => call("users", {}), 10);
  const shares = useAnswer(() => call("shares", {}), 30).value;
  const add = (
    <DialogButton label="New user" icon={Plus} tone="primary">
      <FormDialog
        title="New user"
        submit="Add user"
        onSubmit={async (fields) =>
          success(
            "Added",
            await call("addUser", { name: fields.text("name"), password: enteredPassword(fields) }),
          )
        }
      >
        <Field label="User name" name="name" hint="Up to 20 letters and digits, such as alice." />
        <PasswordFields />
      </FormDialog>
    </DialogButton>
  );
  return (
    <View
      title="Share users"
      lead="The people who sign in to shares. They cannot sign in to this page."
      actions={add}
    >
      <Card title="Users">
        <Shown answer={users}>
          {(all) => (
            <Table
              label="Users"
              rows={all}
              keyOf={({ name }) => name}
              columns={[
                { title: "User", cell: ({ name }) => <b>{name}</b> },
                { title: "Shares", cell: ({ name }) => shares && sharesText(name, shares) },
                {
                  title: "Password set",
                  class: "number",
                  cell: ({ password_set_at }) => localTime(password_set_at),
                },
              ]}
              actions={({ name }) => <UserMenu name={name} />}
              empty={
                <Empty icon={UsersIcon} title="No users yet">
                  Give each person their own user. You can then decide for each share who may read it and who
                  may change it.
                </Empty>
              }
            />
          )}
        </Shown>
      </Card>
    </View>
  );
}

function sharesText(user: string, shares: readonly ShareRow[]): string {
  const names = shares
    .filter((share) => offers(share, "smb"))
    .flatMap(({ name, all_users, users, read_only_users }) => {
      if (read_only_users.includes(user)) return `${name} (read only)`;
      return all_users || users.includes(user) ? name : [];
    });
  return names.join(", ") || "None";
}

function UserMenu({ name }: { readonly name: string }): VNode {
  return (
    <Menu label={`Actions for ${name}`}>
      <DialogButton label="Change password" icon={KeyRound}>
        <FormDialog
          title={`Change the password of ${name}`}
          submit="Change password"
          onSubmit={async (fields) =>
            success(
              "Changed the password of",
              await call("setUserPassword", { name, password: enteredPassword(fields) }),
            )
          }
        >
          <PasswordFields />
        </FormDialog>
      </DialogButton>
      <DialogButton label="Remove" icon={Trash2} tone="danger">
        <ConfirmDialog
          title={`Remove the user ${name}`}
          submit="Remove user"
          phrase={confirmationOf("removeUser", { name })}
          onConfirm={async (typed) => success("Removed", await callConfirmed("removeUser", { name }, typed))}
        >
          <p>{name} loses access to all shares. The user's files are kept.</p>
        </ConfirmDialog>
      </DialogButton>
    </Menu>
  );
}

function success(verb: string, { name, applied }: ChangedUser): string {
  return `${verb} ${name}.${applied ? "" : " The change is not in effect yet."}`;
}

export function PasswordFields(): VNode {
  return (
    <div class="field-pairs">
      <Field
        label="Password"
        name="password"
        type="password"
        autocomplete="new-password"
        hint="At least 8 characters."
      />
      <Field label="Repeat the password" name="repeated" type="password" autocomplete="new-password" />
    </div>
  );
}

/** Throws USAGE. */
export function enteredPassword(fields: Fields): string {
  if (fields.raw("password") !== fields.raw("repeated"))
    throw new Refusal("USAGE", "the two passwords differ");
  return fields.raw("password");
}
