import { Boxes, Menu as MenuIcon, X } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { unknownVerdict, type Verdict, verdictOf } from "#features/admin/page-server/sentences.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { call } from "./api.ts";
import { CanChangeContext, StatusContext } from "./context.ts";
import { useAnswer } from "./hooks.ts";
import { nodesAddingDisks, runningJobs } from "./jobs.ts";
import { Dialogs } from "./kit/dialog.tsx";
import { Icon } from "./kit/icon.tsx";
import { RemedyButtonContext } from "./kit/refusal-text.tsx";
import { ToastLayer, Toasts } from "./kit/toast.tsx";
import { ownZone } from "./model/time-zone.ts";
import { destinations, home } from "./navigation.ts";
import { usePath } from "./router.ts";
import { Navigation, ThemeSwitch } from "./sidebar.tsx";
import { Health, HealthBanner } from "./views/health.tsx";
import { Fresh } from "./views/joining.tsx";
import { RemedyButton } from "./views/remedy-button.tsx";

/** Each state has its own shape as well as its own colour. */
const icons: Readonly<Record<Verdict["tone"], readonly [colour: string, shape: string, mark: string]>> = {
  ok: ["#15803d", '<circle cx="16" cy="16" r="15"/>', "M9 17l5 5 9-11"],
  info: ["#2456c9", '<circle cx="16" cy="16" r="15"/>', "M16 8v8l5 4"],
  warning: ["#d97706", '<path d="M16 0l16 31H0z"/>', "M16 12v7m0 6v.1"],
  error: ["#dc2626", '<rect x="1" y="1" width="30" height="30" rx="6"/>', "M10 10l12 12m0-12L10 22"],
  unknown: ["#64748b", '<circle cx="16" cy="16" r="15"/>', "M11 12a5 5 0 1 1 7 4.5c-1 .5-2 1-2 2m0 6v.1"],
};

/** Shows the cluster's state in the title and the icon of the browser's tab. */
function useTab({ tone, label }: Pick<Verdict, "tone" | "label">, place: string): void {
  useEffect(() => {
    const [colour, shape, mark] = icons[tone];
    const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32" fill="${colour}">${shape}<path d="${mark}" fill="none" stroke="#fff" stroke-width="3.5" stroke-linecap="round" stroke-linejoin="round"/></svg>`;
    show(`${label} · ${place}`, `data:image/svg+xml,${encodeURIComponent(svg)}`);
  }, [tone, label, place]);
  // After signing out, the tab must not keep its last state.
  useEffect(() => () => show("MicroCeph Mesh", "data:,"), []);
}

function show(title: string, icon: string): void {
  document.title = title;
  document.querySelector("link[rel=icon]")?.setAttribute("href", icon);
}

interface ShellProps {
  /** False for a viewer. */
  readonly canChange: boolean;
  /** The end of the sidebar: who is signed in, and how to sign out. */
  readonly account: ComponentChildren;
  /** Shown while this node does not answer. */
  readonly whenLost?: ComponentChildren;
}

/** A hidden tab keeps polling, because its title and icon show the state. */
const pollSeconds = { visible: 2, hidden: 20 };

export function Shell({ canChange, ...frame }: ShellProps): VNode | null {
  const { value, refusal } = useAnswer(observe, pollSeconds.visible, "", pollSeconds.hidden);
  const verdict = refusal === undefined ? value?.verdict : unknownVerdict(refusal.message);
  if (verdict === undefined) return null;
  return (
    <CanChangeContext.Provider value={canChange}>
      <StatusContext.Provider value={value?.status ?? null}>
        <RemedyButtonContext.Provider value={RemedyButton}>
          <Toasts>
            <Dialogs>
              <Frame {...frame} status={value?.status} verdict={verdict} />
              <ToastLayer />
            </Dialogs>
          </Toasts>
        </RemedyButtonContext.Provider>
      </StatusContext.Provider>
    </CanChangeContext.Provider>
  );
}

/** Only a cluster that is not healthy costs further requests, which tell the addition of a disk from a failure. */
async function observe(): Promise<{ status: StatusReport; verdict: Verdict }> {
  const status = await call("status", {});
  const verdict = verdictOf(status);
  if (verdict.tone !== "warning") return { status, verdict };
  return { status, verdict: verdictOf(status, nodesAddingDisks(await runningJobs(status))) };
}

interface FrameProps extends Omit<ShellProps, "canChange"> {
  readonly status: StatusReport | undefined;
  readonly verdict: Verdict;
}

function Frame({ status, verdict, account, whenLost }: FrameProps): VNode {
  const [path] = usePath();
  const shown = destinations.find((one) => one.path === path) ?? home;
  const [isMenuOpen, setMenuOpen] = useState(false);
  const main = useRef<HTMLElement>(null);
  const clusterName = status?.cluster?.name ?? "MicroCeph Mesh";
  const isMember = status?.self.state === "member";
  const isLost = verdict.tone === "unknown";
  useTab(verdict, clusterName);
  useEffect(() => {
    setMenuOpen(false);
    // As after loading a page, the keyboard and a screen reader continue at the start of the new content.
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [shown]);
  return (
    <div class="shell">
      <header class={isMenuOpen ? "sidebar open" : "sidebar"}>
        <div class="brand">
          <span class="logo">
            <Icon of={Boxes} />
          </span>
          <div>
            <strong>{clusterName}</strong>
            <small class={`state ${verdict.tone}`}>{verdict.label}</small>
          </div>
          <button
            type="button"
            class="plain"
            aria-label="Menu"
            aria-expanded={isMenuOpen}
            onClick={() => setMenuOpen(!isMenuOpen)}
          >
            <Icon of={isMenuOpen ? X : MenuIcon} />
          </button>
        </div>
        {isMember && <Navigation shown={shown} onChoose={() => setMenuOpen(false)} />}
        <div class="sidebar-end">
          {account}
          <div class="row apart">
            <small>{status && `Served by ${status.self.name}`}</small>
            <ThemeSwitch />
          </div>
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        {(shown === home || !isMember || isLost) && <h1 class="unseen">Overview</h1>}
        {shown === home || !isMember || isLost ? (
          <Health verdict={verdict}>
            {isLost && status?.conditions.some(({ code }) => code === "ROLLOUT_RUNNING") && (
              <p>
                An update or a reboot was in progress, which also interrupts this page for a few minutes. The
                cluster takes the remaining steps without this page.
              </p>
            )}
            {isLost && whenLost}
          </Health>
        ) : (
          <HealthBanner verdict={verdict} />
        )}
        {/* Without contact, what was loaded earlier would look current, so it is not shown. */}
        <div class="view" hidden={isLost}>
          {status && (isMember ? <shown.View /> : <Fresh />)}
        </div>
        <small>Times are shown in the time zone {ownZone()}.</small>
      </main>
    </div>
  );
}
