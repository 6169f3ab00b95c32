import { storedSession, storeSession } from "../api.ts";

// Each address has its own storage in the browser. The session moves between two tabs as a message, because a URL would
// leave it in the browser's history.

const fragment = "#continue";
const request = "send the session";
const patienceMs = 2_000;

/** Opens the page of another member in a new tab, and passes this tab's session to that origin only. */
export function continueAt(url: string): void {
  const { origin } = new URL(url);
  const opened = open(`${origin}/${fragment}`);
  addEventListener("message", (event) => {
    if (event.source !== opened || event.origin !== origin || event.data !== request) return;
    opened?.postMessage({ session: storedSession() }, origin);
  });
}

/** In a tab that `continueAt` has opened, waits briefly for the session. Without one, the user signs in as usual. */
export async function receiveSession(): Promise<void> {
  if (location.hash !== fragment) return;
  history.replaceState(null, "", "/");
  const opener: Window | null = window.opener;
  if (opener === null) return;
  const signal = AbortSignal.timeout(patienceMs);
  await new Promise<void>((resolve) => {
    const receive = ({ source, data }: MessageEvent): void => {
      if (source !== opener || typeof data?.session !== "string") return;
      storeSession(data.session);
      resolve();
    };
    addEventListener("message", receive, { signal });
    signal.addEventListener("abort", () => resolve());
    opener.postMessage(request, "*");
  });
}
