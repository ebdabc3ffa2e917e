import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { answerMsMax } from '../signed-token/limits.ts';
import { type ParsedToken, parseToken } from '../signed-token/parse-token.ts';
import { publishedKeys } from '../signed-token/remote-document.ts';
import { isSignedBy, pemKeys } from '../signed-token/verify-signature.ts';
import type { Cluster } from './cluster.ts';
import { configKey } from './keys.ts';
import { answerBytesMax, reviewsAtOnceMax } from './limits.ts';

/** A service account that has proven who it is. */
export interface ServiceAccount {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** What its token is for. */
  readonly audiences: readonly string[];
}

/** `audience` is the one that the token should be for; undefined is the API server's own, and '' any. */
interface Presented {
  readonly jwt: string;
  readonly audience: string | undefined;
}

/** Whose token it is; undefined where it isn't good. Rejects with `unavailable` where nobody can tell. */
export async function proveAccount(
  call: Call,
  cluster: Cluster,
  { jwt, audience }: Presented,
): Promise<ServiceAccount | undefined> {
  const token = parsed(jwt);
  if (token === undefined || !isFromIssuer(cluster, token)) return undefined;
  const { publicKeys, verifiesLocally } = cluster.config;
  if (publicKeys.length > 0 && !(await isSignedBy(pemKeys('pem_keys', publicKeys), token))) return undefined;
  if (!verifiesLocally) return await reviewToken(call, cluster, { token, audience });
  if (publicKeys.length === 0) {
    const source = { url: `${cluster.url}/openid/v1/jwks`, ca: cluster.ca, bearer: cluster.ownToken ?? jwt };
    if (!(await isSignedBy(await publishedKeys(call, { ...source, configKey }, token), token))) return undefined;
  }
  return accountInClaims(token, call.now, audience);
}

function parsed(jwt: string): ParsedToken | undefined {
  try {
    return parseToken(jwt);
  } catch (fault) {
    if (fault instanceof LockstepError) return undefined;
    throw fault;
  }
}

function isFromIssuer({ config }: Cluster, { claims }: ParsedToken): boolean {
  const wanted = config.issuer === '' ? 'kubernetes/serviceaccount' : config.issuer;
  return config.ignoresIssuer || claims['iss'] === wanted;
}

/** Asks the API server, which knows whether account and pod still exist (TokenReview). */
async function reviewToken(
  call: Call,
  cluster: Cluster,
  { token, audience }: { readonly token: ParsedToken; readonly audience: string | undefined },
): Promise<ServiceAccount | undefined> {
  // The token's own audiences besides, so that a good one for something else can be told from a bad one.
  const wanted = audience === undefined ? [] : [audience, ...audiencesOf(token)].filter((one) => one !== '');
  const audiences = wanted.length === 0 ? {} : { audiences: [...new Set(wanted)] };
  const answer = await call
    .keep('reviews', () => new Reviews())
    .run(() =>
      call.fetch(`${cluster.url}/apis/authentication.k8s.io/v1/tokenreviews`, {
        method: 'POST',
        ca: cluster.ca,
        headers: { authorization: `Bearer ${cluster.ownToken ?? token.text}`, 'content-type': 'application/json' },
        body: JSON.stringify({
          apiVersion: 'authentication.k8s.io/v1',
          kind: 'TokenReview',
          spec: { token: token.text, ...audiences },
        }),
        timeoutMs: answerMsMax,
        answerBytesMax,
      }),
    );
  if (answer.status === 401 && cluster.ownToken === undefined) return undefined;
  const review: unknown = answer.ok ? await answer.json().catch(() => undefined) : undefined;
  if (!isObject(review) || !isObject(review['status']))
    throw new LockstepError(
      'unavailable',
      `the API server reviews no tokens for this mount: status ${answer.status}${hintOf(answer.status)}`,
    );
  return accountInReview(review['status'], audience);
}

function hintOf(status: number): string {
  if (status === 401) return '; the reviewer token is not good any more';
  return status === 403 ? '; the reviewer needs the cluster role system:auth-delegator' : '';
}

/** Counts the reviews under way. */
class Reviews {
  #count = 0;

  async run<T>(review: () => Promise<T>): Promise<T> {
    if (this.#count >= reviewsAtOnceMax)
      throw new LockstepError('unavailable', 'too many logins wait for the API server already');
    this.#count += 1;
    try {
      return await review();
    } finally {
      this.#count -= 1;
    }
  }
}

function accountInReview(
  status: { readonly [name: string]: unknown },
  audience: string | undefined,
): ServiceAccount | undefined {
  const { authenticated, user, audiences } = status;
  if (authenticated !== true || !isObject(user)) return undefined;
  // An API server that knows no audiences tells none: then the token is good for itself only.
  const told = Array.isArray(audiences) ? audiences.filter((one) => typeof one === 'string') : [];
  return accountOf(user['username'], user['uid'], audience === undefined ? [] : told);
}

/** What the claims of a verified token say. It must be current, and be for the API server where nothing else is asked for. */
function accountInClaims(token: ParsedToken, nowMs: number, audience: string | undefined): ServiceAccount | undefined {
  const { exp, nbf, iss, sub } = token.claims;
  const bound = token.claims['kubernetes.io'];
  // Tokens without an end are those of old Secrets. Only the API server knows whether such a one was taken back.
  if (typeof exp !== 'number' || nowMs >= exp * 1000) return undefined;
  if (nbf !== undefined && !(typeof nbf === 'number' && nowMs >= nbf * 1000)) return undefined;
  const audiences = audiencesOf(token);
  if (audience === undefined && !(typeof iss === 'string' && audiences.includes(iss))) return undefined;
  const account = isObject(bound) ? bound['serviceaccount'] : undefined;
  return accountOf(sub, isObject(account) ? account['uid'] : undefined, audiences);
}

function accountOf(username: unknown, uid: unknown, audiences: readonly string[]): ServiceAccount | undefined {
  const [, namespace, name] =
    typeof username === 'string' ? (/^system:serviceaccount:([^:]+):([^:]+)$/.exec(username) ?? []) : [];
  if (namespace === undefined || name === undefined || typeof uid !== 'string' || uid === '') return undefined;
  return { namespace, name, uid, audiences };
}

function audiencesOf({ claims }: ParsedToken): readonly string[] {
  const { aud } = claims;
  return Array.isArray(aud) ? aud.filter((one) => typeof one === 'string') : typeof aud === 'string' ? [aud] : [];
}
