import type { EventEmitter } from 'node:events';
import { fieldError } from '@lockstep/contract/errors';
import { readEnumUrlParameter } from '../connections/url-parts.ts';

/** Restrictions from libpq's `require_auth` and `channel_binding` on how the server may authenticate the client. */
export interface AuthenticationPolicy {
  readonly methods: readonly string[];
  readonly channelBinding: 'disable' | 'prefer' | 'require';
}

const scram = 'scram-sha-256';
const knownMethods: readonly string[] = ['none', 'password', 'md5', scram, 'gss', 'sspi', 'oauth'];

export function parseAuthenticationPolicy(parameters: ReadonlyMap<string, string>): AuthenticationPolicy {
  const listed = (parameters.get('require_auth') ?? '').split(',').filter((method) => method !== '');
  const isNegated = listed.every((method) => method.startsWith('!'));
  const names = isNegated ? listed.map((method) => method.slice(1)) : listed;
  if (!names.every((name) => knownMethods.includes(name)))
    throw fieldError(
      'connection_url',
      `must list only ${knownMethods.join(', ')}, or only their negations, in require_auth`,
    );
  return {
    methods: knownMethods.filter((method) => names.includes(method) !== isNegated),
    channelBinding: readEnumUrlParameter(parameters, 'channel_binding', ['disable', 'prefer', 'require']),
  };
}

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
      methods.add(scram);
      isBound &&= mechanisms.includes('SCRAM-SHA-256-PLUS');
    })
    .on('authenticationSASLFinal', () => {
      hasServerProof = true;
    });
  const checkRequest = (): void => {
    for (const method of methods.size === 0 ? ['none'] : methods) {
      if (!policy.methods.includes(method))
        throw new Error(`the server uses the authentication method "${method}", which require_auth forbids`);
      if (policy.channelBinding === 'require' && !(method === scram && isBound))
        throw new Error('the server does not offer channel binding, which channel_binding requires');
    }
  };
  return {
    checkRequest,
    checkCompletion: () => {
      checkRequest();
      if (methods.has(scram) && !hasServerProof) throw new Error('the server did not complete the SCRAM exchange');
    },
  };
}
