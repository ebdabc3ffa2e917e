// What an operator does for a host: creates its logins, and replaces them after a theft.
import { CreateAccessKeyCommand, CreateUserCommand, DeleteAccessKeyCommand, IAMClient } from '@aws-sdk/client-iam';
import { STSClient } from '@aws-sdk/client-sts';
import { directCallbackUri, redirectUri } from '@lockstep/auth/jwt/provider.fixture';
import { signAwsLogin } from '@lockstep/client';
import { type AwsCredentials, homeAccount } from '../../../support/aws-accounts.fixture.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { grant, people, type Site, type SiteRequest, writeAll } from './thief-site.fixture.ts';

/** A host also has the OIDC roles `NAME-client`, `NAME-direct` and `NAME-device`, and a user at `auth/mfa`. */
export interface EnrolledHost {
  readonly name: string;
  /** The logins that take one request. */
  readonly logins: {
    readonly [Method in 'approle' | 'userpass' | 'kubernetes' | 'cert' | 'ldap' | 'aws']: SiteRequest;
  };
  readonly accessKeyId: string;
  /** The MFA method that `auth/mfa` and the AppRole `NAME-job` require. No entity has a secret yet. */
  readonly methodId: string;
  /** The entity of that AppRole. */
  readonly jobEntityId: string;
}

export const password = 'password';

/** Creates an entity with an alias for each login. */
export async function enrollHost(site: Site, name: string): Promise<EnrolledHost> {
  const { node, kubernetes } = site;
  const aliases = Object.fromEntries(['approle', 'userpass', 'cert', 'ldap', 'oidc', 'mfa'].map((at) => [at, name]));
  await createEntity(site, name, { ...aliases, kubernetes: `shop/${name}`, aws: `${homeAccount}:user/${name}` });
  const oidc = { user_claim: name, allowed_redirect_uris: [redirectUri, directCallbackUri], ...grant };
  await writeAll(node, 'auth/', {
    [`approle/role/${name}`]: { role_id: name, ...grant },
    [`userpass/users/${name}`]: { password, ...grant },
    [`mfa/users/${name}`]: { password, ...grant },
    ...Object.fromEntries(
      ['client', 'direct', 'device'].map((mode) => [`oidc/role/${name}-${mode}`, { ...oidc, callback_mode: mode }]),
    ),
  });
  const { secret_id } = await node.data('POST', `auth/approle/role/${name}/secret-id`, {});
  const { certificate, private_key } = await node.data('POST', 'pki/issue/web', { common_name: name });
  kubernetes.accounts.create(`shop/${name}`);
  createLdapUser(site, name);
  const credentials = await createAwsUser(site, name);
  const jwt = await kubernetes.accounts.token(`shop/${name}`);
  const logins = {
    approle: { path: 'auth/approle/login', body: { role_id: name, secret_id } },
    userpass: { path: `auth/userpass/login/${name}`, body: { password } },
    kubernetes: { path: 'auth/kubernetes/login', body: { role: 'hosts', jwt } },
    cert: { path: 'auth/cert/login', body: {}, cert: String(certificate), key: String(private_key) },
    ldap: { path: `auth/ldap/login/${name}`, body: { password } },
    aws: { path: 'auth/aws/login', body: await signAws(credentials, 'hosts') },
  };
  return { name, logins, accessKeyId: credentials.accessKeyId, ...(await requireMfa(site, name)) };
}

/** Makes each stolen login fail at its verifier. */
export async function replaceLogins(site: Site, host: EnrolledHost): Promise<void> {
  const { node, kubernetes, ldap } = site;
  const { name, logins, accessKeyId } = host;
  for (const mount of ['userpass', 'mfa'])
    await node.data('POST', `auth/${mount}/users/${name}/password`, { password: 'replaced' });
  kubernetes.accounts.delete(`shop/${name}`);
  await node.data('POST', 'pki/revoke', { certificate: logins.cert.cert });
  await node.data('POST', 'auth/cert/crls/pki', { crl: (await node.call('GET', 'pki/crl/pem')).text });
  ldap.applyLdif(`dn: uid=${name},${people}\nchangetype: modify\nreplace: userPassword\nuserPassword: replaced\n`);
  const iam = new IAMClient(buildAwsSettings(site));
  await iam.send(new DeleteAccessKeyCommand({ UserName: name, AccessKeyId: accessKeyId }));
}

/** @param attributes - More lines of the entry, in LDIF. */
export function createLdapUser({ ldap }: Site, name: string, ...attributes: readonly string[]): void {
  const entry = ['objectClass: inetOrgPerson', `uid: ${name}`, `cn: ${name}`, 'sn: a', `userPassword: ${password}`];
  ldap.applyLdif([`dn: uid=${name},${people}`, 'changetype: add', ...entry, ...attributes, ''].join('\n'));
}

export async function createAwsUser(site: Site, UserName: string): Promise<AwsCredentials> {
  const iam = new IAMClient(buildAwsSettings(site));
  await iam.send(new CreateUserCommand({ UserName }));
  const { AccessKey: key } = await iam.send(new CreateAccessKeyCommand({ UserName }));
  return { accessKeyId: String(key?.AccessKeyId), secretAccessKey: String(key?.SecretAccessKey) };
}

/** Returns the settings of an SDK client for the account's administrator. */
export function buildAwsSettings({ aws }: Site): { endpoint: string; region: string; credentials: AwsCredentials } {
  const { access_key = '', secret_key = '' } = aws.clientConfig;
  const credentials = { accessKeyId: access_key, secretAccessKey: secret_key };
  return { endpoint: aws.endpoint, region: 'us-east-1', credentials };
}

export function signAws(credentials: AwsCredentials, role: string): Promise<JsonFields> {
  return signAwsLogin(new STSClient({ region: 'us-east-1', credentials }), { role });
}

async function requireMfa(site: Site, name: string): Promise<Pick<EnrolledHost, 'methodId' | 'jobEntityId'>> {
  const { node } = site;
  const job = `${name}-job`;
  const jobEntityId = await createEntity(site, job, { approle: job });
  const methodId = String((await node.data('GET', 'identity/mfa/method/totp?list=true'))['keys']);
  await node.data('POST', `auth/approle/role/${job}`, { role_id: job, ...grant });
  await node.data('POST', `identity/mfa/login-enforcement/${name}`, {
    mfa_method_ids: [methodId],
    auth_method_accessors: [(await node.data('GET', 'sys/auth/mfa'))['accessor']],
    identity_entity_ids: [jobEntityId],
  });
  return { methodId, jobEntityId };
}

async function createEntity({ node }: Site, name: string, aliasesByMount: JsonFields): Promise<string> {
  const { id } = await node.data('POST', 'identity/entity', { name });
  for (const [mount, alias] of Object.entries(aliasesByMount)) {
    const { accessor } = await node.data('GET', `sys/auth/${mount}`);
    await node.data('POST', 'identity/entity-alias', { name: alias, canonical_id: id, mount_accessor: accessor });
  }
  return String(id);
}
