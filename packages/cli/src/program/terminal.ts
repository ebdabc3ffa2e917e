import type { ReadOptions } from '@lockstep/client/text-file';

/** The CLI's input, output and environment. Commands get one that replaces control characters: see safe-terminal.ts. */
export interface Terminal {
  readonly print: (text: string) => void;
  readonly printError: (text: string) => void;
  /** Like `print`, but keeps control characters on a terminal too. Undefined if `print` keeps them. */
  readonly printUnchanged?: (text: string) => void;
  readonly isStdoutTty?: boolean;
  /** Defaults to `isStdoutTty`. */
  readonly isStderrTty?: boolean;
  /** The number of characters in a line. Undefined unless stdout is a terminal that reports its size. */
  readonly width?: number | undefined;
  /** True if stdin, stdout and stderr are all terminals, so that the user sees a question and can answer it. */
  readonly isInteractive?: boolean;
  /** Throws a `CliError` if the input is too large or not text. */
  readonly readStdin: (options?: ReadOptions) => Promise<string>;
  /** Prompts without echoing the input. Undefined if stdin is not a terminal. */
  readonly promptHidden: ((question: string) => Promise<string>) | undefined;
  /** Prompts for one line. Undefined if stdin is not a terminal. */
  readonly prompt?: ((question: string) => Promise<string>) | undefined;
  /** Opens a URL in the user's browser. */
  readonly openUrl?: (url: string) => void | Promise<void>;
  readonly environment: { readonly [name: string]: string | undefined };
  readonly homeDirectory: string;
}
