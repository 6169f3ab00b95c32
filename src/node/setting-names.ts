import { MicrocephError } from "#errors/microceph-error.ts";
import { closest } from "#ids/closest.ts";

const prefix = "MICROCEPH_";

/** The variables that an operator sets. */
export const settingNames: readonly string[] = [
  "MICROCEPH_ADMISSION",
  "MICROCEPH_EXPECT",
  "MICROCEPH_LOG_LEVEL",
  "MICROCEPH_OPTIONS",
  "MICROCEPH_RUNNER",
  "MICROCEPH_STATE_DIR",
  "MICROCEPH_WINDOW",
];

/** Variables that the packages and launchers use. */
const internalNames: readonly string[] = [
  "MICROCEPH_ACTIVE_RUNTIME",
  "MICROCEPH_PACKAGED_RUNTIME",
  "MICROCEPH_PROGRAMS",
  "MICROCEPH_PURGE_DATA",
];

/**
 * Checks the name of an environment variable, and returns a description of the mistake, or null. Variables of other
 * programs, such as `https_proxy`, are always allowed. In the settings file (`isInFile`), any unknown name that starts
 * with `MICROCEPH` is a mistake. The process environment is checked less strictly, because it may hold variables of
 * this project's other tools: a name there is a mistake only if it looks like a misspelt setting.
 */
export function nameProblem(name: string, isInFile: boolean): string | null {
  if (settingNames.includes(name) || internalNames.includes(name)) return null;
  const withoutPrefix = settingNames.find((known) => isInFile && known === prefix + name.toUpperCase());
  const meant = withoutPrefix ?? closest(name, settingNames);
  if (meant !== undefined) return `${name} is not a setting; did you mean ${meant}?`;
  if (!isInFile || !/^microceph/i.test(name)) return null;
  return `${name} is not a setting; the settings are ${settingNames.join(", ")}`;
}

/** Throws USAGE, which suggests the nearest choice, unless the text is one of the choices. */
export function oneOf<Choice extends string>(text: string, name: string, choices: readonly Choice[]): Choice {
  const found = choices.find((choice) => choice === text);
  if (found !== undefined) return found;
  const meant = closest(text, choices);
  const list = `${choices.slice(0, -1).join(", ")} or ${choices.at(-1)}`;
  const suggestion = meant === undefined ? "" : `; did you mean ${meant}?`;
  throw new MicrocephError("USAGE", `${name} must be ${list}, not "${text}"${suggestion}`);
}
