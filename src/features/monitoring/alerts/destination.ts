import { MicrocephError } from "#errors/microceph-error.ts";
import type { ChannelKind, Destination } from "./contract.ts";

const examples: Readonly<Record<ChannelKind, string>> = {
  webhook: "https://HOST/PATH",
  ntfy: "https://HOST/TOPIC",
  gotify: "https://HOST/message?token=TOKEN",
  heartbeat: "https://HOST/PATH",
  mail: "smtp://USER:PASSWORD@HOST:587 or smtps://USER:PASSWORD@HOST",
};

/** Like `checkDestination`, for what the owner types. A stored mail channel may have only a user or only a password. */
export function checkNewDestination(destination: Destination): void {
  checkDestination(destination);
  const url = new URL(destination.url);
  if (destination.kind === "mail" && (url.username === "") !== (url.password === "")) {
    const [given, missing] = url.username === "" ? ["password", "user"] : ["user", "password"];
    throw new MicrocephError("USAGE", `the mail server's ${given} needs a ${missing}; give both or neither`, {
      field: missing,
    });
  }
}

/** Throws USAGE with a message that never quotes the URL, which is a secret. */
export function checkDestination({ kind, url: text, to, from }: Destination): void {
  const refuse = (reason: string): never => {
    throw new MicrocephError("USAGE", `the URL ${reason}; write it as ${examples[kind]}`);
  };
  const encodingHint = "percent-encode characters such as @, /, # and % in a password";
  const url = URL.parse(text) ?? refuse(`is not valid (${encodingHint})`);
  const schemes = kind === "mail" ? ["smtp:", "smtps:"] : ["http:", "https:"];
  if (!schemes.includes(url.protocol)) refuse(`must start with ${schemes.join("// or ")}//`);
  if (url.hostname === "") refuse("has no host");
  // With an unencoded "/" or "#" in a password, the user name and the start of the password are parsed as the host.
  const hasTail = url.search !== "" || !["", "/"].includes(url.pathname);
  if (url.hash !== "" || (kind === "mail" && hasTail))
    refuse(`has unexpected text at its end (${encodingHint})`);
  try {
    credentialsOf(url);
  } catch {
    refuse(`has an invalid user or password (${encodingHint})`);
  }
  if (kind === "ntfy" && !/\/[\w-]{1,64}$/.test(url.pathname)) refuse("does not end with a topic");
  if (kind === "gotify" && !(url.pathname.endsWith("/message") && url.searchParams.get("token"))) {
    refuse("lacks /message or the application's token");
  }
  if (kind === "mail" && to === undefined)
    throw new MicrocephError("USAGE", "a mail channel needs a recipient");
  if (kind !== "mail" && (to !== undefined || from !== undefined)) {
    throw new MicrocephError("USAGE", "only a mail channel has a recipient and a sender");
  }
}

/** Null if the URL has neither a user nor a password. Throws URIError if their encoding is invalid. */
export function credentialsOf({ username, password }: URL): { user: string; pass: string } | null {
  if (username === "" && password === "") return null;
  return { user: decodeURIComponent(username), pass: decodeURIComponent(password) };
}

/** The part of a destination that may be shown. A path can be a secret, as an ntfy topic is. */
export function publicTarget({ url, to }: Destination): string {
  const { host } = new URL(url);
  return to === undefined ? host : `${to} via ${host}`;
}
