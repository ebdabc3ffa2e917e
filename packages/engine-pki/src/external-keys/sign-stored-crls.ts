// The timer that signs the CRLs of external keys. The CRLs are replicated, so every node serves them through an outage,
// a restart or an election. A revocation only sets the timer, so it is recorded even if the key cannot sign.
import { hash } from 'node:crypto';
import { readCounter } from '@lockstep/contract/counter';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { toSequence } from '@lockstep/x509/ca-time';
import { type CrlContent, writeCrl } from '@lockstep/x509/crl';
import { decodeCrlConfig } from '../apply.ts';
import { readLastChangeMs } from '../conditional-read.ts';
import type { CrlSigned, PkiFact } from '../facts.generated.ts';
import { getIssuerSigningKey } from '../issuers/load-issuer.ts';
import { crlChangeCounterStorageKey, crlConfigKey } from '../keys.ts';
import * as limits from '../limits.ts';
import { getCrlCache } from '../revocation/crl-cache.ts';
import { buildCrlContent, type CrlParams, getShardUrls } from '../revocation/crl-content.ts';
import { getLatestVersion } from '../revocation/crl-version.ts';
import { getCrlAndOcspSignatureAlgorithm } from '../revocation/revocation-algorithm.ts';
import { getCrlSettings } from '../settings/crl-config.ts';
import { listOutageLimits } from './outage-budget.ts';
import { readCrlSigning, readSignedCrl } from './records.ts';
import { type CrlSchedule, getCrlSchedule, listStoredCrls, type StoredCrlId } from './stored-crls.ts';

/**
 * Maximum entries in a CRL of an external key. The CRL is stored, and about 400 KB fit in a transaction with the
 * others.
 */
export const storedCrlEntriesMax = 10_000;
/** Maximum number and total size of the CRLs after which one run of the signing timer records its results. */
const crlsPerSigningRunMax = 16;
const crlBytesPerSigningRunMax = 256 * 1024;
/**
 * Time after which a run starts no further issuer or shard. The scheduler discards the results of a run after a minute.
 */
const signingRunMsMax = 25_000;
/** Maximum failed signatures in one run of the timer. Each can take the signer's timeout, and the run has a minute. */
const failuresPerSigningRunMax = 3;

/** Signs the CRLs that are missing, outdated or due, and records whether the keys work. */
export async function signStoredCrls(tracked: Call): Promise<Decision<PkiFact>> {
  const call = { ...tracked, state: ignoreConflicts(tracked.state, 'a change since `changeCount` causes another run') };
  const { state, now } = call;
  const changeCount = readCounter(state.get(crlChangeCounterStorageKey));
  const { signed, problems, dueTimesMs } = await signDueCrls(call);
  const [problem = ''] = problems;
  const failingSinceMs = problem === '' ? 0 : Math.min(readCrlSigning(state)?.failingSinceMs || now, now);
  const retryMs = Math.min(Math.max(now - failingSinceMs, limits.rotationIntervalMsMin), limits.rotationIntervalMsMax);
  const times = problem === '' ? dueTimesMs : [...dueTimesMs, now + retryMs];
  const outageLimits = problem === '' ? [] : await listOutageLimits(state, now, failingSinceMs);
  const progress = {
    changeCount,
    problem,
    failingSinceMs,
    isBudgetLow: outageLimits.some(({ lowMs }) => lowMs <= now),
    dueMs: times.length === 0 ? 0 : times.reduce((a, b) => Math.min(a, b)),
  };
  return {
    facts: [
      ...signed.map((crl) => ({ type: 'crlSigned', ...crl }) as const),
      { type: 'crlSigningAdvanced', ...progress },
    ],
    reply: {},
  };
}

interface SigningRun {
  readonly signed: CrlSigned[];
  readonly problems: string[];
  readonly dueTimesMs: number[];
}

/** An issuer whose key fails does not prevent the others. */
async function signDueCrls(call: Call): Promise<SigningRun> {
  const run: SigningRun = { signed: [], problems: [], dueTimesMs: [] };
  const schedule = await getCrlSchedule(call.state);
  const failedIds = new Set<string>();
  let outageCount = 0;
  const endMs = performance.now() + signingRunMsMax;
  for (const id of await listInSigningOrder(call)) {
    if (failedIds.has(id.found.id)) continue;
    if (outageCount === failuresPerSigningRunMax) break;
    if (shouldEndRun(run.signed, id, endMs)) {
      run.dueTimesMs.push(call.now);
      break;
    }
    try {
      const { signedAtMs, refusal } = await updateCrl(call, id, schedule, run.signed);
      run.dueTimesMs.push(signedAtMs + schedule.refreshMs);
      // Verifiers of a sharded CRL do not need the complete one.
      if (refusal !== '' && (typeof id.scope === 'number' || getShardUrls(call.state, id.found, 0).length === 0))
        run.problems.push(`issuer ${id.found.id} cannot sign its CRL: ${refusal}`);
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      failedIds.add(id.found.id);
      if (error.code === 'unavailable') outageCount += 1;
      run.problems.push(`issuer ${id.found.id} cannot sign its CRL: ${error.message}`);
    }
  }
  return run;
}

