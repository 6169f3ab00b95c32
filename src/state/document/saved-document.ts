import * as Automerge from "@automerge/automerge";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { ClusterId } from "#ids/ids.ts";
import type { LocalStore } from "../store/local-store.ts";
import { type AdmissionMode, resolveAdmission } from "./admission-policy.ts";
import { type Root, valuesIn } from "./automerge-map.ts";
import type { ClusterDocument } from "./cluster-document.ts";
import { DocumentStorage } from "./document-storage.ts";
import { type EntrySource, keyOf, readEntries } from "./entries.ts";
import { firstEpoch, initialHead } from "./initial-change.ts";
import type { KeyRules } from "./key-rules.ts";
import { type Observation, Observations, observationSchema } from "./observations.ts";
import { StoredVersions } from "./stored-versions.ts";
import { timeIndependentView } from "./view.ts";

/** A whole document, as a backup holds it. */
export interface SavedDocument {
  readonly epoch: number;
  /** The settings in Automerge's binary format. */
  readonly settings: Uint8Array;
  readonly observations: readonly Observation[];
}

const envelope = z.object({
  epoch: z.int().gt(firstEpoch),
  settings: z.base64().transform((text) => Buffer.from(text, "base64")),
  observations: z.array(observationSchema),
});

/**
 * Serialises a document for a backup. A document that has never been compacted is saved in Automerge's binary format.
 * Any other document is saved as JSON.
 */
export function encodeDocument(saved: SavedDocument): Uint8Array {
  if (saved.epoch === firstEpoch) return saved.settings;
  return Buffer.from(JSON.stringify({ ...saved, settings: Buffer.from(saved.settings).toString("base64") }));
}

/** Writes a saved document to the store, from which it is loaded at the next `open`. Throws BACKUP_REFUSED. */
export function putDocument(store: LocalStore, cluster: ClusterId, bytes: Uint8Array): void {
  const { epoch, settings: snapshot, observations } = withDocument(bytes, (saved) => saved);
  new Observations(store, cluster).merge(observations, () =>
    new DocumentStorage(store, cluster).replace({ epoch, refetching: false, snapshot }),
  );
}

export interface SavedView extends Pick<ClusterDocument, "settings" | "services"> {
  /** The mode that the saved cluster would have now. */
  readonly admission: AdmissionMode;
}

/** Reads the configuration in a saved document, without changing this node's state. Throws BACKUP_REFUSED. */
export function readSavedDocument(bytes: Uint8Array, rules: KeyRules, now: number): SavedView {
  return withDocument(bytes, ({ epoch, observations }, doc) => {
    const stored: EntrySource = { keys: () => Object.keys(doc), values: (key) => valuesIn(doc, key) };
    const versions = new StoredVersions(stored, rules);
    const observed = new Map(observations.map(({ key, text }) => [key, text === null ? [] : [text]]));
    const values = (key: string): readonly unknown[] =>
      observed.get(key) ?? (epoch === firstEpoch ? stored.values(key) : versions.valuesOf(key));
    const keys = [...new Set([...stored.keys(), ...observed.keys()])]
      .filter(
        (key) =>
          key === keyOf.admission || key.startsWith(keyOf.setting("")) || key.startsWith(keyOf.service("")),
      )
      .filter((key) => values(key).length > 0);
    const entries = readEntries({ keys: () => keys, values }, () => {
      throw new TypeError("the facts of a saved document are not read");
    });
    const { settings, services } = timeIndependentView(entries);
    return { settings, services, admission: resolveAdmission(entries.admission, now).mode };
  });
}

/** Throws BACKUP_REFUSED. */
function withDocument<T>(bytes: Uint8Array, read: (saved: SavedDocument, doc: Automerge.Doc<Root>) => T): T {
  let saved: SavedDocument;
  let doc: Automerge.Doc<Root>;
  try {
    saved = decodeDocument(Buffer.from(bytes));
    doc = Automerge.load<Root>(saved.settings);
  } catch (error) {
    throw new MicrocephError("BACKUP_REFUSED", "the cluster configuration in the backup cannot be read", {
      cause: error,
    });
  }
  try {
    if (Automerge.hasHeads(doc, [initialHead])) return read(saved, doc);
  } finally {
    Automerge.free(doc);
  }
  throw new MicrocephError(
    "BACKUP_REFUSED",
    "the cluster configuration in the backup has an incompatible format",
  );
}

function decodeDocument(bytes: Buffer): SavedDocument {
  if (bytes.toString("latin1", 0, 1) === "{") return envelope.parse(JSON.parse(bytes.toString()));
  return { epoch: firstEpoch, settings: bytes, observations: [] };
}
