/** The result of one `doctor` check. */
export interface Finding {
  readonly level: 'ok' | 'warning' | 'problem';
  readonly message: string;
  /** A command or instruction that fixes the problem. */
  readonly fix?: string;
}

export function okFinding(message: string): Finding {
  return { level: 'ok', message };
}

export function warningFinding(message: string, fix: string): Finding {
  return { level: 'warning', message, fix };
}

export function problemFinding(message: string, fix: string): Finding {
  return { level: 'problem', message, fix };
}
