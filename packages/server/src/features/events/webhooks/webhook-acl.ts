import { LockstepError } from '@lockstep/contract/errors';
import type { Acl } from '@lockstep/policy/acl';
import { resolvePermissions } from '../../../request/authenticate.ts';
import type { TokenVerifier } from '../../../request/host-interfaces.ts';
import type { Webhook } from '../../../apply/webhooks/facts.generated.ts';
import { rootScope } from '../../../request/scope.ts';

/**
 * Returns the current ACL of the client that last configured the webhook. Returns undefined if that client may no
 * longer subscribe to the webhook's events.
 */
export function resolveWebhookAcl(host: TokenVerifier, webhook: Webhook): Acl | undefined {
  const acl = resolveOwnerAcl(host, webhook);
  const given = { parameters: webhook.pathPrefix === '' ? {} : { path: webhook.pathPrefix }, wrapSeconds: undefined };
  return acl?.allows(`sys/events/subscribe/${webhook.types}`, 'read', given) === true ? acl : undefined;
}

function resolveOwnerAcl(host: TokenVerifier, webhook: Webhook): Acl | undefined {
  try {
    return resolvePermissions(host, { ...webhook, namespace: '' }, rootScope)?.acl;
  } catch (error) {
    // Deny access if the policies of the client that configured the webhook exceed the ACL size limit.
    if (error instanceof LockstepError && error.code === 'denied') return undefined;
    throw error;
  }
}
