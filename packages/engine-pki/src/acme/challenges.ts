// ACME challenges (RFC 8555 §8). Any node accepts a challenge. The leader validates it as scheduled work, so validation
// survives a node failure.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { type Call, type Decision, unchanged } from '@lockstep/contract/engine';
import { acmeConfigOf } from './acme-config.ts';
import type { AcmeAnswer, AcmeAsked, KnownAccount } from './acme-request.ts';
import { accountKey, authorizationKey, authorizationPrefix } from './keys.ts';
import { challengeLookMs, challengePauseMs, challengeTriesMax } from './limits.ts';
import { authorizationOf, authorizationWith, challengeKinds, challengeReply } from './orders.ts';
import { AcmeProblem } from './problem.ts';
import { acmeAccountCodec, type AcmeAuthorization, type PkiFact } from '../facts.generated.ts';
import { lookAtDns, lookAtHttp, lookAtTls, type Proof } from './look-at-proof.ts';

export interface ChallengeInPath {
  readonly auth_id: string;
  readonly challenge_type: string;
}

/** Schedules validation of a challenge. A POST-as-GET request only returns its status. */
export function takeChallenge(asked: AcmeAsked, account: KnownAccount, values: ChallengeInPath): AcmeAnswer {
  const { call, directory, payload } = asked;
  const { auth_id: id, challenge_type: kind } = values;
  const authorization = authorizationOf(asked, account, id);
  if (!challengeKinds(authorization).includes(kind)) throw new AcmeProblem('malformed', 'there is no such challenge');
  // Without Retry-After, clients wait five seconds before polling.
  const headers = { Link: `<${directory.url}/authorization/${id}>;rel="up"`, 'Retry-After': '1' };
  const isNew = payload !== undefined && authorization.status === 'pending' && authorization.challenge === '';
  if (!isNew) return { headers, body: challengeReply(directory, { id, kind }, authorization) };
  const taken = { ...authorization, challenge: kind };
  return {
    headers,
    body: challengeReply(directory, { id, kind }, taken),
    facts: [{ type: 'acmeAuthorizationChanged', id, authorization: taken, nextAttemptMs: call.now }],
    expects: [unchanged(call.state, authorizationKey(id))],
  };
}

/** Makes one validation attempt. It is safe to repeat, because it changes nothing on the client's server. */
export async function lookAtChallenge(call: Call, key: string): Promise<Decision<PkiFact>> {
  const id = key.slice(authorizationPrefix.length);
  const expect = unchanged(call.state, key);
  const before = authorizationWith(call.state, id);
  const stored = before === undefined ? undefined : call.state.get(accountKey(before.accountId));
  if (before?.status !== 'pending' || stored === undefined) return { reply: {} };
  const { thumbprint } = acmeAccountCodec.decode(stored);
  const problem = before.expiresMs <= call.now ? expired : await lookedAt(call, before, thumbprint);
  const tries = before.attempts + 1;
  const isOver = problem === undefined || problem === expired || tries >= challengeTriesMax;
  const after: AcmeAuthorization = {
    ...before,
    attempts: tries,
    status: problem === undefined ? 'valid' : isOver ? 'invalid' : 'pending',
    validatedMs: problem === undefined ? call.now : undefined,
    errorType: problem?.type ?? '',
    errorDetail: problem?.detail ?? '',
  };
  const tryAtMs = isOver ? 0 : call.now + challengePauseMs * 2 ** before.attempts;
  return {
    facts: [{ type: 'acmeAuthorizationChanged', id, authorization: after, nextAttemptMs: tryAtMs }],
    expects: [expect],
    reply: {},
  };
}

const expired = { type: 'malformed', detail: 'the authorization has expired' };

type Problem = Awaited<ReturnType<typeof lookAtDns>>;

async function lookedAt(call: Call, authorization: AcmeAuthorization, thumbprint: string): Promise<Problem> {
  const wanted = `${authorization.token}.${thumbprint}`;
  const signal = AbortSignal.timeout(challengeLookMs);
  const proof: Proof = {
    name: authorization.identifier.replace(/^\w+:/, ''),
    isAddress: authorization.identifier.startsWith('ip:'),
    token: authorization.token,
    wanted,
    digest: createHash('sha256').update(wanted).digest(),
    config: acmeConfigOf(call.state),
    signal,
  };
  // Time out before the scheduled job does. Otherwise the attempt would not be counted and would repeat forever.
  const tooLate = once(signal, 'abort').then(() => ({ type: 'connection', detail: `validation of ${proof.name} timed out` }));
  return await Promise.race([tooLate, lookFor(authorization.challenge, call, proof)]);
}

async function lookFor(challenge: string, call: Call, proof: Proof): Promise<Problem> {
  if (challenge === 'dns-01') return await lookAtDns(proof);
  return challenge === 'http-01' ? await lookAtHttp(call, proof) : await lookAtTls(proof);
}
