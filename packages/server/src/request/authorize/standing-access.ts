// Temporary access obtains only the kinds of credential that end with an access grant. Every other route that issues
// one must pass `requireStandingAccess`. Reports and `sys/capabilities` still show that access.
//
// - A route's `issues` and `exposes` are compared with `allowedKinds`. A new kind, an undeclared route, a plugin and a
//   forwarded mount other than KV need standing access.
// - The mount option `allow_temporary_access` exempts AWS and plugins. Their leases end with the access grant, but a
//   login with their credentials does not.
// - A login with a linked JWT is not forwarded.
import { getTokenLinks } from '@lockstep/auth/token/links';
import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import { temporaryAccessOption } from '@lockstep/contract/temporary-access';
import type { MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { Exposure, RouteDeclaration } from '@lockstep/contract/inventory';
import type { Acl } from '@lockstep/policy/acl';
import type { ApiRequest } from '../api-request.ts';
import { type Principal, resolvePermissions } from './authenticate.ts';
import type { Authorizer } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';
import { type AccessCheck, requireAllowedByPolicy } from './require-allowed.ts';

const reasons = {
  aws: `AWS credentials, because a login with them would outlast the access grant; if no auth method accepts them, an operator can tune the mount with the option ${temporaryAccessOption}=true`,
  plugin: `a plugin, because a login with its credentials would outlast the access grant; if no auth method accepts them, an operator can tune the mount with the option ${temporaryAccessOption}=true`,
  forwarded:
    'a forwarded mount, because its credentials would outlast the access grant; ask for standing access, or migrate the mount',
  other: 'this path, because its credential would outlast the access grant; ask for standing access',
} as const;

/** A kind of credential that does not end with the access grant that obtained it. */
export type UnlinkedKind = keyof typeof reasons;

/**
 * The credentials that end with an access grant, as docs/reference/security.md lists them, and the stored secrets that
 * it may read.
 */
const allowedKinds: ReadonlySet<RouteDeclaration['issues'] | Exposure['kind']> = new Set([
  ...(['token', 'secret-id', 'certificate', 'svid', 'x509-svid', 'jwt-svid'] as const),
  ...(['ssh-certificate', 'identity-token', 'id-token'] as const),
  ...(['secret', 'static-account', 'key', 'certificate-key'] as const),
]);

/** Returns why a route of a local mount needs standing access, or undefined if it does not. */
export function findUnlinkedKind(
  { pluginName, view }: { readonly pluginName?: string | undefined; readonly view: Pick<MountView, 'options'> },
  { exposes, issues }: RouteDeclaration,
): UnlinkedKind | undefined {
  const isExempt = view.options[temporaryAccessOption] === 'true';
  const exposed = typeof exposes === 'object' ? exposes.kind : undefined;
  if (pluginName !== undefined) return isExempt ? undefined : 'plugin';
  if (exposed === 'aws-session') return isExempt ? undefined : 'aws';
  const isAllowed = [issues, exposed].every((kind) => kind === undefined || allowedKinds.has(kind));
  return exposes !== undefined && isAllowed ? undefined : 'other';
}

/** @throws {LockstepError} `denied` if the token derives from an access grant, or needs one to pass `access`. */
export function requireStandingAccess(
  runtime: Authorizer,
  request: ApiRequest,
  access: AccessCheck,
  { token, scope, kind }: { readonly token: Principal['token']; readonly scope: Scope; readonly kind: UnlinkedKind },
): void {
  const refuse = (): never => {
    runtime.audit.updateCaller(request, { isAllowed: false });
    throw new LockstepError('denied', `permission denied: temporary access does not apply to ${reasons[kind]}`);
  };
  const acl = findStandingAcl(runtime, { token, acl: access.acl }, scope) ?? refuse();
  if (acl === access.acl) return;
  try {
    requireAllowedByPolicy(runtime, request, { ...access, acl });
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'denied') refuse();
    throw error;
  }
}

/** Returns a caller's ACL without its access grants, or undefined if its token derives from one. */
export function findStandingAcl(
  runtime: Authorizer,
  { token, acl }: Pick<Principal, 'token' | 'acl'>,
  scope: Scope,
): Acl | undefined {
  if (getTokenLinks(token).some(isAccessGrantLink)) return undefined;
  return token.accessGrants === undefined
    ? acl
    : resolvePermissions(runtime, { ...token, accessGrants: [] }, scope)?.acl;
}
