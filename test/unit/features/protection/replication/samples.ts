import type { DaemonReport, SurveyedImage, SurveyedPool } from "#features/protection/replication/survey.ts";

type Mirroring = NonNullable<SurveyedImage["mirroring"]>;

export function image(name: string, changes: Partial<SurveyedImage> = {}): SurveyedImage {
  return {
    ...{ pool: "vms", image: name, id: `id-${name}`, fsid: "east", hasJournal: false, hasLock: true },
    ...{ parent: null, dataPool: null, kernelClients: [], notes: {}, mirroring: null },
    ...changes,
  };
}

/** A primary image. `report` is that of the other site's daemon. */
export function mirrored(type: Mirroring["type"], report?: DaemonReport, changes: Partial<Mirroring> = {}) {
  const remotes = report === undefined ? {} : { uuid: report };
  const mirroring = { isEnabled: true, type, isPrimary: true, globalId: "global", local: null, remotes };
  return { hasJournal: type === "journal", mirroring: { ...mirroring, ...changes } };
}

export function pool(images: SurveyedImage[], changes: Partial<SurveyedPool> = {}): SurveyedPool {
  const peers = [{ site: "west", mirrorUuid: "uuid" }];
  return { pool: "vms", mode: "image", notes: {}, peers, namespaces: {}, images, unreadable: [], ...changes };
}
