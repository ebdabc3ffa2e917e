import { fieldError } from '@lockstep/contract/errors';
import { readEnumUrlParameter } from './url-parts.ts';

/** Restrictions from libpq's `require_auth` and `channel_binding` on how the server may authenticate the client. */
export interface AuthenticationPolicy {
  readonly methods: readonly string[];
  readonly channelBinding: 'disable' | 'prefer' | 'require';
}

export const scramMethod = 'scram-sha-256';
const knownMethods: readonly string[] = ['none', 'password', 'md5', scramMethod, 'gss', 'sspi', 'oauth'];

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
 * Throws unless the policy allows the method that a server demands.
 *
 * @param method - A name of `require_auth`. `none` means that the server asks for no password.
 * @param isBound - Whether the exchange is bound to the TLS connection, as with SCRAM-SHA-256-PLUS.
 */
export function requireAllowedMethod(policy: AuthenticationPolicy, method: string, isBound: boolean): void {
  if (!policy.methods.includes(method))
    throw new Error(`the server uses the authentication method "${method}", which require_auth forbids`);
  if (policy.channelBinding === 'require' && !(method === scramMethod && isBound))
    throw new Error('the server does not offer channel binding, which channel_binding requires');
}
