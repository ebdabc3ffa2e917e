import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { mapYielding } from '@lockstep/contract/work-budget';
import { listUsernameKeys, usernameHasValidHmacTag } from '@lockstep/username-template/tagged-usernames';
import { withAwsErrors } from './aws-errors.ts';
import { openIam } from './clients.ts';
import { deleteUser } from './delete-user.ts';
import type { AwssecretsFact } from './facts.generated.ts';
import { leasedUserPrefix } from './keys.ts';
import { usernameLengthMax } from './limits.ts';
import { getRootConfig } from './records.ts';

/** Maximum users that one scan deletes. Each takes about ten calls, and the next scan continues. */
const orphansPerScanMax = 100;
/**
 * Page size and maximum pages of the list of users. An account has at most 5,000 users, and IAM may return short pages.
 */
const userList = { pageSize: 200, pagesMax: 100 } as const;

/**
 * Deletes the IAM users that the mount created, but that have no lease.
 *
 * Only a restore or a forced recovery can lose a lease. A cluster that has had neither does not list the users, because
 * an IAM policy that was written for Vault does not allow that.
 */
export function scanForOrphans(call: Call): Decision<AwssecretsFact> {
  const decision = { facts: [{ type: 'orphanScanStarted' }], reply: {} } as const;
  return call.cluster.rollback().index === 0 ? decision : { ...decision, effect: findOrphans };
}

async function findOrphans(call: Call): Promise<Decision<AwssecretsFact>> {
  const tagged = await withAwsErrors('list the IAM users whose leases were lost', () => listTaggedUsers(call));
  const usernames = tagged.filter((name) => !isLeased(call, name)).slice(0, orphansPerScanMax);
  const ignoresConflicts = 'the leases are read again';
  if (usernames.length === 0) return { ignoresConflicts, reply: {} };
  const effect = (during: Call): Promise<Decision<AwssecretsFact>> => deleteOrphans(during, usernames);
  return { facts: [{ type: 'orphansFound', usernames }], ignoresConflicts, reply: {}, effect };
}

async function listTaggedUsers(call: Call): Promise<readonly string[]> {
  const iam = await openIam(call, getRootConfig(call.state));
  const keys = listUsernameKeys(call);
  const isTagged = (name: string): boolean =>
    name.length <= usernameLengthMax && keys.some((key) => usernameHasValidHmacTag(key, name));
  const tagged: string[] = [];
  let Marker: string | undefined;
  for (let page = 0; page < userList.pagesMax; page++) {
    const { Users: users = [], ...response } = await iam.listUsers({ MaxItems: userList.pageSize, Marker });
    tagged.push(...(await mapYielding(users, ({ UserName = '' }) => (isTagged(UserName) ? [UserName] : []))).flat());
    if (response.IsTruncated !== true) return tagged;
    Marker = response.Marker;
  }
  throw new LockstepError('unavailable', `IAM returned more than ${userList.pagesMax} pages of users`);
}

async function deleteOrphans(call: Call, usernames: readonly string[]): Promise<Decision<AwssecretsFact>> {
  let rejection: LockstepError | undefined;
  for (const username of usernames.filter((name) => !isLeased(call, name)))
    await deleteUser(call, username).catch((error: unknown) => {
      // One user that IAM refuses to delete must not keep the others.
      if (!(error instanceof LockstepError) || error.code !== 'failed-precondition') throw error;
      rejection ??= error;
    });
  if (rejection !== undefined) throw rejection;
  return { ignoresConflicts: 'IAM has already changed', reply: {} };
}

function isLeased(call: Call, username: string): boolean {
  return ignoreConflicts(call.state, 'a lease precedes its user').get(leasedUserPrefix + username) !== undefined;
}
