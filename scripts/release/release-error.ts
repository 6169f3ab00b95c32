/** The exit codes are the product's: 1 failed, 2 usage, 3 not ready or missing, 4 refused for safety. */
const exitCodes = {
  PROGRAM_FAILED: 1,
  GITHUB_FAILED: 1,
  NODE_UNAVAILABLE: 1,
  USAGE: 2,
  PACKAGE_INVALID: 2,
  KEY_INVALID: 3,
  CHANNEL_EMPTY: 3,
  SOURCES_UNAVAILABLE: 3,
  REPOSITORY_UNVERIFIED: 4,
  NODE_UNVERIFIED: 4,
  UNTESTED_SERIES: 4,
  LAYOUTS_UNCHECKED: 4,
  VERSION_REFUSED: 4,
} as const;

/** Why a release was refused or failed, with a stable code. */
export class ReleaseError extends Error {
  readonly code: keyof typeof exitCodes;
  readonly exitCode: number;

  constructor(code: keyof typeof exitCodes, message: string) {
    super(message);
    this.code = code;
    this.exitCode = exitCodes[code];
  }
}

/** Prints the error that has ended a command, and sets the exit code. */
export function reportFailure(error: unknown): void {
  const failure =
    error instanceof ReleaseError
      ? error
      : new ReleaseError("PROGRAM_FAILED", error instanceof Error ? error.message : String(error));
  console.error(`Error: ${failure.message} [${failure.code}]`);
  process.exitCode = failure.exitCode;
}
