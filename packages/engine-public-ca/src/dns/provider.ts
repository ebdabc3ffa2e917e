// Publishes the TXT values of DNS-01 challenges (RFC 8555, section 8.4).
import type { Call } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { isDnsName } from './names.ts';
import { type Rfc2136Provider, sendTxtUpdate } from './rfc2136.ts';
import { changeRoute53Record, type Route53Provider } from './route53.ts';
import type { TxtChange } from './txt-change.ts';

export type DnsCall = Pick<Call, 'environment' | 'fetch' | 'network' | 'random' | 'signal'>;
export type DnsProvider = Rfc2136Provider | Route53Provider;

/**
 * Adds a value to the TXT record at `name`, unless the record has it. The record's other values remain, even those
 * that another client adds meanwhile. The zone's servers may serve the value only later.
 *
 * @param value - A digest in base64url.
 * @throws {LockstepError} `failed-precondition` if the provider rejects the change. `unavailable` or `rate-limited` if
 *   a retry may succeed; the change may then have taken effect.
 */
export async function addTxtValue(call: DnsCall, provider: DnsProvider, name: string, value: string): Promise<void> {
  await applyChange(call, provider, { action: 'add', name, value });
}

/** Removes a value from the TXT record at `name`, if the record has it. Otherwise like {@link addTxtValue}. */
export async function removeTxtValue(call: DnsCall, provider: DnsProvider, name: string, value: string): Promise<void> {
  await applyChange(call, provider, { action: 'remove', name, value });
}

async function applyChange(call: DnsCall, provider: DnsProvider, change: TxtChange): Promise<void> {
  assert(/^[\w-]{1,255}$/.test(change.value), 'a TXT value is in base64url');
  if (!isDnsName(change.name)) throw new LockstepError('invalid-input', `"${change.name}" is not a valid DNS name`);
  switch (provider.kind) {
    case 'rfc2136':
      return await sendTxtUpdate(call, provider, change);
    case 'route53':
      return await changeRoute53Record(call, provider, change);
    default:
      return provider satisfies never;
  }
}
