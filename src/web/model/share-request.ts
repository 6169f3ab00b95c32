import type { ShareRow } from "#features/access/shares/contract.ts";
import { allowedClients, offers } from "#features/access/shares/share-text.ts";
import type { PageInput } from "#features/admin/page-server/page-calls.ts";
import { effectOnFiles, type Lists, type User } from "#features/storage/share-volumes/rights.ts";
import { accessChange, listsOf } from "./share-access.ts";

/** What the form for a share contains. */
export interface ShareForm {
  readonly smb: boolean;
  readonly nfs: boolean;
  readonly access: Lists;
  /** The users who exist. */
  readonly users: readonly User[];
  /** Empty means all computers. */
  readonly smbClients: readonly string[];
  readonly nfsClients: readonly string[];
  /** Null: no limit; undefined: unchanged. */
  readonly quota: number | null | undefined;
  readonly timeMachine: boolean;
  readonly expectsMassChanges?: boolean;
  /** Undefined if the form offers no choice. */
  readonly writer?: ShareRow["writer"] | undefined;
  readonly squash?: ShareRow["squash"];
  /** How long the recycle bin keeps a file; null for no bin. */
  readonly recycleSeconds?: number | null | undefined;
  /** True if the user has turned erasure coding on, next to its consequences. */
  readonly startsErasure?: boolean;
}

/** Null if the form is complete. For a new share, the API would replace empty lists by the present users. */
export function shareFormProblem({ smb, nfs, access, nfsClients }: ShareForm, isNew: boolean): string | null {
  const admitsNobody = !access.allUsers && access.users.length + access.readOnlyUsers.length === 0;
  if (!smb && !nfs) return "Choose SMB, NFS or both";
  if (smb && isNew && admitsNobody) return "Give at least one user access";
  return nfs && nfsClients.length === 0
    ? "Enter the computers that may use NFS, or * to allow all computers"
    : null;
}

export function createRequest(name: string, form: ShareForm): PageInput<"createShare"> {
  const { allUsers, users, readOnlyUsers, deniedUsers } = form.access;
  return {
    name,
    smb: form.smb,
    nfs: form.nfs,
    ...(form.smb && {
      all_users: allUsers,
      users,
      read_only_users: readOnlyUsers,
      denied_users: deniedUsers,
    }),
    ...(form.smb && form.smbClients.length > 0 && { smb_clients: [...form.smbClients] }),
    ...(form.nfs && { nfs_clients: [...form.nfsClients] }),
    time_machine: form.timeMachine,
    ...(form.writer && { writer: form.writer }),
    ...(form.squash && { squash: form.squash }),
    // The form does not ask for a time, so a share that takes over a removed share's bin must keep that bin's time.
    ...(form.recycleSeconds === null && { recycle_seconds: null }),
    ...(typeof form.recycleSeconds === "number" && { default_recycle_seconds: form.recycleSeconds }),
    ...(typeof form.quota === "number" && { quota_bytes: form.quota }),
    ...(form.startsErasure && { erasure: "auto", consent: true }),
  };
}

/** Contains only what the user has changed, so that it does not undo another administrator's change. */
export function changeRequest(before: ShareRow, form: ShareForm): PageInput<"setShare"> {
  const smbClients = form.smbClients.length === 0 ? ["*"] : [...form.smbClients];
  const setsList = (protocol: "smb" | "nfs", clients: readonly string[]): boolean =>
    form[protocol] &&
    (!offers(before, protocol) || clients.join() !== (allowedClients(before, protocol).join() || "*"));
  return {
    name: before.name,
    ...(form.smb !== offers(before, "smb") && { smb: form.smb }),
    ...(form.nfs !== offers(before, "nfs") && { nfs: form.nfs }),
    ...(form.smb && accessChange(listsOf(before), form.access, form.users)),
    ...(setsList("smb", smbClients) && { smb_clients: smbClients }),
    ...(setsList("nfs", form.nfsClients) && { nfs_clients: [...form.nfsClients] }),
    ...(form.quota !== undefined && { quota_bytes: form.quota }),
    ...(form.timeMachine !== before.time_machine && { time_machine: form.timeMachine }),
    ...(before.expect_mass_changes && form.expectsMassChanges === false && { expect_mass_changes: false }),
    ...(form.writer && form.writer !== before.writer && { writer: form.writer }),
    // Another writer would otherwise bring its own default.
    ...(form.squash &&
      (form.squash !== before.squash || form.writer !== before.writer) && { squash: form.squash }),
    ...(effectOnFiles(before, {
      writer: form.writer ?? before.writer,
      squash: form.squash ?? before.squash,
    }) !== null && { consent: true }),
    ...(form.startsErasure && { erasure: "auto", consent: true }),
    ...(form.recycleSeconds !== undefined &&
      form.recycleSeconds !== (before.recycle_bin?.seconds ?? null) && {
        recycle_seconds: form.recycleSeconds,
      }),
  };
}
