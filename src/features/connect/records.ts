import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import type { ReadsDocument } from "../../node/member/member-roles.ts";
import { clientKind, clientName, clientStorage } from "./contract.ts";

/** Records are services in the document. Members of earlier versions replicate unknown services and ignore them. */
const prefix = "connect.";

const storedRecord = clientStorage.extend({
  kind: clientKind,
  /** The IP addresses in the setup script that was printed last. */
  addresses: z.array(z.string().max(64)).max(64),
  /** True if the operator has named the file system with --fs, and so has chosen what the key reaches. */
  chosen: z.boolean().exactOptional(),
});

/**
 * Earlier versions cannot parse this form, and refuse the client's name. If they could, they would widen the key when
 * they print its script again.
 */
const confinedRecord = z
  .object({ confined: storedRecord })
  .transform(({ confined }) => ({ ...confined, confined: true }));

/** What `microceph connect` gave to one client. It holds no secret. */
export type ClientRecord = Shape<typeof storedRecord> & {
  readonly name: string;
  /** True if the OSDs, too, confine the key to its folder. */
  readonly confined?: boolean;
};

type Member = Pick<MemberContext, "document">;

/** The prefix keeps client names apart from Ceph's own users and from those of remote sites. */
export const entityOf = (name: string): string => `client.connect-${name}`;

/** All valid records, sorted by name. */
export function clientRecords({ document }: ReadsDocument): ClientRecord[] {
  return Object.entries(document.view().services)
    .flatMap(([key, value]) => {
      const name = key.slice(prefix.length);
      if (!key.startsWith(prefix) || !clientName.safeParse(name).success) return [];
      const record = storedRecord.or(confinedRecord).safeParse(value).data;
      return record === undefined ? [] : [{ ...record, name }];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function saveRecord({ document }: Member, { name, confined, ...record }: ClientRecord): void {
  const stored = { ...record, addresses: [...record.addresses] };
  document.setService(`${prefix}${name}`, confined ? { confined: stored } : stored);
}

export function deleteRecord({ document }: Member, name: string): void {
  document.setService(`${prefix}${name}`, null);
}
