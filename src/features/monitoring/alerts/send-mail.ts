import { once } from "node:events";
import { connect, isIPv6, type Socket } from "node:net";
import { hostname } from "node:os";
import type { NodemailerError } from "nodemailer";
import { trustedAuthorities } from "#process/trusted-authorities.ts";
import { connectionProblem, silentServer } from "./connection-problem.ts";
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
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const port = Number(url.port) || (secure ? 465 : auth === null ? 25 : 587);
  const failed = (error: unknown): Delivery => {
    const hide = (text: string): string => (auth?.pass ? withoutPassword(text, auth.pass) : text);
    const safe = signal.aborted ? silentServer : reasonOf(error as NodemailerError, hide);
    return { outcome: "failed", error: `cannot send mail through ${url.host}: ${safe}`.slice(0, 400) };
  };
  // The greeting needs the connection's own address.
  const connection = connect({ host, port, signal }).on("error", () => undefined);
  try {
    await once(connection, "connect");
  } catch (error) {
    return failed(error);
  }
  const transport = createTransport({
    host,
    port,
    connection,
    name: greetingName(connection),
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
    return failed(error);
  } finally {
    transport.close();
    connection.destroy();
  }
}

/** A qualified host name, or else the address in brackets (RFC 5321, section 4.1.4). Strict relays refuse `localhost`. */
function greetingName({ localAddress = "" }: Socket): string {
  const name = hostname();
  if (name.includes(".") && !/^localhost\.|\.(?:local|localdomain)$|^[\d.]+$/.test(name)) return name;
  return isIPv6(localAddress) ? `[IPv6:${localAddress.replace(/%.*/, "")}]` : `[${localAddress}]`;
}

/** The answer to a failed login can quote the credentials, also in the Base64 form in which they were sent. */
function withoutPassword(text: string, password: string): string {
  const hide = (word: string): string => (Buffer.from(word, "base64").includes(password) ? "***" : word);
  return text.replace(/[A-Za-z0-9+/]{4,}=*/g, hide).replaceAll(password, "***");
}

/** `hide` must see the whole answer, because it would not recognise a part of the password. */
function reasonOf(error: NodemailerError, hide: (text: string) => string): string {
  const { code, command, response, responseCode = 0 } = error;
  if (response === undefined) return hide(connectionProblem(error));
  const quoting = (cause: string, remedy: string): string =>
    `${cause} (${hide(response).replace(/\s+/g, " ").slice(0, 150)}); ${remedy}`;
  // RFC 3463 has the codes X.2.2 for a full mailbox and X.3.1 for a full server.
  if ([452, 552].includes(responseCode) || /^\d+[ -][45]\.(?:2\.2|3\.1) /.test(response))
    return quoting("the server or the mailbox is full", "free some space there");
  if (responseCode >= 400 && responseCode < 500 && command !== "STARTTLS")
    return quoting("the server accepts no mail at the moment", "try again later, or check the server's log");
  if (command === "STARTTLS")
    return "the server does not offer TLS, so the password was not sent; use a port that has TLS, such as 587 or 465";
  if (code === "EAUTH")
    return quoting(
      "the server refused the login",
      "remove the channel, and add it again with the right user and password",
    );
  if (code === "EENVELOPE")
    return quoting(
      "the server refused the sender or the recipient",
      "check both addresses, and whether the server needs a user and a password",
    );
  return quoting("the server refused the mail", "check the server's log, or use another server");
}
