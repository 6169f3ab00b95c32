/** The exit codes are the product's: 1 failed, 3 not ready or missing, 4 refused for safety. */
const exitCodes = {
  PACKAGES_UNAVAILABLE: 1,
  NODE_UNSUITABLE: 3,
  UNTESTED_SERIES: 4,
  HASH_MISMATCH: 4,
  LAYOUT_MISMATCH: 4,
} as const;

/** Why Debian's packages or Node.js could not be provided, with a stable code. */
export class ResolverError extends Error {
  readonly code: keyof typeof exitCodes;

  constructor(code: keyof typeof exitCodes, message: string) {
    super(message);
    this.code = code;
  }
}

/** Runs a step of a script. A ResolverError is printed without its stack, and ends the process. */
export function orExit<Result>(step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof ResolverError)) throw error;
    console.error(`Error: ${error.message} [${error.code}]`);
    process.exit(exitCodes[error.code]);
  }
}
