import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { Cluster } from './cluster.ts';
import type { KubernetesLogin } from './facts.generated.ts';
import { answerBytesMax, renewalCheckMsMax } from './limits.ts';

/**
 * Checks that a login's service account still exists. A TokenReview cannot do this, because the JWT is not stored and
 * expires before a periodic token does.
 *
 * @throws {LockstepError} `denied` if the account was deleted or recreated, or the mount has no permission to read it;
 * `unavailable` if the API server fails.
 */
export async function requireAccountExists(
  call: Call,
  { url, ca, ownToken }: Cluster,
  login: KubernetesLogin,
): Promise<void> {
  if (ownToken === undefined)
    throw new LockstepError(
      'denied',
      'cannot check the service account, not renewing; set token_reviewer_jwt on the mount',
    );
  const { namespace, accountName, accountUid } = login;
  const path = `namespaces/${encodeURIComponent(namespace)}/serviceaccounts/${encodeURIComponent(accountName)}`;
  const response = await call.fetch(`${url}/api/v1/${path}`, {
    ca,
    headers: { authorization: `Bearer ${ownToken}` },
    timeoutMs: renewalCheckMsMax,
    answerBytesMax,
  });
  const deleted = new LockstepError('denied', `service account ${namespace}/${accountName} was deleted, not renewing`);
  if (response.status === 404) throw deleted;
  if (response.status === 401 || response.status === 403)
    throw new LockstepError(
      'denied',
      `cannot check the service account (status ${response.status}), not renewing; the reviewer needs a valid token that can get serviceaccounts`,
    );
  const account: unknown = response.ok ? await response.json().catch(() => undefined) : undefined;
  if (!isObject(account) || !isObject(account['metadata']))
    throw new LockstepError('unavailable', `the API server returned status ${response.status}`);
  const { uid, deletionTimestamp } = account['metadata'];
  if (uid !== accountUid || typeof deletionTimestamp === 'string') throw deleted;
}
