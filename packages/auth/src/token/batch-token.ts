import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { type IssuedToken, issuedTokenCodec } from './facts.generated.ts';
import { batchTokenLengthMax } from './limits.ts';
import { lookupToken, type Token } from './lookup.ts';
import type { TokenEngineRuntime } from './token-runtime.ts';
import { shiftTokenBack } from './token-record.ts';
import { isBlocked } from './containment/blocks.ts';
import { getTokenLinks } from './links.ts';
import { isCutOff } from './batch-cutoffs.ts';

/**
 * How far in the future a batch token may be dated, which allows for the clocks of different leaders. A later date
 * comes from a wrong time or a rewind that this cluster does not know, because it was rebuilt from an older snapshot.
 */
const batchTokenLeadMsMax = 5 * 60_000;

/** Batch token prefix that Vault clients and secret scanners recognize. */
const batchTokenPrefix = 'hvb.';
/** Prefix of batch token IDs, which have no stored record. */
const batchIdPrefix = 'batch/';

/**
 * Reports whether this is a batch token. Batch tokens are self-contained and not stored, so they cannot be renewed,
 * revoked or use-limited.
 */
export function isBatchToken(token: Pick<IssuedToken, 'id'>): boolean {
  return token.id.startsWith(batchIdPrefix);
}

export function generateBatchTokenId(random: (size: number) => Buffer): string {
  return `${batchIdPrefix}${random(12).toString('hex')}`;
}

export function sealBatchToken(
  runtime: Pick<TokenEngineRuntime, 'sealToken' | 'timeOffsetMs'>,
  issued: IssuedToken,
): Secret {
  const record = shiftTokenBack(toToken(issued), -runtime.timeOffsetMs());
  const text = batchTokenPrefix + Buffer.from(runtime.sealToken(issuedTokenCodec.encode(record))).toString('base64url');
  if (text.length > batchTokenLengthMax)
    throw new LockstepError(
      'invalid-input',
      `the batch token would exceed ${batchTokenLengthMax} characters; reduce its metadata or policies`,
    );
  return Secret.fromText(text);
}

/**
 * Decrypts a batch token. Returns undefined if the token was not issued by this cluster, has expired, is dated in the
 * future, is contained, is cut off by a restore or has an invalid parent.
 */
export function openBatchToken(
  runtime: Pick<TokenEngineRuntime, 'openToken' | 'timeOffsetMs'>,
  state: Parameters<typeof lookupToken>[0],
  { presented, nowMs }: { readonly presented: Secret; readonly nowMs: number },
): Token | undefined {
  const issued = decryptBatchToken(runtime, presented);
  if (issued === undefined) return undefined;
  if (nowMs >= issued.expiresMs || issued.createdMs > nowMs + batchTokenLeadMsMax) return undefined;
  if (isCutOff(state, issued, runtime.timeOffsetMs())) return undefined;
  const isOrphaned = issued.parentId !== '' && !isParentAlive(state, issued, nowMs);
  return isOrphaned || isBlocked(state, () => getTokenLinks(issued)) ? undefined : issued;
}

/** Returns the record of a batch token that this cluster issued, even if the token is no longer valid. */
export function decryptBatchToken(
  runtime: Pick<TokenEngineRuntime, 'openToken' | 'timeOffsetMs'>,
  presented: Secret,
): Token | undefined {
  const text = presented.reveal();
  if (
    text.length > batchTokenLengthMax ||
    text.subarray(0, batchTokenPrefix.length).toString('latin1') !== batchTokenPrefix
  )
    return undefined;
  const opened = runtime.openToken(Buffer.from(text.subarray(batchTokenPrefix.length).toString('latin1'), 'base64url'));
  if (opened === undefined) return undefined;
  return shiftTokenBack(toToken(issuedTokenCodec.decode(opened)), runtime.timeOffsetMs());
}

const toToken = (issued: IssuedToken): Token => ({ ...issued, renewedMs: 0, isReleased: false });

function isParentAlive(state: Parameters<typeof lookupToken>[0], issued: IssuedToken, nowMs: number): boolean {
  const parent = lookupToken(state, issued.parentId, nowMs);
  return parent.kind === 'alive' && parent.token.accessor === issued.parentAccessor;
}
