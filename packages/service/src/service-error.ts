import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';

/** The keys that lead to a value in a definition, such as `['files', 'tls.pem', 'from']`. */
export type KeyPath = readonly (string | number)[];

/**
 * A refused definition. The message has the form `service "NAME": KEY RULE`, and `field` is the keys joined by dots.
 */
export class ServiceError extends LockstepError {
  readonly keyPath: KeyPath;

  /** @param rule - Continues a sentence that starts with the key. */
  constructor(service: string, keyPath: KeyPath, rule: string, code: ErrorCode = 'invalid-input') {
    const key = keyPath.map((one) => quote(String(one))).join('.');
    super(code, `service "${quote(service)}": ${key || 'the definition'} ${rule}`, key === '' ? {} : { field: key });
    this.keyPath = keyPath;
  }
}

/** An invalid name may have any length and any characters. */
const quote = (text: string): string => text.slice(0, 128).replaceAll(/[^ -~]/g, '?');
