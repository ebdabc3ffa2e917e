import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import type { Reply } from '@lockstep/contract/engine';
import type { MountId } from '@lockstep/contract/ids';
import { defaultTokenSettings } from '@lockstep/contract/token-settings';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';
import { links } from './containment-scenario.fixture.ts';

interface ScenarioContext {
  readonly send: (request: RecordedRequest) => Promise<Reply>;
  readonly record: (mount: MountId, facts: readonly Uint8Array[]) => Promise<void>;
}

/** Produces every fact type for login MFA. */
export async function runMfaScenario({ send, record }: ScenarioContext): Promise<void> {
  const write = async (path: string, data: { readonly [name: string]: unknown }): Promise<Reply['data']> =>
    (await send({ operation: 'write', path: `identity/${path}`, data })).data;
  const entityId = (await write('entity', { name: 'enrolled' }))?.['id'] as string;
  let methodId = '';
  for (const name of ['gone', 'kept']) {
    methodId = (await write('mfa/method/totp', { issuer: 'Acme', method_name: name }))?.['method_id'] as string;
    await write(`mfa/login-enforcement/${name}`, { mfa_method_ids: [methodId], identity_entity_ids: [entityId] });
    await write('mfa/method/totp/admin-generate', { method_id: methodId, entity_id: entityId });
    if (name === 'kept') continue;
    await write('mfa/method/totp/admin-destroy', { method_id: methodId, entity_id: entityId });
    await send({ operation: 'delete', path: `identity/mfa/login-enforcement/${name}` });
    await send({ operation: 'delete', path: `identity/mfa/method/totp/${methodId}` });
  }
  const origin = {
    role: 'mia',
    links,
    entityId,
    mountId: 'mount',
    path: 'auth/people/login/mia',
    address: '127.0.0.1',
  };
  const token = { displayName: 'mia', metadata: [], tokenSettings: defaultTokenSettings, payload: Buffer.from('mia') };
  const deferred = {
    aliasName: 'mia',
    aliasMetadata: [{ key: 'team', value: 'web' }],
    groups: ['staff'],
    membershipsVersion: 3,
    methodFacts: [Buffer.from('fact')],
    methodReads: [{ key: 'role/mia', version: 2 }],
    needsMethodFacts: true,
  };
  const login = { ...origin, ...token, deferred, expiresMs: Date.UTC(2100, 0), isCompleted: false };
  await record(rootNamespaceMounts.identity, [
    identityFacts.encode({ type: 'mfaCodeUsed', entityId, methodId, counter: 7 }),
    identityFacts.encode({ type: 'mfaCodeRejected', entityId, methodId, failureCount: 5, lockedUntilMs: 9 }),
    ...['kept', 'gone'].map((id) => identityFacts.encode({ type: 'pendingLoginStored', id, ...login })),
    identityFacts.encode({ type: 'pendingLoginCompleted', id: 'kept' }),
    identityFacts.encode({ type: 'pendingLoginRemoved', id: 'gone' }),
  ]);
}
