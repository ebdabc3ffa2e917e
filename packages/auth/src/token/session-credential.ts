import { Secret } from '@lockstep/contract/secret';

/** Contains a comma, which the listeners refuse in a token header. A session can therefore arrive only as a cookie. */
const prefix = 'session,';

/** Converts the value of the console's session cookie to the credential that takes the place of a request's token. */
export function toSessionCredential(cookie: string): Secret {
  return Secret.fromText(prefix + cookie);
}

/** Reports whether a request's credential is a session cookie. No response or outbound request may contain one. */
export function isSessionCredential(presented: Secret | undefined): boolean {
  return presented?.reveal().toString('latin1', 0, prefix.length) === prefix;
}

/** Returns the encrypted content of a credential for which {@link isSessionCredential} holds. */
export function decodeSessionCredential(presented: Secret): Buffer {
  return Buffer.from(presented.reveal().toString('latin1', prefix.length), 'base64url');
}
