import { FolderOpen, KeyRound, Plus, Trash2, Users as UsersIcon } from "lucide";
import type { VNode } from "preact";
import type { UserRow } from "#features/access/users/contract.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { grantText } from "#features/storage/share-volumes/rights.ts";
import { call, finish, Refusal } from "../api.ts";
import { change } from "../change.ts";
import { type Report, useAnswer } from "../hooks.ts";
import { DialogButton, Menu } from "../kit/button.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Field, type Fields } from "../kit/form.tsx";
import { ConfirmDialog, type Ending, FormDialog } from "../kit/form-dialog.tsx";
import { Card, Empty, Notice, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { sharesOnlyOf } from "../model/share-access.ts";
import { localTime } from "../model/words.ts";
import { UserShares } from "./shares/share-access.tsx";

export function Users(): VNode {
  const users = useAnswer(() => call("users", {}), 10);
  const add = (
    <DialogButton label="New user" icon={Plus} tone="primary">
      <NewUser />
    </DialogButton>
  );
  return (
    <View
      title="Share users"
      lead="The people who sign in to shares. They cannot sign in to this page, but can change their own password on its sign-in screen."
      actions={add}
    >
      <Card title="Users">
        <Shown answer={users}>
          {(all) => (
            <Table
              label="Users"
              textOf={({ name, groups = [] }) => [name, ...groups].join(" ")}
              rows={all}
              keyOf={({ name }) => name}
              columns={[
                { title: "User", cell: ({ name }) => <b>{name}</b> },
                { title: "Groups", cell: ({ groups = [] }) => groups.join(", ") },
                {
                  title: "Shares",
                  cell: ({ shares }) => shares && (shares.map(grantText).join(", ") || "None"),
                },
                {
                  title: "Password set",
                  class: "number",
                  cell: ({ password_set_at }) => localTime(password_set_at),
                },
              ]}
              actions={(user) => <UserMenu user={user} users={all} />}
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
      <HomeFolders />
    </View>
  );
}

function NewUser(): VNode {
  const add = async (fields: Fields, report: Report): Promise<Ending> => {
    const groups = enteredGroups(fields);
    const request = { name: fields.text("name"), password: enteredPassword(fields) };
    const outcome = await change("addUser", { ...request, ...(groups.length > 0 && { groups }) });
    const user = outcome.result;
    if (user.home_job !== undefined) await finish(await call("job", { id: user.home_job }), report);
    if (!user.shares?.length && !user.other_shares?.length) return outcome;
    return { ...outcome, next: <UserShares name={user.name} /> };
  };
  return (
    <FormDialog title="New user" submit="Add user" onSubmit={add}>
      <Field label="User name" name="name" hint="Up to 20 letters and digits, such as alice." />
      <PasswordFields />
      <GroupsField groups={[]} />
    </FormDialog>
  );
}

function GroupsField({ groups }: { readonly groups: readonly string[] }): VNode {
  return (
    <Field
      label="Groups"
      name="groups"
      sends="add_groups"
      optional
      value={groups.join(", ")}
      hint="Names such as family or kids, separated by commas. You can give a whole group access to a share."
    />
  );
}

/** Throws USAGE. */
function enteredGroups(fields: Fields): string[] {
  const groups = fields
    .text("groups")
    .toLowerCase()
    .split(/[,;@]/)
    .map((group) => group.trim())
    .filter(Boolean);
  const spaced = groups.find((group) => /\s/.test(group));
  if (spaced === undefined) return groups;
  throw Refusal.at(
    "groups",
    `a name cannot contain a space. Write ${spaced.replace(/\s+/g, "-")} for one group, or separate several groups with commas`,
  );
}

function HomeFolders(): VNode {
  const answer = useAnswer(() => call("homeFolders", {}), 10);
  const set = (enabled: boolean, label: string, text: string): VNode => (
    <DialogButton label={label}>
      <FormDialog
        title={label}
        submit={label}
        onSubmit={(_, report) => change("setHomeFolders", { enabled }, { report })}
      >
        <p>{text}</p>
      </FormDialog>
    </DialogButton>
  );
  return (
    <Card title="Home folders">
      <Shown answer={answer}>
        {({ enabled }) => (
          <>
            <p>
              {enabled ? "Each new user gets a private share." : "Users have no private share of their own."}
            </p>
            <div class="row">
              {set(
                true,
                enabled ? "Create missing home folders" : "Turn home folders on",
                "Each present and future user gets a share that only this user can open.",
              )}
              {enabled &&
                set(false, "Turn home folders off", "The existing home folders and their files are kept.")}
            </div>
          </>
        )}
      </Shown>
    </Card>
  );
}

export function ChangePassword({ name }: { readonly name: string }): VNode {
  return (
    <FormDialog
      title={`Change the password of ${name}`}
      submit="Change password"
      onSubmit={async (fields) => change("setUserPassword", { name, password: enteredPassword(fields) })}
    >
      <PasswordFields />
    </FormDialog>
  );
}

function UserMenu({ user, users }: { readonly user: UserRow; readonly users: readonly UserRow[] }): VNode {
  const { name, groups = [], home } = user;
  const soleShares = sharesOnlyOf(user, users);
  return (
    <Menu label={`Actions for ${name}`}>
      <DialogButton label="Change password" icon={KeyRound}>
        <ChangePassword name={name} />
      </DialogButton>
      <DialogButton label="Choose shares" icon={FolderOpen}>
        <UserShares name={name} />
      </DialogButton>
      <DialogButton label="Change groups" icon={UsersIcon}>
        <FormDialog
          title={`Change the groups of ${name}`}
          submit="Save"
          onSubmit={async (fields) => {
            const entered = enteredGroups(fields);
            const added = entered.filter((group) => !groups.includes(group));
            const removed = groups.filter((group) => !entered.includes(group));
            return change("setUserGroups", { name, add_groups: added, remove_groups: removed });
          }}
        >
          <GroupsField groups={groups} />
        </FormDialog>
      </DialogButton>
      <DialogButton label="Remove" icon={Trash2} tone="danger">
        <ConfirmDialog
          title={`Remove the user ${name}`}
          submit="Remove user"
          phrase={confirmationOf("removeUser", { name })}
          onConfirm={(typed) => change("removeUser", { name }, { typed })}
        >
          <p>
            {name} is signed out on every device, and loses access to all shares. The user's files are kept.
          </p>
          {soleShares.length > 0 && (
            <Notice tone="warning">
              No other user can open {soleShares.join(", ")}. To keep using the files, give another user
              access under Shares.
            </Notice>
          )}
          {home !== undefined && (
            <p>
              The home folder is kept too. To delete it, remove the share <b>{home}</b> under <b>Shares</b>,
              and choose <b>Delete the files</b>.
            </p>
          )}
        </ConfirmDialog>
      </DialogButton>
    </Menu>
  );
}

export function PasswordFields(): VNode {
  return (
    <div class="field-pairs">
      <Field
        label="Password"
        name="password"
        sends="new_user.password"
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
    throw Refusal.at("repeated", "the two passwords differ");
  return fields.raw("password");
}
