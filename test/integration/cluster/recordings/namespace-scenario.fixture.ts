import { sweepExpiredRecords, newSweepCursor } from '@lockstep/server/features/api/cleanup/sweep';
import {
  type RecordedRequest,
  type RecordReplayNode,
  scenarioStepTimeoutMs,
} from '../../../support/recorded-node.fixture.ts';

const sweepRounds = 12;

/** Produces every fact type of namespaces, and the token facts that name a namespace. */
export async function runNamespaceScenario(node: RecordReplayNode, token: string): Promise<void> {
  const write = (path: string, data: RecordedRequest['data'] = {}): ReturnType<RecordReplayNode['send']> =>
    node.send({ operation: 'write', path, data, token });
  for (const name of ['shop', 'gone']) {
    await write(`sys/namespaces/${name}`);
    await write(`${name}/sys/mounts/kv`, { type: 'kv' });
    await write(`${name}/kv/a`, { owner: name });
    await write(`${name}/cubbyhole/a`, { owner: name });
    await write(`${name}/auth/token/roles/ci`, { allowed_policies: ['default'] });
    await write(`${name}/auth/token/create/ci`, { ttl: '24h' });
  }
  await write('sys/namespaces/shop', { custom_metadata: { owner: 'shop' } });
  await write('shop/sys/namespaces/locked');
  await write('sys/namespaces/api-lock/lock/shop/locked');
  await write('shop/sys/remount', { from: 'kv', to: 'moved' });
  for (const force of [false, true])
    await node.send({ operation: 'delete', path: 'sys/namespaces/gone', data: { force }, token });
  const cursor = newSweepCursor();
  for (let round = 0; round < sweepRounds; round++)
    await sweepExpiredRecords(node.runtime, performance.now() + scenarioStepTimeoutMs, cursor);
}

export const namespaceScenarioVerificationRequests: readonly RecordedRequest[] = [
  { operation: 'scan', path: 'sys/namespaces' },
  { operation: 'read', path: 'shop/moved/a' },
  { operation: 'read', path: 'shop/cubbyhole/a' },
  { operation: 'read', path: 'shop/auth/token/roles/ci' },
  { operation: 'list', path: 'shop/auth/token/accessors' },
];
