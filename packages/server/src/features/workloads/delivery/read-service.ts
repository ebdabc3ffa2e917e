import { LockstepError } from '@lockstep/contract/errors';
import type { ServiceResult } from '@lockstep/reports/host-delivery';
import { rootNamespace } from '@lockstep/contract/ids';
import type { AuditedDelivery } from '@lockstep/contract/implied-login';
import type { RolloutAssignment } from '@lockstep/reports/rollout-reports';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import { mapYielding } from '@lockstep/contract/work-budget';
import { readForwardedMounts } from '@lockstep/engine-system/forwarding/records';
import { getServicePath } from '@lockstep/service/names';
import { isStoredNeed, isVersionedNeed, resolveNeeds } from '@lockstep/service/needs';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { ServiceRecord } from '../../../apply/services/facts.generated.ts';
import { readServiceRecord } from '../../../apply/services/records.ts';
import { ConflictError } from '../../../request/conflicts/conflict-error.ts';
import { createMountFinder } from '../../../request/routing/mount-finder.ts';
import { expectWithinQuotas } from '../../../request/quotas/namespace-quotas.ts';
import { toStoredService } from '../services/read-services.ts';
import {
  auditRequest,
  type DeliveryContext,
  formatError,
  getWriteTimeoutMs,
  toDeliveryError,
  type WriteResult,
} from './host-requests.ts';
import type { MissingEntity } from './caches.ts';
import { implyLogin } from './log-in-service.ts';
import { ServiceReader, type WantedSecret } from './service-reader.ts';

export interface ServiceQuery {
  readonly name: string;
  readonly held: string;
  /** The response of the service's rollout, if the host takes part in it. */
  readonly rollout: WriteResult | undefined;
}

export interface ServiceRead {
  readonly kind: 'read';
  readonly result: ServiceResult;
  readonly audited: Pick<AuditedDelivery, 'spiffe_id' | 'entity_id' | 'display_name' | 'reads'>;
  /** About the size of the result, as JSON. */
  readonly bytes: number;
  readonly needsToken?: boolean;
  /** Call it if the response has the result. */
  readonly recordUses?: () => void;
}

type ReadAttempt =
  | ServiceRead
  | { readonly kind: 'outdated'; readonly bytes: number }
  /** `storeEntity` returns the service's error, or undefined if another attempt should follow. */
  | { readonly kind: 'needs-entity'; readonly storeEntity: () => Promise<ServiceRead | undefined> };

/** Reads the definition and the KV secrets that the host lacks, with the service's own permissions. */
export async function readService(context: DeliveryContext, query: ServiceQuery): Promise<ReadAttempt> {
  const { runtime, scope, host, caches } = context;
  const { name, held, rollout } = query;
  const record = readServiceRecord(runtime.state(scope.mounts.service), name);
  const service = record && toStoredService(record);
  if (!record || !service || !listPlaceGroups(service.definition.runs_on).includes(host.group)) {
    const error = new LockstepError('not-found', "the service does not run on the host's group");
    return { ...refuse(name, error), result: { absent: true } };
  }
  try {
    const implied = implyLogin(context, name);
    const login = implied.value;
    if (login.kind === 'needs-entity')
      return { kind: 'needs-entity', storeEntity: () => storeEntity(context, name, login) };
    const reader = new ServiceReader(context, login, held);
    const definition = reader.readDefinition(service);
    const assignment = getAssignment(rollout);
    const { wanted, databasePaths, hasOtherNeeds } = listSecrets(context, record, rollout);
    const secrets = await mapYielding(wanted, (secret) => reader.readSecret(secret));
    const bytes = reader.bytes + record.deliveryJson.length;
    // The reads can yield, so one of them may have seen a value that was written after the service lost its access.
    if (reader.isOutdated || !caches.logins.isCurrent(implied)) return { kind: 'outdated', bytes };
    const deliveries = [service.delivery, assignment?.delivery ?? service.delivery];
    const needsToken = hasOtherNeeds || deliveries.some(({ spiffe }) => spiffe?.identity?.includes('token') ?? true);
    const { entityId, displayName } = login.token;
    return {
      kind: 'read',
      result: { definition, assignment, rollout_error: rollout?.error, secrets, database_paths: databasePaths },
      needsToken,
      audited: { spiffe_id: login.spiffeId, entity_id: entityId, display_name: displayName, reads: reader.audited },
      bytes,
      recordUses: () => reader.recordUses(),
    };
  } catch (error) {
    return refuse(name, error);
  }
}

export function getAssignment(rollout: WriteResult | undefined): RolloutAssignment | undefined {
  return rollout?.reply?.data as RolloutAssignment | undefined;
}

function refuse(service: string, cause: unknown): ServiceRead {
  const error = toDeliveryError(cause);
  const reads = [{ path: getServicePath(service), error: formatError(error) }];
  return { kind: 'read', result: { error }, audited: { reads }, bytes: 0 };
}

async function storeEntity(
  context: DeliveryContext,
  service: string,
  { facts, expects, restoredIndex }: MissingEntity,
): Promise<ServiceRead | undefined> {
  const { runtime, scope, call } = context;
  await auditRequest(context);
  if (restoredIndex !== runtime.restoredIndex) return undefined;
  const changes = { facts, expects: [...expects, ...expectWithinQuotas(scope)], decidedMs: call.now };
  return await runtime
    .recordFacts(changes, performance.now() + getWriteTimeoutMs(context), { allowedWhenDiskFull: false })
    .then(
      () => undefined,
      // Usually another host has created the entity.
      (error: unknown) => (error instanceof ConflictError ? undefined : refuse(service, error)),
    );
}

/** Selects the needs that the state alone can answer. No delivery therefore waits for a database or a source Vault. */
function listSecrets(
  { runtime, scope, caches: { definitions } }: DeliveryContext,
  record: ServiceRecord,
  rollout: WriteResult | undefined,
): {
  readonly wanted: readonly WantedSecret[];
  readonly databasePaths: readonly string[];
  readonly hasOtherNeeds: boolean;
} {
  const parsed = definitions.get(record) ?? parseDefinition(record.name, JSON.parse(record.definitionJson));
  definitions.set(record, parsed);
  const needs = resolveNeeds(parsed, createMountFinder(runtime, scope));
  const forwarded = scope.id === rootNamespace ? readForwardedMounts(runtime.state(clusterMounts.forwarding)) : [];
  const local = needs.flatMap((need) =>
    need instanceof ServiceError || forwarded.some(({ path }) => need.path.startsWith(path)) ? [] : need,
  );
  const latest = local
    .filter(isStoredNeed)
    .map((need) => ({ path: need.path, api_path: need.apiPath, isVersioned: isVersionedNeed(need) }));
  const pinned = (getAssignment(rollout)?.secrets ?? []).map((one) => ({ ...one, isVersioned: true, assigned: one }));
  return {
    wanted: rollout === undefined ? latest : [...pinned, ...latest.filter(({ isVersioned }) => !isVersioned)],
    databasePaths: local
      .filter(({ kind }) => kind === 'dynamic-credential' || kind === 'static-credential')
      .map(({ path }) => path),
    hasOtherNeeds: latest.length < needs.length,
  };
}
