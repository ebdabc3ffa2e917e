import { Secret } from '@lockstep/contract/secret';
import {
  certificateCodec,
  orderCodec,
  orderHistoryCodec,
  type PubliccaFact,
  publiccaFacts,
} from '@lockstep/engine-public-ca/facts.generated';
import { getTxtId } from '@lockstep/engine-public-ca/keys';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';

/** In 2100, so that no timer of the recording calls the CA. */
const laterMs = 4_102_444_800_000;
const names = ['shop.example.com'];
const key = { keyType: 'ec-256', pkcs8: Secret.fromText('recorded') };
const txt = { zone: 'example.com', name: '_acme-challenge.shop.example.com', value: 'recorded' };
const order = { ...orderCodec.initial, names, key, authorizations: [{ url: 'https://127.0.0.1:1/a', stage: 2, txt }] };

const declare = (name: string): PubliccaFact & { readonly type: 'certificateWritten' } => ({
  ...certificateCodec.initial,
  type: 'certificateWritten',
  name,
  names,
  keyType: key.keyType,
  renewMs: laterMs,
  nextStepMs: laterMs,
});

const publish = (version: number): PubliccaFact => ({
  type: 'versionPublished',
  name: 'shop/web',
  version: {
    version,
    publishedMs: 1,
    notBeforeMs: 1,
    notAfterMs: laterMs,
    serial: `0${version}`,
    isCompromised: false,
    isRevocationScheduled: false,
  },
  issued: {
    chain: [Buffer.from('leaf')],
    key,
    names,
    account: 'main',
    accountUrl: '',
    directoryUrl: '',
    renewalId: '',
  },
});

/** Facts that are recorded directly because producing them would require a CA. */
const facts: readonly PubliccaFact[] = [
  { ...declare('shop/gone'), order },
  { type: 'certificateDeleted', name: 'shop/gone' },
  { type: 'txtValueRemoved', id: getTxtId(txt) },
  { type: 'txtValueRemoved', id: getTxtId(txt) },
  { ...declare('shop/web'), order },
  publish(1),
  { type: 'versionsCompromised', name: 'shop/web', revokeMs: laterMs },
  { type: 'revocationsReleased', name: 'shop/web' },
  publish(2),
  { type: 'revocationEnded', name: 'shop/web', index: 0 },
  { ...orderHistoryCodec.initial, type: 'historyWritten', id: 'a', attempts: 1, finalizedMs: [1] },
  { type: 'historyDeleted', name: 'a' },
];

export const publicCaVerificationRequests: readonly RecordedRequest[] = [
  'accounts/main',
  'zones/example.com',
  'roles/shop',
  'keys/shop/web',
].map((path) => ({ operation: 'read', path: `public/${path}` }));

export async function runPublicCaScenario(
  send: (request: RecordedRequest) => Promise<unknown>,
  record: (path: string, facts: readonly Uint8Array[]) => Promise<unknown>,
): Promise<void> {
  const write = (path: string, data: { readonly [name: string]: unknown }): Promise<unknown> =>
    send({ operation: 'write', path, data });
  await write('sys/mounts/public', { type: 'public-ca' });
  for (const name of ['main', 'gone'])
    await write(`public/accounts/${name}`, { directory_url: 'https://127.0.0.1:1/directory', agree_to_terms: true });
  for (const name of ['example.com', 'gone'])
    await write(`public/zones/${name}`, { server: '127.0.0.1:1', tsig_name: 'acme', tsig_secret: 'cmVjb3JkZWQ=' });
  for (const name of ['shop', 'gone']) await write(`public/roles/${name}`, { account: 'main', allowed_domains: names });
  for (const folder of ['accounts', 'zones', 'roles'])
    await send({ operation: 'delete', path: `public/${folder}/gone` });
  await record(
    'public/',
    facts.map((fact) => publiccaFacts.encode(fact)),
  );
}
