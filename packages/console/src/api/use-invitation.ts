import { buildLink, buildNamespaceUrl, useSecretLink } from '../router.ts';
import { asObject, asString } from './fields.ts';
import { normalizeNamespace } from './namespace-path.ts';

/**
 * The parts of a user's invitation that the console needs. It ignores the addresses, and contacts only its own origin.
 */
export interface Invitation {
  readonly namespace: string;
  readonly username: string;
  readonly secret: string;
}

/** Moves the invitation of `#/invitation/STRING` from the URL into memory. The returned function discards it. */
export function useInvitation(): readonly [Invitation | 'malformed' | undefined, () => void] {
  return useSecretLink('invitation', ({ parts }) => parseInvitation(parts[0] ?? ''));
}

/** Builds a link for the console. `lockstep login` refuses it, because a page cannot learn the cluster's CA. */
export function buildInvitationLink({ namespace, username, secret }: Invitation): string {
  const json = JSON.stringify({ n: namespace, u: username, w: secret });
  const encoded = btoa(json).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  return location.origin + buildNamespaceUrl(namespace, buildLink('invitation', [`lockstep-user-1.${encoded}`]));
}

function parseInvitation(text: string): Invitation | 'malformed' {
  const encoded = /^lockstep-user-1\.([\w-]+)$/.exec(text)?.[1] ?? '';
  try {
    const {
      n: namespace,
      u: username,
      w: secret,
    } = asObject(JSON.parse(atob(encoded.replaceAll('-', '+').replaceAll('_', '/'))));
    // The name becomes a part of request paths, so a forged link must not select another route with it.
    if (typeof username !== 'string' || !/^[^\s/]+$/.test(username) || typeof secret !== 'string') return 'malformed';
    return { namespace: normalizeNamespace(asString(namespace)), username, secret };
  } catch {
    return 'malformed';
  }
}
