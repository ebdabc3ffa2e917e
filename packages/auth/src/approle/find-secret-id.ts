import { readCounter } from '@lockstep/contract/counter';
import type { Call } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { type AppRole, type IssuedSecretId, issuedSecretIdCodec } from './facts.generated.ts';
import { readSalt } from './find-role.ts';
import { computeVaultSecretIdHmac, hashAppRoleCredential, hashImportedSecretId } from './id-hash.ts';
import { accessorIndexKey, secretIdStorageKey, secretIdUseCountStorageKey } from './keys.ts';
import { readSecretId } from './secret-id-record.ts';

type SecretIdName = Pick<IssuedSecretId, 'uid' | 'hash'>;

/** A secret ID as a client presents it. `role` is undefined if the client's role ID is unknown. */
export interface PresentedSecretId {
  readonly role: AppRole | undefined;
  readonly secretId: string;
}

/**
 * Returns the hashes under which a secret ID is stored if it was issued here or imported. Always computes both, so that
 * the response time reveals nothing about the role.
 */
function listPossibleHashes(call: Call, { role, secretId }: PresentedSecretId): readonly SecretIdName[] {
  const salt = readSalt(call.state);
  if (salt === undefined) return [];
  const uid = role?.uid ?? '';
  return [
    hashAppRoleCredential(salt, { scope: uid, id: secretId }),
    hashImportedSecretId(salt, computeVaultSecretIdHmac(role?.importedHmacKey ?? '', secretId)),
  ].map((hash) => ({ uid, hash }));
}

/** Looks up a secret ID. Returns undefined if it is unknown or expired, even if it has not been purged yet. */
export function findSecretId(call: Call, presented: PresentedSecretId): IssuedSecretId | undefined {
  return listPossibleHashes(call, presented)
    .map((name) => findByHash(call, name))
    .find((found) => found !== undefined);
}

/** Like {@link findSecretId}, but the decision depends only on the record that is found. */
export function findSecretIdForLogin(call: Call, presented: PresentedSecretId): IssuedSecretId | undefined {
  const state = ignoreConflicts(call.state, 'a secret ID that is stored later does not invalidate a login');
  const [name] = listPossibleHashes(call, presented).filter((possible) =>
    isSecretIdLive(call, readSecretId(state, secretIdStorageKey(possible))),
  );
  return name === undefined ? undefined : findByHash(call, name);
}

/** Reports whether a secret ID has expired but has not been purged yet. */
export function isSecretIdExpired(call: Call, presented: PresentedSecretId): boolean {
  return listPossibleHashes(call, presented)
    .map((name) => readSecretId(call.state, secretIdStorageKey(name)))
    .some((record) => record !== undefined && !isSecretIdLive(call, record));
}

/**
 * Finds the secret ID that an earlier attempt of this login used up. Attempts are matched by idempotency key. This lets
 * a client retry with a single-use secret ID after a lost response.
 */
export function findSecretIdForRetriedLogin(call: Call, presented: PresentedSecretId): IssuedSecretId | undefined {
  const [spent] = (call.supersedes ?? []).flatMap((result) =>
    typeof result?.['spentSecretId'] === 'string' ? [Buffer.from(result['spentSecretId'], 'base64')] : [],
  );
  const issued = spent && issuedSecretIdCodec.decode(spent);
  if (issued === undefined || !isSecretIdLive(call, issued)) return undefined;
  if (!listPossibleHashes(call, presented).some(({ uid, hash }) => uid === issued.uid && hash === issued.hash))
    return undefined;
  return issued;
}

export function findSecretIdByAccessor(call: Call, { uid }: AppRole, accessor: string): IssuedSecretId | undefined {
  const hash = call.state.get(accessorIndexKey(uid, accessor));
  return hash === undefined ? undefined : findByHash(call, { uid, hash: Buffer.from(hash).toString('utf8') });
}

function findByHash(call: Call, name: SecretIdName): IssuedSecretId | undefined {
  const value = readSecretId(call.state, secretIdStorageKey(name));
  return isSecretIdLive(call, value) ? value : undefined;
}

/** Reports whether the secret ID record exists and has not expired. */
export function isSecretIdLive(call: Call, record: IssuedSecretId | undefined): boolean {
  return record !== undefined && (record.expiresMs === 0 || call.now < record.expiresMs);
}

/** Builds the lookup response for a secret ID. The secret ID itself is not stored, so it is omitted. */
export function formatSecretId(call: Call, issued: IssuedSecretId): JsonObject {
  const uses = call.state.get(secretIdUseCountStorageKey(issued));
  const usedMs = uses === undefined ? issued.createdMs : readCounter(uses.subarray(8));
  return {
    cidr_list: issued.boundCidrs,
    creation_time: formatIsoTime(issued.createdMs),
    expiration_time: issued.expiresMs === 0 ? '0001-01-01T00:00:00Z' : formatIsoTime(issued.expiresMs),
    last_updated_time: formatIsoTime(usedMs),
    metadata: Object.fromEntries(issued.metadata.map(({ key, value }) => [key, value])),
    secret_id_accessor: issued.accessor,
    secret_id_num_uses: issued.numUses === 0 ? 0 : issued.numUses - readCounter(uses),
    secret_id_ttl: issued.ttlSeconds,
    token_bound_cidrs: issued.tokenBoundCidrs,
  };
}

function formatIsoTime(ms: number): string {
  return new Date(ms).toISOString();
}
