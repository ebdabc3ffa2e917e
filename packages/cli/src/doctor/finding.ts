/** The result of one `doctor` check. */
export interface Finding {
  readonly level: 'ok' | 'warning' | 'problem';
  readonly what: string;
  /** A command or instruction that fixes the problem. */
  readonly mend?: string;
}

export function ok(what: string): Finding {
  return { level: 'ok', what };
}

export function warning(what: string, mend: string): Finding {
  return { level: 'warning', what, mend };
}

export function problem(what: string, mend: string): Finding {
  return { level: 'problem', what, mend };
}
