/** The result of one `doctor` check. */
export interface Finding {
  readonly level: 'ok' | 'warning' | 'problem';
  readonly what: string;
  /** A command or instruction that fixes the problem. */
  readonly mend?: string;
}

export function okFinding(message: string): Finding {
  return { level: 'ok', what: message };
}

export function warningFinding(message: string, fix: string): Finding {
  return { level: 'warning', what: message, mend: fix };
}

export function problemFinding(message: string, fix: string): Finding {
  return { level: 'problem', what: message, mend: fix };
}
