// restic has two forms of an SFTP address: sftp:USER@HOST:PATH and sftp://USER@HOST:PORT/PATH. In both forms, a PATH that
// does not begin with a slash of its own is below the user's home directory.

export interface SftpAddress {
  readonly user: string;
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  /** It is relative to the user's home directory, unless it begins with a slash. */
  readonly path: string;
}

const defaultPort = 22;

/** Reads an address that `parseLocation` has accepted, as restic does. */
export function sftpAddressOf(url: string): SftpAddress {
  const long = /^sftp:\/\/([^@]+)@(?:\[(.+?)\]|([^:/]+))(?::(\d+))?\/(.*)$/s.exec(url);
  if (long === null) {
    const [, user = "", host = "", path = ""] = /^sftp:([^@]+)@([^:]+):(.*)$/s.exec(url) ?? [];
    return { user, host, port: defaultPort, path };
  }
  const [, user = "", ipv6, host = "", port = defaultPort, encoded = ""] = long;
  const path = new URLSearchParams(`path=${encoded.replace(/[&+]/g, encodeURIComponent)}`).get("path") ?? "";
  return { user, host: ipv6 ?? host, port: Number(port), path };
}

/** Writes an address in a form that has only one reading. */
export function sftpUrlOf({ user, host, port, path }: SftpAddress): string {
  // restic does not expand a tilde.
  const explicit = path.startsWith("/") ? path : `./${path.replace(/^[.~]\//, "")}`;
  const isIpv6 = host.includes(":");
  if (port === defaultPort && !isIpv6 && !path.includes("@")) return `sftp:${user}@${host}:${explicit}`;
  const encoded = explicit.replace(/[%?#]/g, encodeURIComponent);
  return `sftp://${user}@${isIpv6 ? `[${host}]` : host}:${port}/${encoded}`;
}

/** The two readings of an address that other programs read differently from restic; null for any other URL. */
export function readingsOf(
  url: string,
): { readonly usual: SftpAddress; readonly restic: SftpAddress } | null {
  if (!url.startsWith("sftp:")) return null;
  const restic = sftpAddressOf(url);
  if (/^(?:\/|\.(?:\/|$))/.test(restic.path)) return null;
  if (url.startsWith("sftp://")) return { usual: { ...restic, path: `/${restic.path}` }, restic };
  const [, port, separator, rest] = /^(\d{1,5})(?:(:|(?=\/))(.+))?$/s.exec(restic.path) ?? [];
  if (port === undefined || Number(port) > 65_535) return null;
  const path = separator === "" ? rest?.replace(/^\/+/, "/") : rest;
  return { usual: { ...restic, port: Number(port), path: path ?? "." }, restic };
}
