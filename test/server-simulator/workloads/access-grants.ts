// Invariants: temporary access begins only with another person's approval or an emergency. After its end, which no
// rollback undoes, neither the membership nor a credential that derives from it works. The leader deletes those
// credentials.
import type { AccessRequestList, ReportedAccessRequest } from '@lockstep/reports/access-requests';
import { createPerson, issueSecretId, type Session } from '../approle.ts';
import { startSequence } from '../model/oracle.ts';
import type { Workload } from '../workload.ts';
import { allow, anonymous, type Credential, inRoot, minuteMs, pickRecent, requireOk, type World } from '../world.ts';
import { restoreSnapshot, snapshotPath } from '../faults/rollbacks.ts';
import { roleArn, signLogin, stsEndpoint } from '../platform/sts.ts';

const requests = 'sys/access-requests';
const job = 'auth/crew/role/job';
const unlistedPaths = ['standing/sts/a', 'identity/mfa/method/totp/admin-generate'];
const causes = ['end', 'containment', 'rule', 'membership'] as const;
const ttlSeconds = 1_200;

interface AccessGrant {
  readonly id: string;
  /** Names the granted group. Both parties are in `NAME-team`, which may request and approve. */
  readonly name: string;
  readonly requester: Session;
  /** The requester, in an emergency. */
  readonly approver: Session;
  readonly latestExpiryMs: number;
  readonly credentials: Pick<Credential, 'kind' | 'use'>[];
  readonly secretIds: string[];
  end?: string;
}

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write, fail } = world;
    await configure(world);
    const grants: AccessGrant[] = [];
    return {
      operations: {
        grant: async (random, id) => {
          const grant = await obtainGrant(world, `granted-${id}`, random.chance(0.3));
          grants.push(grant);
          await issueCredentials(world, grant, random.pick(['service', 'batch']));
        },
        issue: (random) => issueCredentials(world, pickRecent(random, grants), random.pick(['service', 'batch'])),
        issueUnlisted: (random) => issueUnlisted(world, pickRecent(random, grants)),
        liftDenial: (_random, id) => liftDenial(world, `lifted-${id}`),
        enforceMfa: (_random, id) => enforceMfa(world, `enforced-${id}`),
        end: (random) => endGrant(world, pickRecent(random, grants), random.pick(causes)),
      },
      betweenRounds: {
        expire: () => world.settle(1_000 * ttlSeconds + 2 * minuteMs),
        restore: async () => {
          await restoreSnapshot(world, await world.read(snapshotPath, {}, inRoot));
          for (const grant of grants) grant.end ??= 'restore';
        },
      },
      check: async () => {
        for (const grant of grants.filter((one) => findEnd(world, one) !== undefined)) {
          await checkRefused(world, grant);
          for (const secret_id of grant.secretIds.splice(0)) {
            const isGone = async () => (await call('write', `${job}/secret-id/lookup`, { secret_id })).status !== 200;
            if (!(await world.eventually(isGone))) fail('access-grant/not-revoked', grant.id);
          }
        }
      },
      finish: async () => {
        for (const cause of causes) await endGrant(world, await obtainGrant(world, `granted-${cause}`, false), cause);
        const { data } = requireOk(await call<AccessRequestList>('list', requests, { limit: 1_000 }));
        for (const { id } of data.requests.filter((one) => one.needs_review)) await write(`${requests}/${id}/deny`);
      },
    };
  },
};

async function configure({ write }: World): Promise<void> {
  await write('sys/auth/crew', { type: 'approle' });
  await write(job, { role_id: 'job' });
  await write(
    'sys/policies/acl/granted',
    allow(job, `${job}/secret-id`, 'auth/token/create-orphan', 'cloud/sts/a', ...unlistedPaths),
  );
  await write('sys/policies/acl/no-secret-ids', {
    policy: `${allow('auth/crew/*').policy}\npath "auth/crew/role/+/secret-id" { capabilities = ["deny"] }`,
  });
  await write('sys/mounts/standing', { type: 'aws' });
  await write('sys/mounts/cloud', { type: 'aws', options: { allow_temporary_access: 'true' } });
  await write('cloud/config/root', {
    access_key: 'AKIAEXAMPLE',
    secret_key: 'example',
    sts_endpoint: stsEndpoint,
    iam_endpoint: stsEndpoint,
  });
  await write('cloud/roles/a', { credential_type: 'assumed_role', role_arns: roleArn });
  await write('sys/auth/cloud', { type: 'aws' });
  await write('auth/cloud/config/client', { sts_endpoint: stsEndpoint });
  await write('auth/cloud/role/a', { bound_iam_principal_arn: roleArn, resolve_aws_unique_ids: false });
}

/** Temporary access obtains an unlisted kind of credential only from a mount that an operator has exempted. */
async function issueUnlisted(world: World, { requester }: AccessGrant): Promise<void> {
  // Neither the role nor the MFA method exists, so a request that reaches its handler is invalid.
  for (const path of unlistedPaths) {
    const { code } = await world.call('write', path, {}, requester);
    if (code === 'invalid-input') world.fail('wrongly-allowed/access-grant/unlisted-credential', path);
  }
  const session = await world.write<{ session_token: string }>('cloud/sts/a', { role_session_name: 'own' }, requester);
  if (session.lease_duration > ttlSeconds) world.fail('access-grant/outlasted', 'an AWS session');
  await world.write('auth/cloud/login', signLogin(session.data.session_token), anonymous);
}

