import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { type Outcome, unchanged } from "#api/contract/outcome.ts";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { offers } from "#features/access/shares/share-text.ts";
import type { UserRow } from "#features/access/users/contract.ts";
import { accessOf, isGroup, type Lists } from "#features/storage/share-volumes/rights.ts";
import { formatFor } from "#version/formats.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { type Report, useAnswer } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { Choice, type Fields, Select } from "../../kit/form.tsx";
import { FormDialog } from "../../kit/form-dialog.tsx";
import { Notice } from "../../kit/layout.tsx";
import { useSearch } from "../../kit/search.tsx";
import {
  accessChange,
  type Entry,
  groupChoice,
  listsOf,
  nobody,
  userChoice,
  withAllUsers,
  withEntries,
  withoutNeedlessDenials,
} from "../../model/share-access.ts";

type Entries = ReadonlyMap<string, Entry>;

/** Returns a function that gives the lists as the cluster's format can store them. */
function useStorable(users: readonly UserRow[]): (lists: Lists) => Lists {
  const format = useStatus().cluster?.format?.inForce ?? 0;
  return (lists) => (format >= formatFor.deniedUsers ? lists : withoutNeedlessDenials(lists, users));
}

interface ShareAccess {
  readonly lists: Lists;
  /** True while the form suggests the present users for a new share. */
  readonly isPreselected: boolean;
  /** Takes the suggestion back, so that the owner has to choose each user. */
  readonly clear: () => void;
  readonly fields: VNode;
}

/** The choice of who may use a share. */
export function useShareAccess(
  share: ShareRow | undefined,
  users: readonly UserRow[],
  isReadOnly: boolean,
): ShareAccess {
  const stored = share && listsOf(share);
  const [chosenAllUsers, setAllUsers] = useState<boolean>();
  const allUsers = chosenAllUsers ?? stored?.allUsers ?? false;
  const [entries, setEntries] = useState<Entries>(new Map());
  const [isPreselected, setPreselected] = useState(share === undefined);
  // A member of a chosen group is not preselected, so that the group decides.
  const initial = stored ?? withEntries({ ...nobody, allUsers: isPreselected }, entries);
  const lists = withEntries(withAllUsers(initial, allUsers, users), entries);
  const choose = (name: string) => (entry: string) => setEntries(new Map(entries).set(name, entry as Entry));
  // A group that has no members any more is listed as long as the share names it.
  const groups = new Set([
    ...users.flatMap((user) => user.groups ?? []).map((group) => `@${group}`),
    ...[...initial.users, ...initial.readOnlyUsers].filter(isGroup),
  ]);
  const search = useSearch([...[...groups].sort(), ...users], (one) =>
    typeof one === "string" ? one : [one.name, ...(one.groups ?? [])].join(" "),
  );
  const fields = (
    <>
      <Choice
        label="Who may use it"
        name="who"
        value={allUsers ? "all" : "chosen"}
        onChange={(who) => setAllUsers(who === "all")}
        options={[
          {
            value: "chosen",
            label: "Only chosen users",
            hint: "Users whom you add later get access only through a group.",
          },
          { value: "all", label: "All users, also later ones", hint: "You can make exceptions below." },
        ]}
      />
      {search.field}
      <div class="field-pairs">
        {search.found
          .filter((one) => typeof one === "string")
          .map((group) => (
            <Select
              key={group}
              label={`Group ${group.slice(1)}`}
              name={`access:${group}`}
              {...groupChoice(lists, group)}
              onChange={choose(group)}
            />
          ))}
        {search.found
          .filter((one) => typeof one !== "string")
          .map((user) => (
            <Select
              key={user.name}
              label={user.name}
              name={`access:${user.name}`}
              {...userChoice(lists, user)}
              onChange={choose(user.name)}
            />
          ))}
      </div>
      {share !== undefined && !lists.allUsers && users.every((user) => accessOf(lists, user) === null) && (
        <Notice tone="warning">With these choices, no user can open this share.</Notice>
      )}
      {isReadOnly && <small>{readOnlyText}</small>}
    </>
  );
  const clear = (): void => {
    setPreselected(false);
    setAllUsers(false);
  };
  return { lists: useStorable(users)(lists), isPreselected, clear, fields };
}

const readOnlyText = "Users can only read this share, because only NFS may change its files.";

/** Shows which shares a user can open, and offers the others, except the home folders of present and former users. */
export function UserShares({ name }: { readonly name: string }): VNode {
  const answer = useAnswer(() => Promise.all([call("shares", {}), call("users", {})]), 60);
  const [shares = [], users = []] = answer.value ?? [];
  const user = users.find((one) => one.name === name) ?? { name, shares: [] };
  const [entries, setEntries] = useState<Entries>(new Map());
  const storable = useStorable(users);
  const chosenFor = (share: ShareRow): Lists => {
    const entry = entries.get(share.name);
    return withEntries(listsOf(share), new Map(entry && [[name, entry]]));
  };
  const isOffered = (share: ShareRow): boolean =>
    user.shares?.some((one) => one.name === share.name) || (offers(share, "smb") && !share.may_be_home);
  const search = useSearch(shares.filter(isOffered), (share) => share.name);
  const save = async (_: Fields, report: Report): Promise<Outcome> => {
    const outcomes: Outcome[] = [];
    for (const share of shares.filter((one) => entries.has(one.name))) {
      const access = accessChange(listsOf(share), storable(chosenFor(share)), users);
      outcomes.push(await change("setShare", { name: share.name, ...access }, { report }));
    }
    // The gateway applies the changes in order, so the last one shows whether all are in effect.
    const last = outcomes.at(-1);
    return last
      ? { ...last, text: outcomes.map(({ text }) => text).join(" ") }
      : unchanged("Nothing was changed.");
  };
  return (
    <FormDialog
      title={`The shares of ${name}`}
      submit="Save"
      ready={answer.value !== undefined}
      onSubmit={save}
    >
      {search.field}
      <Shown answer={answer}>
        {() =>
          shares.some(isOffered) ? (
            <div class="field-pairs">
              {search.found.map((share) => (
                <Select
                  key={share.name}
                  label={share.name}
                  name={`access:${share.name}`}
                  hint={
                    entries.has(share.name) && users.every((one) => accessOf(chosenFor(share), one) === null)
                      ? "With this choice, no user can open this share."
                      : share.writer === "nfs" && readOnlyText
                  }
                  {...userChoice(chosenFor(share), user)}
                  onChange={(entry) => setEntries(new Map(entries).set(share.name, entry as Entry))}
                />
              ))}
            </div>
          ) : (
            <p>There is no share to choose yet.</p>
          )
        }
      </Shown>
    </FormDialog>
  );
}
