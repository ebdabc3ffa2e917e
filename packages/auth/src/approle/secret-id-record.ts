import { readTimedRecord } from '@lockstep/contract/cluster-time';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type IssuedSecretId, issuedSecretIdCodec } from './facts.generated.ts';

const decodeSecretId = memoizeParser((bytes) => issuedSecretIdCodec.decode(bytes));

/** Reads the secret ID at a storage key, even if it has expired. */
export function readSecretId(state: Pick<ReadableState, 'get' | 'rewoundMs'>, key: string): IssuedSecretId | undefined {
  return readTimedRecord(state, key, decodeSecretId, ['createdMs', 'expiresMs']);
}
