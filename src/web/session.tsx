import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { SessionReport } from "#features/admin/page-server/session-routes.ts";
import { receiveSession } from "./account/handover.ts";
import { Setup } from "./account/setup.tsx";
import { Entrance, FirstAdministrator, SignIn } from "./account/sign-in.tsx";
import { describeSession, obtainSession, Refusal, sessionEnded } from "./api.ts";
import { useAnswer } from "./hooks.ts";
import { Refused } from "./kit/feedback.tsx";

const linkPrefix = "#login=";
const setupPrefix = "#setup=";
const setupKey = "setup-secret";
const skippedKey = "skipped-first-administrator";
const pollSeconds = 15;

const SessionContext = createContext<SessionReport | null>(null);

/** The person who is signed in. */
export function useViewer(): SessionReport {
  const session = useContext(SessionContext);
  if (session === null) throw new Error("a view was rendered without a session");
  return session;
}

interface Parent {
  readonly children: ComponentChildren;
}

/** Shows its children to a signed-in user, and the way to sign in to anybody else. */
export function SignedIn({ children }: Parent): VNode | null {
  const [arrival, setArrival] = useState<{ readonly linkRefusal: Refusal | undefined }>();
  useEffect(() => {
    // A link that is pasted over the open page changes only the fragment.
    addEventListener("hashchange", () => {
      if ([linkPrefix, setupPrefix].some((prefix) => location.hash.startsWith(prefix))) location.reload();
    });
    void receiveSession()
      .then(followLink)
      .then((linkRefusal) => setArrival({ linkRefusal }));
  }, []);
  return arrival === undefined ? null : <Gate {...arrival}>{children}</Gate>;
}

function Gate({
  linkRefusal,
  children,
}: Parent & { readonly linkRefusal: Refusal | undefined }): VNode | null {
  // A new key discards the previous answer, so nothing of an ended session stays on the screen.
  const [ends, setEnds] = useState(0);
  const { value: session, refusal } = useAnswer(describeSession, pollSeconds, String(ends), pollSeconds * 4);
  const [isSkipped, setSkipped] = useState(sessionStorage.getItem(skippedKey) !== null);
  const isSignedIn = session !== undefined;
  useEffect(() => {
    const end = (): void => setEnds((count) => count + 1);
    if (isSignedIn) document.addEventListener(sessionEnded, end, { once: true });
    return () => document.removeEventListener(sessionEnded, end);
  }, [isSignedIn]);
  const isRefused = refusal?.code === "LOGIN_NEEDED";
  useEffect(() => {
    if (isRefused && isSignedIn) setEnds((count) => count + 1);
  }, [isRefused, isSignedIn]);
  useEffect(() => {
    if (session?.has_accounts) sessionStorage.removeItem(setupKey);
  }, [session?.has_accounts]);
  const setupSecret = sessionStorage.getItem(setupKey);
  if (isRefused)
    return setupSecret === null ? <SignIn linkRefusal={linkRefusal} /> : <Setup secret={setupSecret} />;
  if (session === undefined) {
    return refusal === undefined ? null : (
      <Entrance title="Waiting for the cluster">
        <Refused refusal={refusal} />
      </Entrance>
    );
  }
  if (!session.has_accounts && !isSkipped) {
    const skip = (): void => {
      sessionStorage.setItem(skippedKey, "yes");
      setSkipped(true);
    };
    return <FirstAdministrator onSkip={skip} />;
  }
  return <SessionContext.Provider value={session}>{children}</SessionContext.Provider>;
}

async function followLink(): Promise<Refusal | undefined> {
  const { hash } = location;
  if (hash.startsWith(setupPrefix)) {
    sessionStorage.setItem(setupKey, hash.slice(setupPrefix.length));
    history.replaceState(null, "", "/");
  }
  if (!hash.startsWith(linkPrefix)) return undefined;
  history.replaceState(null, "", "/");
  return obtainSession("/login", { code: hash.slice(linkPrefix.length) }).then(() => undefined, Refusal.of);
}
