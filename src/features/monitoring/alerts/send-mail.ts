import type { NodemailerError } from "nodemailer";
import { trustedAuthorities } from "#process/trusted-authorities.ts";
import type { Destination } from "./contract.ts";
import type { Delivery } from "./delivery.ts";
import { credentialsOf } from "./destination.ts";
import type { Message } from "./message.ts";

export async function sendMail(
  destination: Destination,
  message: Message,
  signal: AbortSignal,
): Promise<Delivery> {
  const { createTransport } = await import("nodemailer");
  // Nodemailer never gets the URL itself, because it would take options such as `sendmail` from the query.
  const url = new URL(destination.url);
  const auth = credentialsOf(url);
  // A server on port 465 expects TLS at once (RFC 8314, section 3.3).
  const secure = url.protocol === "smtps:" || url.port === "465";
  const { to = "" } = destination;
  const from = destination.from ?? (auth?.user.includes("@") ? auth.user : to);
  const transport = createTransport({
    host: url.hostname.replace(/^\[|\]$/g, ""),
    port: Number(url.port) || (secure ? 465 : auth === null ? 25 : 587),
    secure,
    // A password is sent only to a verified server. Without one, encryption is opportunistic (RFC 7435).
    requireTLS: auth !== null,
    tls: { ca: trustedAuthorities(), rejectUnauthorized: secure || auth !== null },
    ...(auth && { auth }),
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  // Nodemailer reads the message only after the server has accepted the sender and the recipient.
  let isHandedOver = false;
  transport.use("stream", (mail, next) => {
    mail.message.processFunc((stream) =>
      stream.once("end", () => {
        isHandedOver = true;
      }),
    );
    next();
  });
  try {
    await transport.sendMail({
      from: { name: "MicroCeph", address: from },
      to: { name: "", address: to },
      subject: message.title,
      text: `${message.body}\n`,
      messageId: `<${message.id}@microceph.invalid>`,
      headers: { "Auto-Submitted": "auto-generated" },
      signal,
    });
    return { outcome: "delivered" };
  } catch (error) {
    // A server that is slow to confirm a mail still delivers it (RFC 1047), so the mail must not be repeated for ever.
    if (signal.aborted && isHandedOver) {
      return { outcome: "unconfirmed", error: `${url.host} received the mail but did not answer` };
    }
    const reason = signal.aborted ? "the server did not answer in time" : reasonOf(error as NodemailerError);
    const safe = auth?.pass ? withoutPassword(reason, auth.pass) : reason;
    return { outcome: "failed", error: `cannot send mail through ${url.host}: ${safe}`.slice(0, 300) };
  } finally {
    transport.close();
  }
}

/** The answer to a failed login can quote the credentials, also in the Base64 form in which they were sent. */
function withoutPassword(text: string, password: string): string {
  const hide = (word: string): string => (Buffer.from(word, "base64").includes(password) ? "***" : word);
  return text.replace(/[A-Za-z0-9+/]{4,}=*/g, hide).replaceAll(password, "***");
}

function reasonOf({ code, command, message, response }: NodemailerError): string {
  if (code === "EAUTH")
    return `the server refused the login: ${(response ?? message).replace(/[\r\n]+/g, " ")}`;
  if (command === "STARTTLS") return "the server does not offer TLS, so the password was not sent";
  return message.replace(/\s+/g, " ");
}
