/** The result of one `doctor` check. */
export interface DoctorFinding {
  readonly level: 'ok' | 'warning' | 'problem';
  readonly message: string;
  /** A command or instruction that fixes the problem. */
  readonly fix?: string;
}

export function createOkFinding(message: string): DoctorFinding {
  return { level: 'ok', message };
}

export function createWarningFinding(message: string, fix: string): DoctorFinding {
  return { level: 'warning', message, fix };
}

export function createProblemFinding(message: string, fix: string): DoctorFinding {
  return { level: 'problem', message, fix };
}
