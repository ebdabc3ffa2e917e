/** Thrown when the invariant named by `rule` is violated. */
export class InvariantViolation extends Error {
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
export function assertInvariant(rule: string, condition: boolean, message: () => string): void {
  if (!condition) throw new InvariantViolation(rule, message());
}
