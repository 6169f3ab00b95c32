import { connect } from "node:net";

const replyTimeoutMs = 2_000;
/** In characters. */
const maxReplyLength = 65_536;

/**
 * The `description` of the configuration that the haproxy at this socket has loaded (management guide, "show info"). It
 * is null if the configuration has none, or if haproxy does not answer.
 */
export async function haproxyDescription(socket: string): Promise<string | null> {
  const text = await query(socket, "show info");
  return /^description: (.*)$/m.exec(text)?.[1] ?? null;
}

/** Sends a command, and returns as much of the reply as arrives in time. */
function query(path: string, command: string): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  let text = "";
  const socket = connect({ path, timeout: replyTimeoutMs });
  const end = (): void => {
    socket.destroy();
    clearTimeout(timer);
    resolve(text);
  };
  const timer = setTimeout(end, replyTimeoutMs);
  socket.setEncoding("utf8");
  socket.once("connect", () => socket.write(`${command}\n`));
  socket.on("data", (part) => {
    text += part;
    if (text.length > maxReplyLength) end();
  });
  for (const event of ["end", "close", "error", "timeout"]) socket.once(event, end);
  return promise;
}
