export type Theme = "system" | "light" | "dark";

const storageKey = "theme";
const darkSystem = "(prefers-color-scheme: dark)";

export function chosenTheme(): Theme {
  const stored = localStorage.getItem(storageKey);
  return stored === "light" || stored === "dark" ? stored : "system";
}

export function chooseTheme(theme: Theme): void {
  localStorage.setItem(storageKey, theme);
  applyTheme();
}

/** Applies the chosen theme now, and again whenever the system's theme changes. */
export function followTheme(): void {
  matchMedia(darkSystem).addEventListener("change", applyTheme);
  applyTheme();
}

function applyTheme(): void {
  const chosen = chosenTheme();
  const isDark = chosen === "system" ? matchMedia(darkSystem).matches : chosen === "dark";
  document.documentElement.setAttribute("data-theme", isDark ? "dark" : "light");
  document.dispatchEvent(new Event("theme-changed"));
}
