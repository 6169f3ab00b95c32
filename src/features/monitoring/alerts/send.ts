import type { Destination } from "./contract.ts";
import { type Delivery, deliveryTimeoutMs } from "./delivery.ts";
import type { Message } from "./message.ts";
import { sendHttp } from "./send-http.ts";
import { sendMail } from "./send-mail.ts";

/** Makes one attempt. It never rejects, because an unexpected error could quote the URL. */
export async function send(destination: Destination, message: Message, stop: AbortSignal): Promise<Delivery> {
  const signal = AbortSignal.any([stop, AbortSignal.timeout(deliveryTimeoutMs)]);
  const { kind, url } = destination;
  try {
    return await (kind === "mail"
      ? sendMail(destination, message, signal)
      : sendHttp(kind, url, message, signal));
  } catch {
    return {
      outcome: "failed",
      error: "the channel's URL cannot be used; remove the channel and add it again",
    };
  }
}
