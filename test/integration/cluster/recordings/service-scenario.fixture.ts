import { kvFacts } from '@lockstep/engine-kv/facts.generated';
import type { PkiFact } from '@lockstep/engine-pki/facts.generated';
import { historyFacts } from '@lockstep/server/apply/history/facts.generated';
import { type ServiceFact, serviceFacts } from '@lockstep/server/apply/services/facts.generated';
import type { FactRecord } from '@lockstep/server/apply/transaction';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { newestFactVersion } from '@lockstep/contract/fact-version';

const derived = [{ mount: 'recorded', path: 'roles/service-kept', copyJson: '{"ttl":60}' }];
const service = {
  definitionJson: '{"owner":"shop","runs_on":{"hosts":"kept"}}',
  deliveryJson: '{"env":{},"files":{},"spiffe":null}',
  version: 2,
  createdMs: 1,
  updatedMs: 2,
  derived,
  watched: [{ apiPath: 'kv/shop', isListable: true }],
  loginMount: 'recorded',
  requirements: [{ path: 'secret/shop/orders', fields: ['key'], prefixes: ['', 'API'], requiresAll: true }],
  pkiMounts: ['pki/'],
  ownerRecords: ['shop'],
};

const revision = {
  id: 'revision',
  version: 2,
  deliveryJson: service.deliveryJson,
  secrets: [{ path: 'kv/shop', mount: 'recorded', name: 'shop', createdMs: 1, version: 2, writtenMs: 3 }],
  needs: ['need'],
  hasPassed: true,
  isGood: true,
  haltedHost: 'web-1',
  haltReason: 'failed',
};

const facts: readonly ServiceFact[] = [
  ...['kept', 'gone'].flatMap((name): readonly ServiceFact[] => [
    { type: 'serviceWritten', name, ...service },
    { type: 'hostGroupWritten', name, services: [name], derived, hasHosts: true },
    { type: 'revisionsWritten', name, revisions: [revision] },
    {
      type: 'rolloutProgressed',
      name,
      slots: [{ host: 'web-1', takenMs: 4, group: 'web' }],
      groups: [{ name: 'web', hostCount: 3 }],
      passedCount: 2,
      hostCount: 3,
    },
  ]),
  { type: 'serviceDeleted', name: 'gone' },
  { type: 'hostGroupDeleted', name: 'gone' },
];

const ownerFacts: readonly ServiceFact[] = [
  ...['kept', 'gone'].flatMap((name): readonly ServiceFact[] => [
    {
      type: 'ownerWritten',
      name,
      groupId: name,
      placesJson: '[{"hosts":"web"}]',
      policies: [name],
      tokenBoundCidrs: ['127.0.0.0/8'],
      tokenMaxTtlSeconds: 600,
    },
  ]),
  { type: 'ownerDeleted', name: 'gone' },
];

const environment = {
  name: 'staging',
  isOpen: true,
  placesJson: '[{"hosts":"web"}]',
  policies: ['mail'],
  tokenBoundCidrs: ['127.0.0.0/8'],
  tokenMaxTtlSeconds: 600,
};

const teamFacts: readonly ServiceFact[] = [
  ...['kept', 'gone'].map(
    (name): ServiceFact => ({
      type: 'teamWritten',
      name,
      environments: [{ ...environment, adoptedServices: [name] }],
      version: 2,
    }),
  ),
  { type: 'teamDeleted', name: 'gone' },
];

export const serviceCertificateFacts: readonly PkiFact[] = [
  { type: 'certificateRetained', serial: '5e', untilMs: 4_000_000_000_000 },
  { type: 'certificateDeleted', serial: '5e' },
  ...['by/', ''].map(
    (cursor): PkiFact => ({
      type: 'holderRevocationAdvanced',
      id: 'departure',
      entityIds: ['gone'],
      roles: ['shop-dev'],
      cursor,
      startIndex: 1,
    }),
  ),
];

const forcedWrite = {
  path: 'forced',
  data: Buffer.from('{"kye":"a"}'),
  fieldLoss: { removed: ['key'], added: ['kye'], timeMs: 3 },
};

/** Writes that removed a required field, by the path of their mount. */
export const fieldLossFacts: { readonly [path: string]: Uint8Array } = {
  'secret/': kvFacts.encode({ type: 'secretWritten', ...forcedWrite, author: undefined, references: undefined }),
  'plain/': kvFacts.encode({ type: 'unversionedSecretWritten', ...forcedWrite }),
};

/** Every fact about services. They are built directly, because a recording has no leader jobs. */
export const serviceScenarioFacts: readonly FactRecord[] = [...facts, ...ownerFacts, ...teamFacts].map((fact) => ({
  mount: rootNamespaceMounts.service,
  factVersion: newestFactVersion,
  fact: serviceFacts.encode(fact),
}));

export const historyScenarioFact: FactRecord = {
  mount: rootNamespaceMounts.history,
  factVersion: newestFactVersion,
  fact: historyFacts.encode({ type: 'historyExpired', untilMs: 4_000_000_000_000 }),
};
