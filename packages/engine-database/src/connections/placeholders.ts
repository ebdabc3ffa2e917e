import { fieldError } from '@lockstep/contract/errors';

const placeholders = { username: /\{\{\s*username\s*\}\}/g, password: /\{\{\s*password\s*\}\}/g };

/** Replaces `{{username}}` or `{{password}}` in a part of `connection_url`. */
export function fillPlaceholder(text: string, name: 'username' | 'password', value: string): string {
  return text.replace(placeholders[name], () => value);
}

/**
 * Throws `invalid-input` if one of the parts contains `{{password}}`. As a host, user or database name, the password would reach
 * DNS and the server's logs, and return truncated in errors, where redaction cannot recognize it.
 */
export function rejectPasswordPlaceholder(parts: readonly string[]): void {
  if (parts.some((part) => part.search(placeholders.password) >= 0))
    throw fieldError('connection_url', 'may use {{password}} only as the password');
}
