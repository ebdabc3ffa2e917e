/** The result of a health check, in `lockstep doctor` or on the console's home page. */
export interface HealthFinding {
  readonly level: 'ok' | 'warning' | 'problem';
  /** May contain names that other users chose, so escape it for a terminal. */
  readonly message: string;
  /** A command or instruction that fixes the problem. */
  readonly fix?: string;
}

/** The unvalidated `data` of an API response. */
export type ResponseData = { readonly [field: string]: unknown };

/** Reports something that needs no action. */
export function createOkFinding(message: string): HealthFinding {
  return { level: 'ok', message };
}

/** Reports something that an operator should correct soon. */
export function createWarningFinding(message: string, fix: string): HealthFinding {
  return { level: 'warning', message, fix };
}

/** Reports a failure, for which `lockstep doctor` exits with 2. */
export function createProblemFinding(message: string, fix: string): HealthFinding {
  return { level: 'problem', message, fix };
}
