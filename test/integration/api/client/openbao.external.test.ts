import { X509Certificate } from 'node:crypto';
import { openHttpClient } from '@lockstep/client';
import { expect, onTestFinished, test } from 'vitest';
import { startReferenceServer } from '../../../support/reference-server.ts';

test('sends concurrent certificate requests singly to OpenBao, which accepts no combined request', async () => {
  const bao = await startReferenceServer();
  onTestFinished(bao.close);
  await bao.call('POST', 'sys/mounts/pki', { type: 'pki' });
  await bao.call('POST', 'pki/root/generate/internal', { common_name: 'Root', key_type: 'ec' });
  // Without `require_cn`, a server that ignored the array would issue a further certificate.
  const role = { allowed_domains: 'ok.test', allow_subdomains: true, require_cn: false, key_type: 'ec', ttl: '1h' };
  await bao.call('POST', 'pki/roles/web', role);
  const client = openHttpClient({ addresses: [bao.address], token: bao.rootToken });
  onTestFinished(client.close);
  const outcomes = await Promise.all(
    ['a.ok.test', 'evil.test', 'b.ok.test'].map((common_name) => client.issueCertificate({ role: 'web', common_name })),
  );
  expect(
    outcomes.map((one) => (one.kind === 'applied' ? new X509Certificate(one.data.certificate).subject : one.message)),
  ).toEqual(['CN=a.ok.test', expect.stringContaining('evil.test not allowed'), 'CN=b.ok.test']);
  // The list includes the root certificate.
  expect(await bao.call('GET', 'pki/certs?list=true')).toMatchObject({ data: { keys: { length: 3 } } });
});
