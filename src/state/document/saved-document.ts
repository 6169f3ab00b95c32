import * as Automerge from "@automerge/automerge";
import { z } from "zod";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { ClusterId } from "../../ids/ids.ts";
import type { LocalStore } from "../store/local-store.ts";
import { DocumentStorage } from "./document-storage.ts";
import { firstEpoch, initialHead } from "./initial-change.ts";
import { type Observation, Observations, observationSchema } from "./observations.ts";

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
 * Serialises a document for a backup. A document that has never been compacted is saved in Automerge's binary format,
 * so that earlier versions of the daemon can restore it. Any other document is saved as JSON.
 */
export function encodeDocument(saved: SavedDocument): Uint8Array {
  if (saved.epoch === firstEpoch) return saved.settings;
  return Buffer.from(JSON.stringify({ ...saved, settings: Buffer.from(saved.settings).toString("base64") }));
}

/** Writes a saved document to the store, from which it is loaded at the next `open`. Throws BACKUP_REFUSED. */
export function putDocument(store: LocalStore, cluster: ClusterId, bytes: Uint8Array): void {
  let saved: SavedDocument;
  let doc: Automerge.Doc<unknown>;
  try {
    saved = decodeDocument(Buffer.from(bytes));
    doc = Automerge.load(saved.settings);
  } catch (error) {
    throw new MicrocephError("BACKUP_REFUSED", "the cluster configuration in the backup cannot be read", {
      cause: error,
    });
  }
  const isOurs = Automerge.hasHeads(doc, [initialHead]);
  Automerge.free(doc);
  if (!isOurs) {
    throw new MicrocephError(
      "BACKUP_REFUSED",
      "the cluster configuration in the backup has an incompatible format",
    );
  }
  const { epoch, settings: snapshot, observations } = saved;
  new Observations(store, cluster).merge(observations, () =>
    new DocumentStorage(store, cluster).replace({ epoch, refetching: false, snapshot }),
  );
}

function decodeDocument(bytes: Buffer): SavedDocument {
  if (bytes.toString("latin1", 0, 1) === "{") return envelope.parse(JSON.parse(bytes.toString()));
  return { epoch: firstEpoch, settings: bytes, observations: [] };
}
