import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { trustedAuthorities } from "#process/trusted-authorities.ts";
import { productVersion } from "#version/version.ts";
import { connectionProblem, silentServer } from "./connection-problem.ts";
import type { ChannelKind } from "./contract.ts";
import type { Delivery } from "./delivery.ts";
import type { Message } from "./message.ts";

type HttpKind = Exclude<ChannelKind, "mail">;

interface HttpRequest {
  readonly url: URL;
  /** Without content, the request is a GET. */
  readonly content?: { readonly type: string; readonly bytes: Buffer };
}

const ntfyStyles = {
  error: { priority: "high", tags: "rotating_light" },
  warning: { priority: "default", tags: "warning" },
  info: { priority: "default", tags: "white_check_mark" },
} as const;
const gotifyPriorities = { error: 8, warning: 5, info: 4 } as const;
/** ntfy treats a body of 4096 bytes or more as an attachment. */
const maxNtfyBytes = 4000;

const maxDiscordLength = 2000;

/** Discord's own format is recognised by its path. The same path with `/slack` at the end takes Slack's format. */
function isDiscord({ pathname }: URL): boolean {
  return /^\/api(?:\/v\d+)?\/webhooks\/\d+\/[\w-]+\/?$/.test(pathname);
}

function requestFor(kind: HttpKind, url: URL, message: Message): HttpRequest {
  const { title, body, severity } = message;
  const json = (value: object): HttpRequest => ({
    url,
    content: { type: "application/json", bytes: Buffer.from(JSON.stringify(value)) },
  });
  switch (kind) {
    case "heartbeat":
      return { url };
    case "webhook": {
      const text = `${title}\n${body}`;
      const content = text.slice(0, maxDiscordLength).toWellFormed();
      const forDiscord = isDiscord(url) && { content, allowed_mentions: { parse: [] } };
      // Chat servers with a Slack-compatible webhook display the field `text`.
      return json({ ...message, text: escapedForSlack(text), ...forDiscord });
    }
    case "gotify":
      return json({ title, message: body, priority: gotifyPriorities[severity] });
    case "ntfy": {
      // Unlike a header, a query parameter can carry any character.
      for (const [name, value] of Object.entries({ title, ...ntfyStyles[severity] })) {
        url.searchParams.set(name, value);
      }
      const buffer = Buffer.alloc(maxNtfyBytes);
      const bytes = buffer.subarray(0, buffer.write(body));
      return { url, content: { type: "text/plain; charset=utf-8", bytes } };
    }
  }
}

/** Slack would turn `<...>` in a name or in a daemon's error into a link or a mention. */
function escapedForSlack(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

/** Redirects are not followed and the response body is not read, because either could reveal the URL's secret. */
export function sendHttp(
  kind: HttpKind,
  address: string,
  message: Message,
  signal: AbortSignal,
): Promise<Delivery> {
  const { url, content } = requestFor(kind, new URL(address), message);
  const options = {
    method: content === undefined ? "GET" : "POST",
    headers: {
      "User-Agent": `microceph/${productVersion}`,
      ...(content && { "Content-Type": content.type }),
    },
    agent: false,
    signal,
  };
  return new Promise((resolve) => {
    const isSecure = url.protocol === "https:";
    const request = isSecure
      ? httpsRequest(url, { ...options, ca: trustedAuthorities() })
      : httpRequest(url, options);
    let isConnected = false;
    request.on("socket", (socket) =>
      socket.once(isSecure ? "secureConnect" : "connect", () => {
        isConnected = true;
      }),
    );
    request.on("response", (response) => {
      const status = response.statusCode ?? 0;
      response.destroy();
      if (status >= 200 && status < 300) resolve({ outcome: "delivered" });
      else
        resolve({
          outcome: "failed",
          error: `${url.host} answered with HTTP status ${status}${hint(status)}`,
        });
    });
    request.on("error", (error: NodeJS.ErrnoException) => {
      if (signal.aborted && isConnected) {
        return resolve({
          outcome: "unconfirmed",
          error: `${url.host} received the request but did not answer`,
        });
      }
      const reason = signal.aborted ? silentServer : connectionProblem(error);
      resolve({ outcome: "failed", error: `cannot reach ${url.host}: ${reason}`.slice(0, 300) });
    });
    request.end(content?.bytes);
  });
}

function hint(status: number): string {
  if (status >= 300 && status < 400) return " (a redirect, which is not followed: use the final URL)";
  return status === 401 || status === 403 ? " (check the token or password in the URL)" : "";
}
