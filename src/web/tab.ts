import { useEffect } from "preact/hooks";
import type { Verdict } from "../features/admin/page-server/sentences.ts";

/** Each state has its own shape as well as its own colour. */
const icons: Readonly<Record<Verdict["tone"], readonly [colour: string, shape: string, mark: string]>> = {
  ok: ["#15803d", '<circle cx="16" cy="16" r="15"/>', "M9 17l5 5 9-11"],
  info: ["#2456c9", '<circle cx="16" cy="16" r="15"/>', "M16 8v8l5 4"],
  warning: ["#d97706", '<path d="M16 0l16 31H0z"/>', "M16 12v7m0 6v.1"],
  error: ["#dc2626", '<rect x="1" y="1" width="30" height="30" rx="6"/>', "M10 10l12 12m0-12L10 22"],
  unknown: ["#64748b", '<circle cx="16" cy="16" r="15"/>', "M11 12a5 5 0 1 1 7 4.5c-1 .5-2 1-2 2m0 6v.1"],
};

/** Shows the cluster's state in the title and the icon of the browser's tab. */
export function useTab({ tone, label }: Pick<Verdict, "tone" | "label">, place: string): void {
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
