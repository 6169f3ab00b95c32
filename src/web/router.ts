import { useEffect, useState } from "preact/hooks";

/** The `href` of a view, such as `#snapshots/photos`. */
export function linkTo(...path: readonly string[]): string {
  return `#${path.map(encodeURIComponent).join("/")}`;
}

/** The parts of the URL's fragment. The first part names the view. */
export function usePath(): string[] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const update = (): void => setHash(location.hash);
    addEventListener("hashchange", update);
    update();
    return () => removeEventListener("hashchange", update);
  }, []);
  try {
    return hash.slice(1).split("/").map(decodeURIComponent);
  } catch {
    return [];
  }
}