/** The access grant has no rule for the request's path, and only overrides the denial of an equivalent one. */
async function liftDenial(world: World, name: string): Promise<void> {
  const { call, write } = world;
  const expect = startSequence(world, ttlSeconds);
  const { id, requester } = await obtainGrant(world, name, false);
  await write(`identity/group/name/${name}-team`, { policies: 'no-secret-ids' });
  const secret_id = crypto.randomUUID();
  await write(`${job}/custom-secret-id`, { secret_id }, requester);
  const logIn = () => call('write', 'auth/crew/login', { role_id: 'job', secret_id }, anonymous);
  await expect('access-grant/lifted-denial', true, logIn());
  await write(`${requests}/${id}/end`, {}, requester);
  await expect('access-grant/lifted-denial', false, logIn());
}

async function enforceMfa(world: World, name: string): Promise<void> {
  const { call, read, write, remove } = world;
  const expect = startSequence(world, ttlSeconds);
  const { requester } = await obtainGrant(world, name, false);
  const { id } = (await read<{ id: string }>(`identity/group/name/${name}`)).data;
  const { method_id } = (await write<{ method_id: string }>('identity/mfa/method/totp', { issuer: name })).data;
  await write(`identity/mfa/login-enforcement/${name}`, { mfa_method_ids: method_id, identity_group_ids: id });
  await expect('access-grant/without-mfa', false, call('read', job, {}, requester));
  for (const path of [`login-enforcement/${name}`, `method/totp/${method_id}`]) await remove(`identity/mfa/${path}`);
}

function writeRule({ write }: World, name: string): Promise<unknown> {
  const team = `${name}-team`;
  return write(`sys/access-rules/${name}`, { requesters: team, approvers: team, emergency: team, auth_mount: 'crew' });
}

async function obtainGrant(world: World, name: string, emergency: boolean): Promise<AccessGrant> {
  const { call, write } = world;
  const expect = startSequence(world, ttlSeconds);
  const addPerson = (role: string) => createPerson(world, `auth/crew/role/${role}`);
  const [requester, colleague] = await Promise.all([addPerson(`${name}-a`), addPerson(`${name}-b`)]);
  await write(`identity/group/name/${name}-team`, { member_entity_ids: [requester.entityId, colleague.entityId] });
  await write(`identity/group/name/${name}`, { policies: 'granted' });
  await writeRule(world, name);
  const fields = { group: name, reason: 'repair', ttl: (emergency ? 1 : 2) * ttlSeconds, emergency };
  const { data } = await write<ReportedAccessRequest>(requests, fields, requester);
  const use = () => call('read', job, {}, requester);
  await expect('access-grant/own-approval', false, call('write', `${requests}/${data.id}/approve`, {}, requester));
  await expect('access-grant/unapproved', emergency, use());
  if (!emergency)
    await expect(
      'access-grant/approval',
      true,
      call('write', `${requests}/${data.id}/approve`, { ttl: ttlSeconds }, colleague),
    );
  await expect('access-grant/active', true, use());
  return {
    id: data.id,
    name,
    requester,
    approver: emergency ? requester : colleague,
    latestExpiryMs: world.cluster.wallMs + 1_000 * ttlSeconds + minuteMs,
    credentials: [{ kind: 'membership', use }],
    secretIds: [],
  };
}

async function issueCredentials(world: World, grant: AccessGrant, type: string): Promise<void> {
  const { requester, credentials } = grant;
  const { data, use: logIn } = await issueSecretId(world, job, requester);
  grant.secretIds.push(data.secret_id);
  credentials.push({ kind: 'secret ID', use: logIn });
  for (const issue of [logIn, () => world.call('write', 'auth/token/create-orphan', { type }, requester)]) {
    const { client_token: token, lease_duration: seconds } = requireOk(await issue()).auth;
    credentials.push({ kind: 'token', use: () => world.lookUp(token) });
    if (seconds > ttlSeconds) world.fail('access-grant/outlasted', `${grant.id}: ${seconds}s`);
  }
}

/** Two of the causes are undone at once, which must not revive the access. */
async function endGrant(world: World, grant: AccessGrant, cause: (typeof causes)[number]): Promise<void> {
  const { id, name, requester, approver } = grant;
  const { write, remove } = world;
  const setMembers = (...ids: readonly string[]) =>
    write(`identity/group/name/${name}-team`, { member_entity_ids: ids });
  const endings = {
    end: () => write(`${requests}/${id}/end`, {}, approver),
    containment: () => write('sys/containment/contain', { principal: approver.entityId }),
    rule: () => remove(`sys/access-rules/${name}`).then(() => writeRule(world, name)),
    membership: () => setMembers().then(() => setMembers(requester.entityId)),
  };
  await endings[cause]();
  grant.end ??= cause;
  await checkRefused(world, grant);
}

function findEnd({ cluster }: World, grant: AccessGrant): string | undefined {
  return grant.end ?? (cluster.wallMs > grant.latestExpiryMs ? 'expiry' : undefined);
}

async function checkRefused(world: World, grant: AccessGrant): Promise<void> {
  const end = findEnd(world, grant);
  for (const { kind, use } of grant.credentials)
    if ((await use()).ok) world.fail(`access-grant/works-after/${end}`, `${kind} of ${grant.id}`);
}
