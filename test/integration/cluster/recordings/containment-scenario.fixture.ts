import {
  containmentCodec,
  containmentScanCodec,
  type TokenFact,
  tokenFacts,
} from '@lockstep/auth/token/facts.generated';
import type { FactRecord } from '@lockstep/server/apply/transaction';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { Link } from '@lockstep/contract/provenance.generated';
import { newestFactVersion } from '@lockstep/contract/fact-version';

const containment = {
  ...containmentCodec.initial,
  principals: [':e:stolen'],
  kind: 'entity',
  tenant: 'root',
  operatorLevel: 1,
  blockedMs: 2,
  sparedUntilMs: 1,
};

const facts: readonly TokenFact[] = [
  ...['root/kept', 'root/released', 'root/purged'].flatMap((key): readonly TokenFact[] => [
    { ...containment, type: 'containmentStarted', key, name: 'entity:stolen' },
    { ...containmentScanCodec.initial, type: 'containmentScanned', key, scannedMs: 3, isFinished: true },
  ]),
  {
    type: 'containmentReleased',
    key: 'root/released',
    logTimeMs: 4,
    releasedMs: 4,
    releasedBy: 'root',
  },
  { type: 'containmentArchived', key: 'root/released' },
  { type: 'containmentPurged', key: 'root/purged' },
];

/** Every fact about containments. They are built directly, because a recording has no leader jobs. */
export const containmentScenarioFacts: readonly FactRecord[] = facts.map((fact) => ({
  mount: clusterMounts.token,
  factVersion: newestFactVersion,
  fact: tokenFacts.encode(fact),
}));

/** Links for the facts that other scenarios build directly. */
export const links: readonly Link[] = [{ principal: ':t:recorded', timeMs: 1, isHandedOver: true, series: 'series' }];
