import type { Incident } from "../../features/monitoring/incidents/contract.ts";
import { plainWords } from "./words.ts";

/** The daemon's titles for a lack of space list pools and ratios, so the page shows those titles only under "Details". */
const plainTitles: Readonly<Record<string, string>> = {
  FULL_SOON: "At the current rate, the cluster will soon be full.",
  OSD_NEARFULL: "Space is running low. Writes stop as soon as one disk is full.",
  OSD_BACKFILLFULL: "Very little space is left. Writes stop as soon as one disk is full.",
  OSD_FULL: "The cluster has run out of space.",
};

export function plainTitle({ code, title }: Pick<Incident, "code" | "title">): string {
  return plainTitles[code] ?? plainWords(title);
}
