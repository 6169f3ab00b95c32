import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { clientKind, clientName, clientStorage } from "./contract.ts";

/** Records are services in the document. Members of earlier versions replicate unknown services and ignore them. */
const prefix = "connect.";

const storedRecord = clientStorage.extend({
  kind: clientKind,
  /** The IP addresses in the setup script that was printed last. */
  addresses: z.array(z.string().max(64)).max(64),
});

/** What `microceph connect` gave to one client. It holds no secret. */
export type ClientRecord = Shape<typeof storedRecord> & { readonly name: string };

type Member = Pick<MemberContext, "document">;

/** The prefix keeps client names apart from Ceph's own users and from those of remote sites. */
export const entityOf = (name: string): string => `client.connect-${name}`;

/** All valid records, sorted by name. */
export function clientRecords({ document }: Member): ClientRecord[] {
  return Object.entries(document.view().services)
    .flatMap(([key, value]) => {
      const name = key.slice(prefix.length);
      if (!key.startsWith(prefix) || !clientName.safeParse(name).success) return [];
      const record = storedRecord.safeParse(value).data;
      return record === undefined ? [] : [{ ...record, name }];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function saveRecord({ document }: Member, { name, ...record }: ClientRecord): void {
  document.setService(`${prefix}${name}`, { ...record, addresses: [...record.addresses] });
}

export function deleteRecord({ document }: Member, name: string): void {
  document.setService(`${prefix}${name}`, null);
}
