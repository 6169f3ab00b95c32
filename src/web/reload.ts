import { pageVersion } from "#features/admin/page-server/page-version.ts";

/** Limits the rate of reloads if one address leads to members with different versions in turn. */
const minimumAgeMs = 10_000;

let runningActions = 0;

/** Prevents a reload until `work` has ended, because a reload would lose its result. */
export function withoutReload<T>(work: Promise<T>): Promise<T> {
  runningActions += 1;
  return work.finally(() => {
    runningActions -= 1;
  });
}

/** Loads the page again if the server has other files than this page was loaded from, and the user would lose nothing. */
export function reloadIfOutdated({ headers }: Response): void {
  const loaded = document.querySelector<HTMLMetaElement>(`meta[name=${pageVersion}]`)?.content;
  const served = headers.get(pageVersion);
  if (served === null || served === loaded || performance.now() < minimumAgeMs) return;
  const fields = document.querySelectorAll<HTMLInputElement>("input:not([type=radio], [type=checkbox])");
  const hasTypedText = [...fields].some(({ value, defaultValue }) => value !== defaultValue);
  const isInUse = document.querySelector("dialog[open], .toast.error, .toast.warning") !== null;
  if (runningActions === 0 && !hasTypedText && !isInUse) location.reload();
}
