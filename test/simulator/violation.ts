/** Thrown when the invariant named by `rule` is violated. */
export class Violation extends Error {
  readonly rule: string;

  constructor(rule: string, message: string) {
    super(message);
    this.name = 'InvariantViolation';
    this.rule = rule;
  }
}

/**
 * Throws `InvariantViolation` if `condition` is false. The message is built lazily, because most checks run after every
 * event.
 */
export function insist(rule: string, claim: boolean, message: () => string): void {
  if (!claim) throw new Violation(rule, message());
}
