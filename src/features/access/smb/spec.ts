import { z } from "zod";
import { port } from "#api/contract/services.ts";
import { placementFields } from "#control/services/service-kind.ts";
import { type Handle, isHandle } from "#ids/ids.ts";

export const defaultSmbPort = 445;

export const smbSettings = z.object({
  port,
  /** The NetBIOS name. Samba derives the server's GUID from it, by which clients recognise the server on another host. */
  serverName: z.string().regex(/^[A-Z0-9-]{1,15}$/),
  /** Set if the owner has turned encryption off. The gateway then encrypts only for clients that ask for it. */
  isUnencrypted: z.literal(true).exactOptional(),
});
export type SmbSettings = z.output<typeof smbSettings>;

/** The desired state of the SMB gateway. There is never more than one, because its locks exist only on its host. */
export const smbSpec = smbSettings.extend({
  ...placementFields,
  targets: placementFields.targets.max(1),
  count: z.literal(1),
});
export type SmbSpec = z.output<typeof smbSpec>;

/** The configuration of the gateway. The planner adds the hosts whose gateways must be fenced before this one starts. */
export type SmbConfig = SmbSettings & { readonly predecessors?: readonly Handle[] | undefined };
export const smbConfig: z.ZodType<SmbConfig> = smbSettings.extend({
  predecessors: z.array(z.custom<Handle>(isHandle)).optional(),
});

export function smbFingerprint({ serverName, port, isUnencrypted }: SmbSettings): string {
  return `${serverName} ${port}${isUnencrypted ? " unencrypted" : ""}`;
}

/** The Ceph user of a host's gateway, without `client.`. */
export function smbUser(handle: Handle): string {
  return `smb.${handle}`;
}
