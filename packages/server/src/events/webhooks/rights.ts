import type { Acl } from '@lockstep/policy/acl';
import { grantsOf } from '../../request/gate.ts';
import type { Host } from '../../request/host.ts';
import type { Webhook } from './facts.ts';

/** The current ACL of the client that wrote the webhook. Undefined if that client could not open the same subscription now. */
export function webhookAcl(host: Host, webhook: Webhook): Acl | undefined {
  const acl = grantsOf(host, webhook)?.acl;
  const given = { parameters: webhook.below === '' ? {} : { path: webhook.below }, wrapSeconds: undefined };
  return acl?.allows(`sys/events/subscribe/${webhook.types}`, 'read', given) === true ? acl : undefined;
}
