import { useRetentionMs } from '@lockstep/server/apply/inventory/limits';
import { ContainmentScanner } from '@lockstep/server/features/containment/scanner';
import { expect, onTestFinished, test } from 'vitest';
import { createUseFlush } from '../../support/recorded-node.fixture.ts';
import { openRestoreTestNode } from '../../support/restoring-node.fixture.ts';

test('reports the credentials without an origin if the principal is older than the record of uses', async () => {
  const { node, ask, close } = await openRestoreTestNode();
  onTestFinished(close);
  const { runtime, consensus } = node;
  const write = async (path: string, data = {}) => (await ask({ operation: 'write', path, data })).data;
  const flushMembers = createUseFlush(runtime, consensus);
  await write('identity/entity/name/veteran');
  await flushMembers();
  node.clock.advance(useRetentionMs + 86_400_000);
  for (const path of ['source', 'imported']) await write(`sys/mounts/${path}`, { type: 'pki' });
  await write('source/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '700h' });
  await write('source/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  const issued = await write('source/issue/web', { common_name: 'web' });
  await write('imported/import/certs', { certificates: [{ certificate: issued?.['certificate'] }] });

  const request = { principal: 'entity:veteran' };
  await write('sys/containment/contain', request);
  const readStatus = () => write('sys/containment/status', request);
  expect(await readStatus()).toMatchObject({ is_resolved: false, scan_time: null, evidence: { is_complete: false } });
  await new ContainmentScanner({ runtime, consensus, flushMembers }).run(new AbortController().signal);
  expect(await readStatus()).toMatchObject({
    is_resolved: false,
    evidence: { problems: expect.arrayContaining([expect.stringContaining('no origin were not revoked')]) },
  });
});
