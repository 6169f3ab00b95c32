/**
 * The formats of what members store and send to each other, and what each one adds. A cluster uses a format only when
 * every member supports it. docs/design/formats.md describes the switch, and how to add a format.
 */
export const formats: Readonly<Record<number, string>> = {
  3: "the journal records SMB gateways, and gateways follow the virtual IP",
  4: "the shared configuration stays small, and concurrent changes of it are merged safely; a backup can list files that it lacks; shares can have groups, a recycle bin and two writing protocols",
  5: "every planned stop or erasure holds a permit in the journal",
};

/** The format of a cluster that has never switched. */
export const initialFormat = 3;

/** Earlier formats have no groups, home folders or recycle bins, and a share's writing protocol is fixed in them. */
export const householdFormat = 4;

/** In earlier formats, an operation checks that it may stop something, but reserves nothing. */
export const permitFormat = 5;

/** The newest format that this version supports. */
export const newestFormat: number = Math.max(...Object.keys(formats).map(Number));
