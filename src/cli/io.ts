/** Where text goes. */
export interface Output {
  write(text: string): void;
  readonly isTTY: boolean;
  /** Width of the terminal. */
  readonly columns?: number | undefined;
}

/** The world around the program, so that tests run it in-process. */
export interface CliIo {
  readonly stdout: Output;
  readonly stderr: Output;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  /** Milliseconds on a clock that never steps back. */
  now(): number;
  /** Resolves after so many milliseconds, or at once when the signal aborts. */
  pause(ms: number): Promise<void>;
  /** Whether standard input is a terminal. */
  readonly isInteractive?: boolean;
  /**
   * Reads one line from standard input, without its end; null when the input has ended. The terminal hides the answer
   * to a `secret` question, provided that the command's first question was secret too.
   */
  ask(question: string, options?: { readonly secret?: boolean }): Promise<string | null>;
  /** The bytes that `ask` has read so far; undefined on a terminal. */
  pipedBytes?(): Buffer | undefined;
  /** Call again and again until the result is called. */
  every(ms: number, run: () => void): () => void;
}
