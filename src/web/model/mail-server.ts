/**
 * The URL of a mail server, which the owner may have typed with or without its scheme. Returns null if `server` is
 * anything more than a host and a port. The owner does not have to percent-encode the password.
 */
export function mailServerUrl(server: string, user: string, password: string): string | null {
  const [, typed, host] = /^(?:(smtps?):\/\/)?([^\s/@?#]+)\/?$/i.exec(server) ?? [];
  if (host === undefined || !URL.canParse(`smtp://${host}`)) return null;
  const scheme = host.endsWith(":465") ? "smtps" : (typed?.toLowerCase() ?? "smtp");
  const login = user + password && `${encodeURIComponent(user)}:${encodeURIComponent(password)}@`;
  return `${scheme}://${login}${host}`;
}
