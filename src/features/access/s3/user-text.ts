import { shellWord } from "../../../ids/shell-word.ts";
import { clientSettings, swiftSettings } from "./client-settings.ts";
import type { S3User } from "./contract.ts";

/** The newest key, and the same ready to be pasted for the clients that people use. */
export function s3UserText({ name, keys, swift_keys, endpoints, authority }: S3User): string {
  const key = keys.at(-1);
  if (key === undefined)
    return `${name} has no key. To create one, run: microceph s3 user key ${shellWord(name)} --new\n`;
  const older = keys.slice(0, -1).map(({ access_key, secret_key }) => `  ${access_key}  ${secret_key}\n`);
  const head = [
    `User:        ${name}`,
    `Access key:  ${key.access_key}`,
    `Secret key:  ${key.secret_key}`,
    `Endpoints:   ${endpoints.join(" ") || "none yet; to start a gateway, run: microceph enable rgw"}`,
    ...(authority === undefined && endpoints.some((one) => one.startsWith("https:"))
      ? [
          "TLS:         if the certificate does not list this address, use one of the certificate's host names instead",
        ]
      : []),
    ...swift_keys.map(({ user, secret_key }) => `Swift:       ${user}  ${secret_key}`),
  ].join("\n");
  const others = older.length === 0 ? "" : `Other keys:\n${older.join("")}`;
  const [endpoint] = endpoints;
  if (endpoint === undefined) return `${head}\n${others}`;
  const settings = [
    ...clientSettings(name, key, endpoint, { authority }),
    ...swift_keys.slice(0, 1).map((one) => swiftSettings(one, endpoint, { authority })),
  ]
    .map(({ title, text }) => `\n# ${title}\n${text}`)
    .join("");
  return `${head}\n${others}${settings}`;
}
