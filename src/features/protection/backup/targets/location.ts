import { normalize } from "node:path/posix";
import { MicrocephError } from "#errors/microceph-error.ts";

/** Where a repository is. `url` is in restic's own syntax, so that the bare tool takes it too. */
export type Location =
  | { readonly kind: "directory"; readonly url: string }
  | { readonly kind: "sftp"; readonly url: string }
  | { readonly kind: "s3"; readonly url: string; readonly host: string; readonly port: number };

const user = String.raw`\w[\w.-]*`;
const host = String.raw`[A-Za-z0-9][\w.-]*`;
const hostOrIpv6 = String.raw`(?:${host}|\[[0-9A-Fa-f:]+\])`;
const sftpUrl = new RegExp(`^sftp:(?:${user}@${host}:[^@]+|//${user}@${hostOrIpv6}(?::\\d{1,5})?/[^?#]+)$`);
const s3Url = new RegExp(`^s3:(?:(https?)://)?(${hostOrIpv6})(?::(\\d{1,5}))?/[^/?#@][^?#@]*$`);

/** No accepted URL can contain a password. Errors do not repeat the text, because a refused one may. Throws USAGE. */
export function parseLocation(text: string): Location {
  if (text.startsWith("/")) return { kind: "directory", url: normalize(text).replace(/(?<=.)\/$/, "") };
  const url = text.replace(/(?<=[^/:])\/+$/, "");
  if (sftpUrl.test(url)) return { kind: "sftp", url };
  const [, scheme = "https", name, port] = s3Url.exec(url) ?? [];
  if (name !== undefined) {
    const defaultPort = scheme === "https" ? 443 : 80;
    return { kind: "s3", url, host: name.replace(/^\[|\]$/g, ""), port: Number(port ?? defaultPort) };
  }
  throw new MicrocephError(
    "USAGE",
    "the URL must be /DIRECTORY, sftp:USER@HOST:/PATH, sftp://USER@HOST:PORT//PATH or s3:https://HOST/BUCKET, without a password or key",
  );
}
