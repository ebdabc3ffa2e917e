import type { EventEmitter } from 'node:events';
import {
  type AuthenticationPolicy,
  requireAllowedMethod,
  scramMethod,
} from '@lockstep/database-connection/authentication-policy';

/**
 * Observes the authentication messages of a `pg` connection. Call `checkRequest` before sending the password, and
 * `checkCompletion` after the login. Both throw if the server violates the policy.
 */
export function enforceAuthenticationPolicy(
  connection: EventEmitter,
  policy: AuthenticationPolicy,
  isEncrypted: boolean,
): { readonly checkRequest: () => void; readonly checkCompletion: () => void } {
  // A malicious server can send several requests at once, so all of them must satisfy the policy.
  const methods = new Set<string>();
  let isBound = isEncrypted;
  let hasServerProof = false;
  connection
    .on('authenticationCleartextPassword', () => methods.add('password'))
    .on('authenticationMD5Password', () => methods.add('md5'))
    .on('authenticationSASL', ({ mechanisms }: { readonly mechanisms: readonly string[] }) => {
      methods.add(scramMethod);
      isBound &&= mechanisms.includes('SCRAM-SHA-256-PLUS');
    })
    .on('authenticationSASLFinal', () => {
      hasServerProof = true;
    });
  const checkRequest = (): void => {
    for (const method of methods.size === 0 ? ['none'] : methods) requireAllowedMethod(policy, method, isBound);
  };
  return {
    checkRequest,
    checkCompletion: () => {
      checkRequest();
      if (methods.has(scramMethod) && !hasServerProof)
        throw new Error('the server did not complete the SCRAM exchange');
    },
  };
}
