import { fieldError } from '@lockstep/contract/errors';

const placeholders = { username: /\{\{\s*username\s*\}\}/g, password: /\{\{\s*password\s*\}\}/g };

/** Replaces `{{username}}` or `{{password}}` in a part of `connection_url`. */
export function fillPlaceholder(text: string, name: 'username' | 'password', value: string): string {
  return text.replace(placeholders[name], () => value);
}

/**
 * Throws `invalid-input` if one of the URL parts contains `{{password}}`. A password used as a host, user or database
 * name would leak to DNS and the server's logs. Error messages could also include part of the password, which redaction
 * would miss.
 */
export function rejectPasswordPlaceholder(parts: readonly string[]): void {
  if (parts.some((part) => part.search(placeholders.password) >= 0))
    throw fieldError('connection_url', 'may use {{password}} only as the password');
}
