import { hash, randomBytes } from "node:crypto";

/** The file in the state directory in which the stick's installer stores the hash of the setup link's secret. */
export const setupLinkFile = "setup-link";

export function newSetupSecret(): string {
  return randomBytes(16).toString("base64url");
}

export function setupHash(secret: string): string {
  return hash("sha256", secret);
}

/** The default port of the web page. */
export const defaultPagePort = 7445;

/** `authority` is a host with a port. Browsers keep the fragment out of requests. */
export function setupLink(authority: string, secret: string): string {
  return `https://${authority}/#setup=${secret}`;
}
