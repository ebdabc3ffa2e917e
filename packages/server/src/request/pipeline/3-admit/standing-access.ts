// AWS, plugins and the source Vault issue credentials without links. See "Credentials without links" in docs/design/access-grants.md.
import { getTokenLinks } from '@lockstep/auth/token/links';
import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import { temporaryAccessOption } from '@lockstep/contract/access-requests';
import type { MountView, Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { Acl } from '@lockstep/policy/acl';
import type { ApiRequest } from '../../api-request.ts';
import { type Principal, resolvePermissions } from '../../authenticate.ts';
import type { Authorizer } from '../../runtime-interfaces.ts';
import type { Scope } from '../../scope.ts';
import { type AccessCheck, requireAllowedByPolicy } from './require-allowed.ts';

const reasons = {
  aws: `AWS credentials, because a login through a second IAM role, an auth plugin or another Vault would outlast the access grant; if none is possible, an operator can tune the mount with the option ${temporaryAccessOption}=true`,
  plugin: `a plugin, because a login with its credentials would outlast the access grant; if no auth method accepts them, an operator can tune the mount with the option ${temporaryAccessOption}=true`,
  forwarded:
    'a forwarded mount, because its credentials would outlast the access grant; ask for standing access, or migrate the mount',
} as const;

/** Returns why a route of a local mount needs standing access, or undefined if it does not. */
export function findUnlinkedKind(
  { pluginName, view }: { readonly pluginName?: string | undefined; readonly view: MountView },
  { exposes }: Pick<Route<unknown>, 'exposes'>,
): 'plugin' | 'aws' | undefined {
  if (view.options[temporaryAccessOption] === 'true') return undefined;
  if (pluginName !== undefined) return 'plugin';
  return typeof exposes === 'object' && exposes.kind === 'aws-session' ? 'aws' : undefined;
}

/** @throws {LockstepError} `denied` if the token derives from an access grant, or needs one to pass `access`. */
export function requireStandingAccess(
  runtime: Authorizer,
  request: ApiRequest,
  access: AccessCheck,
  {
    token,
    scope,
    kind,
  }: { readonly token: Principal['token']; readonly scope: Scope; readonly kind: keyof typeof reasons },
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
