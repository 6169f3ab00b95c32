import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { allowedClients, offers, timeMachineLimit } from "#features/access/shares/share-text.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { defaultRecycleSeconds, recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { durationInWords } from "#ids/duration.ts";
import { call, Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import { type Report, useAnswer } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { Check, Field, type Fields } from "../../kit/form.tsx";
import { ConfirmDialog, type Ending } from "../../kit/form-dialog.tsx";
import { Details } from "../../kit/layout.tsx";
import { useToast } from "../../kit/toast.tsx";
import { nobody } from "../../model/share-access.ts";
import { changeRequest, createRequest, type ShareForm, shareFormProblem } from "../../model/share-request.ts";
import { enteredQuota, QuotaField } from "../quota.tsx";
import { enteredPassword, PasswordFields } from "../users.tsx";
import { useVirtualIpOffer, VirtualIpOfferFields } from "../virtual-ip.tsx";
import { useShareAccess } from "./share-access.tsx";
import { ConnectShare } from "./share-dialogs.tsx";
import { useWriters } from "./share-writers.tsx";

interface Props {
  /** The share to edit; undefined for a new one. */
  readonly share?: ShareRow | undefined;
}

export function ShareDialog({ share }: Props): VNode {
  const users = useAnswer(() => call("users", {}), 60);
  const offer = useVirtualIpOffer(share === undefined);
  const toast = useToast();
  const [smb, setSmb] = useState(share === undefined || offers(share, "smb"));
  const [nfs, setNfs] = useState(share !== undefined && offers(share, "nfs"));
  // Each field disappears while its protocol is switched off, and must keep its text.
  const [smbClients, setSmbClients] = useState(share && allowedClients(share, "smb").join(", "));
  const [nfsClients, setNfsClients] = useState(
    share && offers(share, "nfs") ? allowedClients(share, "nfs").join(", ") || "*" : "",
  );
  const writers = useWriters(share, smb, nfs);
  const access = useShareAccess(share, users.value ?? [], writers.writer === "nfs");
  const [timeMachine, setTimeMachine] = useState(share?.time_machine ?? false);
  const [erasure, setErasure] = useState(false);
  const mayHaveBin = smb && writers.writer !== "nfs" && !timeMachine;
  const binSeconds = share?.recycle_bin?.seconds ?? defaultRecycleSeconds;
  const enteredBin = (fields: Fields): number | null => (fields.checked("recycleBin") ? binSeconds : null);
  const save = async (typed: string, report: Report, fields: Fields): Promise<Ending> => {
    const [vip, user] = [fields.text("vip"), fields.text("user")];
    const form = {
      ...readForm(fields, share),
      access: user === "" ? access.lists : { ...nobody, users: [user] },
      users: users.value ?? [],
      ...{ writer: writers.writer, squash: writers.squash },
      recycleSeconds: timeMachine ? null : mayHaveBin ? enteredBin(fields) : undefined,
    };
    const problem = shareFormProblem(form, share === undefined);
    if (problem !== null) throw new Refusal("USAGE", problem);
    const create = {
      ...createRequest(fields.text("name"), form),
      ...(access.isPreselected && { preselected: true }),
      ...(vip !== "" && { vip }),
      ...(typeof offer.value === "string" && !fields.checked("failover") && { vip: "none" }),
      ...(user !== "" && { new_user: { name: user, password: enteredPassword(fields) } }),
    };
    const saving = share
      ? change("setShare", changeRequest(share, form), { typed, report })
      : change("createShare", create, { typed, report });
    const outcome = await saving.catch((error: unknown) => {
      const { exposed_to: exposedTo } = Refusal.of(error).data;
      if (exposedTo === "client") {
        throw Refusal.at(
          "nfsClients",
          `the files of an earlier share named ${create.name} still exist. Enter the computers that may open these files, instead of *`,
        );
      }
      if (exposedTo !== "user") throw error;
      access.clear();
      throw new Refusal(
        "USAGE",
        `the files of an earlier share named ${create.name} still exist, and the new share will contain them. Choose each user who may open these files, and create the share again`,
      );
    });
    const { name } = outcome.result;
    if (typeof form.quota === "number" && form.quota <= (share?.used_bytes ?? 0))
      toast(`${name} already uses its whole quota, so nobody can store anything more in it.`, "warning");
    const startsBackups = form.timeMachine && !share?.time_machine;
    // Any error: the share has been saved, and the list of shares shows its quota too.
    const saved = startsBackups ? await call("share", { name }).catch(() => null) : null;
    const text = saved ? `${outcome.text} Time Machine is on, and ${timeMachineLimit(saved)}.` : outcome.text;
    return { ...outcome, text, ...(!share && { next: <ConnectShare name={name} /> }) };
  };
  return (
    <ConfirmDialog
      phrase={confirmationOf("setShare", { consent: writers.changesFiles || erasure, erasure })}
      title={share ? `Edit ${share.name}` : "New share"}
      submit={share ? "Save" : "Create share"}
      ready={users.value !== undefined && (offer.value !== undefined || offer.refusal !== undefined)}
      onConfirm={save}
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
          hint="For Linux servers. There is no password."
          checked={nfs}
          onChange={setNfs}
        />
      </fieldset>
      {writers.fields}
      {/* These fields must keep what the user has chosen, even if a later request for the users fails. */}
      {users.value === undefined ? (
        <Shown answer={users}>{() => null}</Shown>
      ) : (
        smb && (users.value.length === 0 && !share ? <FirstUser /> : access.fields)
      )}
      {nfs && (
        <Field
          label="Computers that may use NFS"
          name="nfsClients"
          sends="nfs_clients"
          value={nfsClients}
          onInput={setNfsClients}
          hint="Addresses or networks such as 192.0.2.7, or * for all computers. These computers need no password."
        />
      )}
      {mayHaveBin && (
        <Check
          name="recycleBin"
          label="Recycle bin"
          hint={`Files that are deleted by SMB stay in the folder “${recycleBinName}” for ${durationInWords(1000 * binSeconds)}.`}
          checked={share === undefined || share.recycle_bin !== undefined}
        />
      )}
      <VirtualIpOfferFields offer={offer} />
      <QuotaField quota={share?.quota_bytes ?? null} />
      {share?.erasure_pool ? (
        <p>New files in this share use erasure coding.</p>
      ) : (
        <Details summary="Save space">
          <Check
            name="erasure"
            label="Use erasure coding for new files"
            checked={erasure}
            onChange={setErasure}
            hint="New files take at least a third less space than three copies, and existing files stay as they are. This cannot be undone. It needs four hosts with disks, or three with two disks each, and spreads each file over up to six hosts. Without a further host, you cannot remove one of them, and the files cannot heal by themselves while one is down."
          />
        </Details>
      )}
      {smb && (
        <Details summary="More options">
          <Field
            label="Computers that may use SMB"
            name="smbClients"
            sends="smb_clients"
            optional
            value={smbClients}
            onInput={setSmbClients}
            hint="Addresses or networks such as 192.0.2.0/24. By default, people can sign in from all computers."
          />
          <Check
            name="timeMachine"
            label="Offer the share for Time Machine backups"
            hint="A share without a quota then gets up to half of the free space. You can change or remove that quota later."
            checked={timeMachine}
            onChange={setTimeMachine}
          />
        </Details>
      )}
      {share?.expect_mass_changes && (
        <Check
          name="expectsMassChanges"
          label="Send no alert and hold nothing when many files change"
          checked
        />
      )}
    </ConfirmDialog>
  );
}

function readForm(fields: Fields, share: ShareRow | undefined): Omit<ShareForm, "access" | "users"> {
  const listIn = (field: string): string[] =>
    fields
      .text(field)
      .split(/[\s,;]+/)
      .filter(Boolean);
  return {
    smb: fields.checked("smb"),
    nfs: fields.checked("nfs"),
    smbClients: listIn("smbClients"),
    nfsClients: listIn("nfsClients"),
    quota: enteredQuota(fields, share?.quota_bytes ?? null),
    timeMachine: fields.checked("timeMachine"),
    startsErasure: fields.checked("erasure"),
    expectsMassChanges: fields.checked("expectsMassChanges"),
  };
}

/** Nobody could open a first share without a user. */
function FirstUser(): VNode {
  return (
    <>
      <Field
        label="User name"
        name="user"
        sends="new_user.name"
        hint="The first person who signs in to shares. You can add more people later."
      />
      <PasswordFields />
    </>
  );
}