/**
 * Lists the oldest CRL first, so that CRLs that change all the time cannot fill every run.
 * After a failure, lists the newest issuer first, so that the failing keys of old issuers cannot end every run.
 */
async function listInSigningOrder({ state, now }: Call): Promise<readonly StoredCrlId[]> {
  const ids = await listStoredCrls(state, now);
  if (readCrlSigning(state)?.problem) return ids;
  const getSignedMs = ({ found, scope }: StoredCrlId): number =>
    Math.max(
      readSignedCrl(state, found.id, scope)?.signedAtMs ?? 0,
      scope === 'delta' ? getSignedMs({ found, scope: 'complete' }) : 0,
    );
  return ids.toSorted((a, b) => getSignedMs(a) - getSignedMs(b));
}

/** A run does not end between a complete CRL and its delta CRL, which is then empty. */
function shouldEndRun(signed: readonly CrlSigned[], { found, scope }: StoredCrlId, endMs: number): boolean {
  const last = signed.at(-1);
  if (scope === 'delta' && last?.issuerId === found.id && last.scope === 'complete') return false;
  return (
    signed.length >= crlsPerSigningRunMax ||
    signed.reduce((sum, { der }) => sum + der.length, 0) > crlBytesPerSigningRunMax ||
    (last !== undefined && performance.now() > endMs)
  );
}

/** Returns the stored CRL if it is current. Otherwise signs one, and adds it to `signed`. */
async function updateCrl(call: Call, id: StoredCrlId, schedule: CrlSchedule, signed: CrlSigned[]): Promise<CrlSigned> {
  const { found, scope } = id;
  const complete =
    signed.find((crl) => crl.issuerId === found.id && crl.scope === 'complete') ??
    readSignedCrl(call.state, found.id, 'complete');
  const params = await loadCrlParams(call, id, schedule, complete);
  const contentHash = hashContent(params);
  const stored = readSignedCrl(call.state, found.id, scope);
  if (stored?.contentHash === contentHash && call.now < stored.signedAtMs + schedule.refreshMs) return stored;
  const content = buildContentOrRefusal(call, id, params);
  const algorithm = getCrlAndOcspSignatureAlgorithm(found.issuer);
  const result =
    typeof content === 'string'
      ? { der: new Uint8Array(0), refusal: content, nextUpdateMs: 0 }
      : {
          der: await writeCrl(content, getIssuerSigningKey(call, found.issuer), algorithm),
          refusal: '',
          nextUpdateMs: content.nextUpdateMs,
        };
  const { lastOrdinals } = params.delta ?? params.base;
  const crl = { ...result, issuerId: found.id, scope: String(scope), signedAtMs: call.now, contentHash, lastOrdinals };
  signed.push(crl);
  return crl;
}

/** A delta CRL extends the stored `complete` CRL. */
async function loadCrlParams(
  call: Call,
  { found, scope }: StoredCrlId,
  { lifetimeSeconds }: CrlSchedule,
  complete: CrlSigned | undefined,
): Promise<CrlParams> {
  const shard = typeof scope === 'number' ? scope : undefined;
  const sources = await getCrlCache(call, found).sources.load(call, found, shard);
  const stored = decodeCrlConfig(call.state.get(crlConfigKey));
  const config = { ...stored, expirySeconds: lifetimeSeconds, changedAtMs: readLastChangeMs(call) };
  const latest = getLatestVersion(config, sources, call.now);
  const hasBase = scope === 'delta' && complete !== undefined;
  return {
    sources,
    config,
    base: hasBase
      ? { ...getLatestVersion(config, [], complete.signedAtMs), lastOrdinals: complete.lastOrdinals }
      : latest,
    delta: hasBase ? latest : undefined,
    distributionPoints: shard === undefined ? [] : getShardUrls(call.state, found, shard),
    resetMs: toSequence(call),
    fixedEntriesMax: storedCrlEntriesMax,
  };
}

/** With `auto_rebuild`, a revocation changes only the delta CRL. The others list it after their next refresh. */
function hashContent({ sources, config, base, delta, distributionPoints, resetMs }: CrlParams): string {
  const followsRevocations = delta !== undefined || !getCrlSettings(config).autoRebuild;
  const entries = sources.map((source) => (followsRevocations ? source.getLastOrdinalAt(Infinity) : 0));
  const baseVersion = delta === undefined ? null : base;
  // A single source that has no entry yet equals none. With several, their positions matter to the delta CRL.
  const lastEntries = sources.length > 1 ? entries : entries.filter((ordinal) => ordinal > 0);
  const content = [lastEntries, baseVersion, config.generation, config.expirySeconds, distributionPoints, resetMs];
  return hash('sha256', JSON.stringify(content), 'base64');
}

/** Returns the reason if the CRL is too large. Reads then fail, rather than omit a revoked certificate. */
function buildContentOrRefusal(call: Call, { found }: StoredCrlId, params: CrlParams): CrlContent | string {
  try {
    return buildCrlContent(call, found.issuer, params);
  } catch (error) {
    if (error instanceof LockstepError) return error.message;
    throw error;
  }
}
