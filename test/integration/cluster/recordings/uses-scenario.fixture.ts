import type { FactRecord } from '@lockstep/server/apply/transaction';
import { toUsesFactRecord } from '@lockstep/server/apply/inventory/engine';
import { storedUseCodec, useCallerCodec, type UsesFact } from '@lockstep/server/apply/inventory/facts.generated';
import { useKey } from '@lockstep/server/apply/inventory/keys';
import { newestFactVersion } from '@lockstep/contract/fact-version';

const caller = { ...useCallerCodec.initial, id: 'web', namespace: 'team', policies: ['reader'], login: 'web' };
const use = { ...storedUseCodec.initial, namespace: 'team', mount: 'kv', path: 'a/1', capability: 'read', lastMs: 1 };
const uses = ['a/1', 'a/2', 'a/3', 'b/1'].map((path) => ({ ...use, path, ttlSeconds: 60 }));
const limits = { poolSizes: [2, 1, 1, 1, 1, 1, 1], shareUnits: 100, hostUnits: 3 };
const host = { ...caller, id: 'host', entityId: 'host', role: 'hosts-web' };
const progress = { node: 1, name: 'a', flushedMs: 2 };
const gaps = [{ tenant: 'team', gap: { fromMs: 1, toMs: 2, reason: 'overload', node: 'a' } }];

const facts: readonly UsesFact[] = [
  { type: 'usesRecorded', callers: [{ caller, tenant: 'team', uses }], limits },
  { type: 'usesRecorded', callers: [{ caller: host, tenant: 'team', uses }], limits },
  { type: 'usesRemoved', keys: [useKey(caller.id, use)] },
  { type: 'coverageReported', progress, members: [progress], gaps, rollbackId: '1/1', rollbackMs: 1, rewoundToMs: 0 },
];

/** Every fact type of the access inventory, except the one that initializes a cluster. */
export const usesScenarioFacts: readonly FactRecord[] = facts.map((fact) => toUsesFactRecord(newestFactVersion, fact));
