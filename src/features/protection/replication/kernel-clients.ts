// Linux's RBD driver knows nothing about mirroring. It checks an image's features only when it maps the image: it then
// refuses a journal, but afterwards it writes past a new journal, and it keeps writing to an image that was demoted.
import type { ClientRecord } from "../../access/connect/records.ts";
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

/** Whether a kernel may have written data that is in no journal, so that the other site's copy is incomplete. */
export function isBypassed({ mirroring, kernelClients, notes }: SurveyedImage): boolean {
  return mirroring?.type === "journal" && (kernelClients.length > 0 || notes.bypassed === mirroring.globalId);
}
