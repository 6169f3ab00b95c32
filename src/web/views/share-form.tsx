import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { ShareChange, ShareRow } from "../../features/access/shares/contract.ts";
import { allowedClients } from "../../features/access/shares/share-text.ts";
import { call, finish, Refusal } from "../api.ts";
import { type Report, useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { Check, Choice, Field, type Fields, Select } from "../kit/form.tsx";
import { FormDialog, type Outcome } from "../kit/form-dialog.tsx";
import { Details, Notice } from "../kit/layout.tsx";
import { useToast } from "../kit/toast.tsx";
import {
  changeRequest,
  createRequest,
  offers,
  type ShareForm,
  shareFormProblem,
  withCommonList,
} from "../model/share-request.ts";
import { enteredQuota, QuotaField } from "./quota.tsx";
import { ConnectShare } from "./share-dialogs.tsx";
import { enteredPassword, PasswordFields } from "./users.tsx";
import { useVirtualIpOffer, VirtualIpOfferFields } from "./virtual-ip.tsx";

type Who = "all" | "chosen";

interface Props {
  /** The share to edit; undefined for a new one. */
  readonly share?: ShareRow | undefined;
}

export function ShareDialog({ share }: Props): VNode {
  const users = useAnswer(async () => (await call("users", {})).map(({ name }) => name), 60);
  const offer = useVirtualIpOffer(share === undefined);
  const toast = useToast();
  const [smb, setSmb] = useState(share === undefined || offers(share, "smb"));
  const [nfs, setNfs] = useState(share !== undefined && offers(share, "nfs"));
  const [who, setWho] = useState<Who>(share?.all_users === false ? "chosen" : "all");
  // Each field disappears while its protocol is switched off, and must keep its text.
  const [smbClients, setSmbClients] = useState(share && allowedClients(share, "smb").join(", "));
  const [nfsClients, setNfsClients] = useState(
    share && offers(share, "nfs") ? allowedClients(share, "nfs").join(", ") || "*" : "",
  );
  const losesWriter = share !== undefined && !{ smb, nfs }[share.writer];
  const save = async (fields: Fields, report: Report): Promise<Outcome> => {
    const form = readForm(fields, who, users.value ?? [], share);
    const problem = shareFormProblem(form);
    if (problem !== null) throw new Refusal("USAGE", problem);
    const [vip, user] = [fields.text("vip"), fields.text("user")];
    const create = {
      ...createRequest(fields.text("name"), form),
      ...(vip !== "" && { vip }),
      ...(user !== "" && { new_user: { name: user, password: enteredPassword(fields) } }),
    };
    const change = share && changeRequest(share, form);
    const job = await (change ? call("setShare", change) : call("createShare", create)).catch(
      (error: unknown) => {
        const common = withCommonList(change ?? create, form);
        if (common === null || Refusal.of(error).code !== "MEMBERS_NOT_UPGRADED") throw error;
        return call(change ? "setShare" : "createShare", common);
      },
    );
    const { name, applied } = (await finish(job, report)).result as unknown as ShareChange;
    if (!applied) toast(`The settings of ${name} are saved, but are not in effect yet.`, "warning");
    if (share !== undefined) return `Saved ${name}.`;
    toast(`Created the share ${name}.`);
    return <ConnectShare name={name} />;
  };
  return (
    <FormDialog
      title={share ? `Edit ${share.name}` : "New share"}
      submit={share ? "Save" : "Create share"}
      ready={users.value !== undefined && (offer.value !== undefined || offer.refusal !== undefined)}
      onSubmit={save}
    >
      {share === undefined && (
        <Field label="Share name" name="name" hint="The name that your computers show, such as Photos." />
      )}
      <fieldset class="choice">
        <legend>How computers connect</legend>
        <Check
          name="smb"
          label="SMB"
          hint="For Windows, macOS and Linux. People sign in with a password."
          checked={smb}
          onChange={setSmb}
        />
        <Check
          name="nfs"
          label="NFS"
          hint={`For Linux servers. There is no password.${(share?.writer ?? (smb ? "smb" : "nfs")) === "smb" ? " The share is read-only through NFS, because SMB has the write access." : ""}`}
          checked={nfs}
          onChange={setNfs}
        />
      </fieldset>
      {losesWriter && (
        <Notice tone="warning">
          If you turn {share.writer.toUpperCase()} off, the share becomes read-only, because the other
          protocol has no write access.
        </Notice>
      )}
      {/* These fields must keep what the user has chosen, even if a later request for the users fails. */}
      {users.value === undefined ? (
        <Shown answer={users}>{() => null}</Shown>
      ) : (
        smb &&
        (users.value.length === 0 && !share ? (
          <FirstUser />
        ) : (
          <Access names={users.value} share={share} who={who} onChange={setWho} />
        ))
      )}
      {nfs && (
        <Field
          label="Computers that may use NFS"
          name="nfsClients"
          value={nfsClients}
          onInput={setNfsClients}
          hint="Addresses or networks such as 192.0.2.7, or * for all computers. These computers need no password."
        />
      )}
      <VirtualIpOfferFields offer={offer} />
      <QuotaField quota={share?.quota_bytes ?? null} />
      {smb && (
        <Details summary="More options">
          <Field
            label="Computers that may use SMB"
            name="smbClients"
            optional
            value={smbClients}
            onInput={setSmbClients}
            hint="Addresses or networks such as 192.0.2.0/24. By default, people can sign in from all computers."
          />
          <Check
            name="timeMachine"
            label="Offer the share for Time Machine backups"
            checked={share?.time_machine}
          />
        </Details>
      )}
    </FormDialog>
  );
}

function readForm(
  fields: Fields,
  who: Who,
  users: readonly string[],
  share: ShareRow | undefined,
): ShareForm {
  const withAccess = (access: string): string[] =>
    users.filter((name) => fields.text(`access:${name}`) === access);
  const listIn = (field: string): string[] =>
    fields
      .text(field)
      .split(/[\s,;]+/)
      .filter(Boolean);
  return {
    smb: fields.checked("smb"),
    nfs: fields.checked("nfs"),
    allUsers: who === "all",
    writers: withAccess("write"),
    readers: withAccess("read"),
    smbClients: listIn("smbClients"),
    nfsClients: listIn("nfsClients"),
    quota: enteredQuota(fields, share?.quota_bytes ?? null),
    timeMachine: fields.checked("timeMachine"),
  };
}

/** Nobody could open a first share without a user. */
function FirstUser(): VNode {
  return (
    <>
      <Field
        label="User name"
        name="user"
        hint="The first person who signs in to shares. You can add more people later."
      />
      <PasswordFields />
    </>
  );
}

const accessOptions = [
  ["none", "No access"],
  ["read", "Read only"],
  ["write", "Read and write"],
] as const;

interface AccessProps extends Props {
  readonly names: readonly string[];
  readonly who: Who;
  readonly onChange: (who: Who) => void;
}

function Access({ names, share, who, onChange }: AccessProps): VNode {
  const readers = share?.read_only_users ?? [];
  const accessOf = (name: string): string => {
    if (readers.includes(name)) return "read";
    return share?.all_users || share?.users.includes(name) ? "write" : "none";
  };
  const exception = readers.length > 0 ? ` ${readers.join(", ")} will keep read-only access.` : "";
  return (
    <>
      <Choice
        label="Who may use it"
        name="who"
        value={who}
        onChange={onChange}
        options={[
          { value: "all", label: "All users", hint: `This includes users whom you add later.${exception}` },
          { value: "chosen", label: "Only chosen users" },
        ]}
      />
      {who === "chosen" && (
        <div class="field-pairs">
          {names.map((name) => (
            <Select
              key={name}
              label={name}
              name={`access:${name}`}
              options={accessOptions}
              value={accessOf(name)}
            />
          ))}
        </div>
      )}
    </>
  );
}
