import { byProperty, type MergeRule, rivalsFor } from "../../../state/document/merge-rule.ts";
import { clientsText, commonClients } from "../../storage/share-volumes/common-clients.ts";
import type { NfsExport } from "./ganesha-config.ts";

const strictestFirst = ["all", "root", "none"] as const;

const fields = byProperty<NfsExport>({ directory: ["id", "pseudo", "fs", "path", "ofShare"] });

/** Of concurrent edits of one field, the one that allows less wins. */
export const exportMerge: MergeRule<NfsExport> = {
  ...fields,
  split: (one) => fields.split({ ...one, clients: one.clients.toSorted() }),
  isDerived: ({ ofShare }) => ofShare === true,
  explain: (field, wanted, inEffect) =>
    field === "clients"
      ? `access for ${clientsText(inEffect as string[])} instead of ${clientsText(wanted as string[])}`
      : undefined,
  restrict: (merged, edits) => {
    const rivals = <Field extends keyof NfsExport>(field: Field): NfsExport[Field][] =>
      rivalsFor(field, merged, edits).map((one) => one[field]);
    return {
      ...merged,
      readOnly: rivals("readOnly").includes(true),
      squash: strictestFirst.find((mode) => rivals("squash").includes(mode)) ?? merged.squash,
      clients: rivals("clients").reduce(commonClients),
    };
  },
};
