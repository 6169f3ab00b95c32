// Linux's RBD driver knows nothing about mirroring. It checks an image's features only when it maps the image: it then
// refuses a journal, but afterwards it writes past a new journal, and it keeps writing to an image that was demoted.
import type { ClientRecord } from "#features/access/connect/records.ts";
import type { SurveyedImage } from "./survey.ts";

export type ConnectedClient = Pick<ClientRecord, "name" | "kind" | "pool" | "image">;

/** These kinds of clients map every image through the kernel. */
const kernelKinds: readonly ClientRecord["kind"][] = ["linux", "kubernetes"];

/** The names of the clients from `microceph connect` that map this image, or else any image, of the pool. */
export function recordedKernelClients(
  clients: readonly ConnectedClient[],
  pool: string,
  image: string | null,
): string[] {
  return clients
    .filter((one) => kernelKinds.includes(one.kind) && one.pool === pool)
    .filter((one) => (one.image === null ? !image?.includes("/") : one.image === image))
    .map(({ name }) => name);
}

/** The addresses of the kernels that have the image mapped, or else the names of the clients that will map it. */
export function kernelUsers(image: SurveyedImage, clients: readonly ConnectedClient[]): string[] {
  return image.kernelClients.length > 0
    ? image.kernelClients
    : recordedKernelClients(clients, image.pool, image.image);
}

/** The value of the note `bypassed` for writes at this site. */
export const bypassNote = ({ mirroring, fsid }: SurveyedImage): string => `${mirroring?.globalId} ${fsid}`;

/**
 * The site at which a kernel may have written data that is in no journal. Only that site has the complete image,
 * whichever site is primary now.
 */
export function bypassedAt(image: SurveyedImage): "this site" | "other site" | null {
  const { mirroring, kernelClients, notes } = image;
  if (mirroring?.type !== "journal") return null;
  if (notes.bypassed?.startsWith(`${mirroring.globalId} `))
    return notes.bypassed === bypassNote(image) ? "this site" : "other site";
  return kernelClients.length > 0 ? "this site" : null;
}
