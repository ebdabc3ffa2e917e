import type { Call, Decision, IssuedCredential, LoginGrant } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { isObject } from '@lockstep/contract/fields';
import { parseStoredTokenSettings } from '@lockstep/contract/token-terms';
import { issuerRequestTimeoutMs } from '../signed-token/limits.ts';
import { type KubernetesCluster, resolveKubernetesCluster } from './cluster.ts';
import {
  type KubernetesFact,
  type KubernetesLogin,
  kubernetesLoginCodec,
  type KubernetesRole,
} from './facts.generated.ts';
import { type Labels, parseLabelSelector } from './namespace-selector.ts';
import { authenticateServiceAccount, type ServiceAccount } from './authenticate-account.ts';
import { kubernetesRoles } from './write-role.ts';

/**
 * Logs in with a service account token. Detailed errors are returned only after the token is verified, so
 * unauthenticated clients cannot enumerate roles.
 */
export async function logIn(
  call: Call,
  fields: { readonly role: string; readonly jwt: string },
): Promise<Decision<KubernetesFact>> {
  if (fields.role === '') throw new LockstepError('invalid-input', 'missing role');
  if (fields.jwt === '') throw new LockstepError('invalid-input', 'missing jwt');
  const found = kubernetesRoles.find(call.state, fields.role);
  const cluster = await resolveKubernetesCluster(call);
  // If the role does not exist, skip the audience check by passing ''. A client with a valid token then gets the
  // "invalid role name" error below.
  const audience = found === undefined ? '' : found.role.audience === '' ? undefined : found.role.audience;
  const account = await authenticateServiceAccount(call, cluster, { jwt: fields.jwt, audience });
  if (account === undefined) throw new LockstepError('denied', 'permission denied');
  if (found === undefined) throw new LockstepError('invalid-input', `invalid role name "${fields.role}"`);
  const { role } = found;
  await requireBound(call, { role, account, cluster });
  return {
    expects: [found.unchanged, cluster.unchanged],
    reply: {},
    login: buildGrant(role, {
      roleName: role.name,
      namespace: account.namespace,
      accountName: account.name,
      accountUid: account.uid,
      jwt: call.factVersion >= 4 ? fields.jwt : '',
    }),
  };
}

async function requireBound(
  call: Call,
  {
    role,
    account,
    cluster,
  }: {
    readonly role: KubernetesRole;
    readonly account: ServiceAccount;
    readonly cluster: KubernetesCluster;
  },
): Promise<void> {
  if (role.audience !== '' && !account.audiences.includes(role.audience))
    throw new LockstepError(
      'denied',
      'invalid audience (aud) claim: audience claim does not match any expected audience',
    );
  requireListed(role, account);
  if (isListed(role.namespaces, account.namespace)) return;
  const labels = await fetchNamespaceLabels(call, cluster, account.namespace);
  if (!parseLabelSelector('bound_service_account_namespace_selector', role.namespaceSelector)(labels))
    throw namespaceDeniedError();
}

/** Checks the service account against the role's allowed names and namespaces, without contacting the API server. */
function requireListed(
  role: KubernetesRole,
  { name, namespace }: { readonly name: string; readonly namespace: string },
) {
  if (!isListed(role.accountNames, name)) throw new LockstepError('denied', 'service account name not authorized');
  if (role.namespaceSelector === '' && !isListed(role.namespaces, namespace)) throw namespaceDeniedError();
}

function namespaceDeniedError(): LockstepError {
  return new LockstepError('denied', 'namespace not authorized');
}

function isListed(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => matchesGlob(pattern, name));
}

async function fetchNamespaceLabels(
  call: Call,
  { url, ca, reviewerToken }: KubernetesCluster,
  namespace: string,
): Promise<Labels> {
  if (reviewerToken === undefined)
    throw new LockstepError('failed-precondition', 'token_reviewer_jwt is needed to read the labels of namespaces');
  const response = await call.fetch(`${url}/api/v1/namespaces/${encodeURIComponent(namespace)}`, {
    ca,
    headers: { authorization: `Bearer ${reviewerToken}` },
    timeoutMs: issuerRequestTimeoutMs,
  });
  if (response.status === 403)
    throw new LockstepError('denied', "cannot read the namespace's labels; allow the reviewer to get namespaces");
  const body: unknown = response.ok ? await response.json().catch(() => undefined) : undefined;
  if (!isObject(body) || !isObject(body['metadata']))
    throw new LockstepError(
      'unavailable',
      `the API server did not return the namespace's labels: status ${response.status}`,
    );
  const { labels } = body['metadata'];
  return isObject(labels) ? labels : {};
}

/**
 * Renews a token with the role's current settings, if the login JWT is still valid and the role still allows its
 * service account.
 */
export async function renewLogin(call: Call, held: IssuedCredential): Promise<Decision<KubernetesFact>> {
  const login = kubernetesLoginCodec.decode(held.payload);
  const found = kubernetesRoles.find(call.state, login.roleName);
  if (found === undefined)
    throw new LockstepError('failed-precondition', `role "${login.roleName}" does not exist during renewal`);
  requireListed(found.role, { name: login.accountName, namespace: login.namespace });
  if (login.jwt !== '') await revalidateAccount(call, found.role, login);
  return { expects: [found.unchanged], reply: {}, login: buildGrant(found.role, login) };
}

/** Repeats the login checks with the stored JWT, as OpenBao does. Throws `unavailable` if the API server fails. */
async function revalidateAccount(call: Call, role: KubernetesRole, login: KubernetesLogin): Promise<void> {
  const cluster = await resolveKubernetesCluster(call);
  const audience = role.audience === '' ? undefined : role.audience;
  const account = await authenticateServiceAccount(call, cluster, { jwt: login.jwt, audience });
  if (account?.uid !== login.accountUid)
    throw new LockstepError('denied', 'the service account token is no longer valid, not renewing; log in again');
  await requireBound(call, { role, account, cluster });
}

function buildGrant(role: KubernetesRole, login: KubernetesLogin): LoginGrant {
  const metadata = {
    service_account_name: login.accountName,
    service_account_namespace: login.namespace,
    service_account_secret_name: '',
    service_account_uid: login.accountUid,
  };
  const isByName = role.aliasNameSource === 'serviceaccount_name';
  return {
    alias: { name: isByName ? `${login.namespace}/${login.accountName}` : login.accountUid, metadata },
    groups: [],
    displayName: `${login.namespace}-${login.accountName}`,
    metadata: { ...metadata, role: role.name },
    terms: parseStoredTokenSettings(role.terms),
    payload: kubernetesLoginCodec.encode(login),
    allowsAddedPolicies: true,
  };
}
