// The spellings of an import's source. The command and the web page use this file too.
import { MicrocephError } from "#errors/microceph-error.ts";

export interface Server {
  readonly kind: "smb" | "ssh";
  readonly host: string;
  readonly port: number;
  readonly user: string | null;
  /** For SMB, the first name is the share. */
  readonly names: readonly string[];
  /** True for a path that starts in the SSH user's home directory. */
  readonly isInHome: boolean;
}

export type Location = Server | { readonly kind: "directory" | "disk"; readonly path: string };

const ports = { smb: 445, ssh: 22 } as const;
const schemes: Readonly<Record<string, Server["kind"]>> = {
  smb: "smb",
  cifs: "smb",
  ssh: "ssh",
  sftp: "ssh",
};
const hostPattern = String.raw`(?<host>[\w][\w.-]*|\[[\da-f:.]+\])`;
const url = new RegExp(
  String.raw`^(?:(?<scheme>[a-z]+):)?//(?:(?<user>[^/]*)@)?${hostPattern}(?::(?<port>\d{1,5}))?(?<path>/.*)?$`,
  "i",
);
const scp = new RegExp(`^(?:sftp:)?(?:(?<user>[^/:]+)@)?${hostPattern}:(?!//)(?<path>.*)$`, "i");

/** Windows separates names with backslashes. */
export function namesIn(path: string, separator = /[/\\]/): string[] {
  return path.split(separator).filter((name) => name !== "" && name !== ".");
}

/** Whether the text has the form of a server's address, even if that address is not valid. */
export function isServer(text: string): boolean {
  return /^(?:\\\\|\/\/|[^/]*:)/.test(text.trim());
}

function refuse(reason: string): never {
  throw new MicrocephError("USAGE", `the source ${reason}`, {
    hint: "Name a directory, a disk such as /dev/sdb, smb://USER@HOST/SHARE, or ssh://USER@HOST/PATH.",
  });
}

/** People paste addresses both with and without percent-encoding. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Throws USAGE, with a message that never quotes the text, because it may contain a password. */
export function parseLocation(typed: string): Location {
  if (!isServer(typed)) {
    if (!typed.startsWith("/")) refuse("is neither an absolute path nor a server's address");
    return { kind: /^\/dev\/(?!shm(?:\/|$))/.test(typed) ? "disk" : "directory", path: typed };
  }
  const text = typed.trim().startsWith("\\\\") ? typed.trim().replaceAll("\\", "/") : typed.trim();
  const asUrl = url.exec(text)?.groups;
  const {
    scheme,
    user,
    host = "",
    port,
    path = "",
  } = asUrl ?? scp.exec(text)?.groups ?? refuse("is not a valid address");
  const kind =
    asUrl === undefined ? "ssh" : (schemes[scheme?.toLowerCase() ?? "smb"] ?? refuse("must use SMB or SSH"));
  if (user?.includes(":")) refuse("must not contain a password, which is asked for separately");
  const decode = scheme === undefined ? (same: string): string => same : decoded;
  const names = namesIn(path, /\//).map(decode);
  if (kind === "smb" && names.length === 0) refuse("must name a share of the server");
  if (names.includes("..") || Number(port) > 65_535) refuse("is not a valid address");
  const isInHome = kind === "ssh" && (!path.startsWith("/") || names[0] === "~");
  return {
    kind,
    host: host.replace(/^\[|\]$/g, "").toLowerCase(),
    port: Number(port) || ports[kind],
    user: user ? decode(user) : null,
    names: isInHome && names[0] === "~" ? names.slice(1) : names,
    isInHome,
  };
}
