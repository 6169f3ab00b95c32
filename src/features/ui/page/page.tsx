import { render, type VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { StatusReport } from "../../status/contract.ts";
import { type Verdict, verdictOf } from "../sentences.ts";
import { call, logIn, logOut, Refusal } from "./api.ts";
import { Buckets } from "./buckets.tsx";
import { Disks } from "./disks.tsx";
import { Doctor } from "./doctor.tsx";
import { History } from "./history.tsx";
import { useAnswer } from "./hooks.ts";
import { Incidents } from "./incidents.tsx";
import { Fresh } from "./joining.tsx";
import { Overview } from "./overview.tsx";
import { Lines, Refused, Section } from "./parts.tsx";
import { Shares } from "./shares.tsx";

const views: Readonly<Record<string, (props: { readonly status: StatusReport }) => VNode>> = {
  Overview,
  Disks,
  Buckets,
  Shares,
  History,
  Doctor,
};
const hashOf = (view: string): string => `#${view.toLowerCase()}`;
const loginPrefix = "#login=";

function Page({ linkRefusal }: { readonly linkRefusal: Refusal | undefined }): VNode | null {
  const { value: status, refusal } = useAnswer(() => call("status", {}), 2);
  const hash = useHash();
  if (refusal?.code === "LOGIN_NEEDED") return <Login refusal={linkRefusal} />;
  const verdict = refusal === undefined ? status && verdictOf(status) : unknownHealth(refusal);
  if (verdict === undefined) return null;
  const [shown, View] = Object.entries(views).find(([name]) => hashOf(name) === hash) ?? [
    "Overview",
    Overview,
  ];
  const isMember = status?.self.state === "member";
  return (
    <>
      <header class="row apart">
        <h1>
          {status?.cluster?.name ?? "MicroCeph Mesh"} {status && <small>seen from {status.self.name}</small>}
        </h1>
        <button type="button" onClick={logOut}>
          Sign out
        </button>
      </header>
      {isMember && (
        <nav>
          {Object.keys(views).map((name) => (
            <a key={name} href={hashOf(name)} aria-current={name === shown ? "page" : undefined}>
              {name}
            </a>
          ))}
        </nav>
      )}
      <main>
        <section class={`verdict ${verdict.tone}`} aria-label="Health">
          <p role="status">{verdict.sentence}</p>
          {verdict.more.length > 0 && <Lines lines={verdict.more} />}
          <Incidents incidents={verdict.incidents ?? []} />
        </section>
        <div class={refusal === undefined ? "" : "stale"}>
          {status && (isMember ? <View status={status} /> : <Fresh status={status} />)}
        </div>
      </main>
    </>
  );
}

function unknownHealth({ message }: Refusal): Verdict {
  return {
    tone: "error",
    sentence: `Health is unknown: ${message}.`,
    more: [
      "The information below may be out of date. If another node has taken over this address, reload the page.",
    ],
  };
}

function Login({ refusal }: { readonly refusal: Refusal | undefined }): VNode {
  return (
    <main>
      <h1>MicroCeph Mesh</h1>
      <Section title="Sign in">
        <Refused refusal={refusal} />
        <p>
          Run <code>sudo microceph ui</code> on one of the nodes, and open the link that it prints.
        </p>
      </Section>
    </main>
  );
}

function useHash(): string {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    // A link that is pasted over the open page changes the fragment alone.
    addEventListener("hashchange", () =>
      location.hash.startsWith(loginPrefix) ? location.reload() : setHash(location.hash),
    );
  }, []);
  return hash;
}

async function followLink(): Promise<Refusal | undefined> {
  const { hash } = location;
  if (!hash.startsWith(loginPrefix)) return undefined;
  history.replaceState(null, "", "/");
  return logIn(hash.slice(loginPrefix.length)).then(() => undefined, Refusal.of);
}

void followLink().then((refusal) => render(<Page linkRefusal={refusal} />, document.body));
