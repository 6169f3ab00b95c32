import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { rivalsFor, wholeValue } from "#state/document/merge-rule.ts";
import { clientKind, clientName, clientStorage } from "./contract.ts";

const storedRecord = clientStorage.extend({
  kind: clientKind,
  /** The IP addresses in the setup script that was printed last. */
  addresses: z.array(z.string().max(64)).max(64),
  /** True if the operator has named the file system with --fs, and so has chosen what the key reaches. */
  chosen: z.boolean().exactOptional(),
});

/** The stored form of a client whose key is confined. */
const confinedRecord = z.object({ confined: storedRecord });

/** Of concurrent records a confined one wins, because the other would widen the key again. */
export const clientEntry = new EntryKind<z.output<typeof storedRecord | typeof confinedRecord>>({
  key: "connect.",
  schema: storedRecord.or(confinedRecord),
  merge: wholeValue(
    (merged, edits) => rivalsFor("value", merged, edits).find((one) => "confined" in one) ?? merged,
  ),
  title: (_, name) => `the connected client ${name}`,
});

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
  return clientsOf(document.view().services);
}

export function clientsOf(services: DesiredServices): ClientRecord[] {
  return [...clientEntry.all(services)]
    .filter(([name]) => clientName.safeParse(name).success)
    .map(([name, record]) =>
      "confined" in record ? { ...record.confined, confined: true, name } : { ...record, name },
    )
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function saveRecord({ document }: Member, { name, confined, ...record }: ClientRecord): void {
  const stored = { ...record, addresses: [...record.addresses] };
  clientEntry.put(document, confined ? { confined: stored } : stored, name);
}

export function deleteRecord({ document }: Member, name: string): void {
  clientEntry.remove(document, name);
}
