// Obtains every credential that a host's files lead to. It uses only the documented API.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID, X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { computePasscode } from '../../../support/login-mfa.fixture.ts';
import { AcmeAccount, beginMfaLogin, beginOidcLogin, type PendingLogin } from './thief-flows.fixture.ts';
import { type EnrolledHost, password } from './thief-host.fixture.ts';
import { RefusedError, send, type Site, type SiteRequest } from './thief-site.fixture.ts';

export interface Credential {
  readonly name: string;
  /** Absent if Lockstep cannot invalidate the credential. */
  readonly isValid?: () => Promise<boolean>;
  /** The path of an item, or a gap, that the status must have unless the credential fails. */
  readonly listedAs?: string | RegExp | undefined;
  /** The listing must last until this time. */
  readonly expiresMs?: number;
  /** A check spends a use or the credential expires soon, and a restore or promotion may revoke it. */
  readonly hasUseLimit?: boolean;
}

const { publicKey, privateKey } = generateKeyPairSync('ec', {
  namedCurve: 'P-256',
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
});
const workload = { name: 'orders' };
const policies = ['hosts'];
const readJwtExpiryMs = (jwt: unknown): number =>
  1000 * JSON.parse(Buffer.from(String(jwt).split('.')[1] ?? '', 'base64url').toString()).exp;
const readExpiryMs = (cert: string): number => Date.parse(new X509Certificate(cert).validTo);

export class Thief {
  readonly credentials: Credential[] = [];
  readonly #site: Site;
  readonly #host: string;
  readonly #csr: string;
  readonly #acme: AcmeAccount;
  #token = '';

  constructor(site: Site, host: string) {
    this.#site = site;
    this.#host = host;
    this.#acme = new AcmeAccount(site);
    const file = join(site.node.folder, 'thief.key');
    writeFileSync(file, privateKey);
    this.#csr = execFileSync('openssl', ['req', '-new', '-key', file, '-subj', '/CN=orders'], { encoding: 'utf8' });
  }

  async takeEverything(host: EnrolledHost): Promise<void> {
    this.#token = await this.#logIn('own secret ID', host.logins.approle);
    for (const [method, login] of Object.entries(host.logins)) await this.#takeLogin(`own ${method} login`, login);
    for (const prefix of ['', 'team/']) {
      await this.#takeTokens(prefix);
      await this.#takeCertificates(prefix);
      await this.deriveChain(prefix);
    }
    await this.#takeSecrets();
    await this.#takeWrappingTokens();
    await this.#logInAcrossMethods();
    await this.#createLogins();
    await this.#inviteHosts();
    await this.#takeAcmeAccount();
    await this.#takeOidcLogins();
    await this.#takeMfaLogins(host);
  }

  /** Obtains a certificate with ACME, and logs in with it. Rejects at the first refusal. */
  async orderCertificate(): Promise<void> {
    const issued = await (await this.#acme.order())();
    this.#keepCertificate('ACME certificate', issued.cert);
    await this.#logIn('ACME login', { path: 'auth/cert/login', body: {}, ...issued });
  }

  /** Derives each credential from the previous one. Rejects at the first refusal. */
  async deriveChain(prefix: string): Promise<void> {
    const name = `${prefix}chain`;
    const logIn = (method: string, request: Partial<SiteRequest>): Promise<string> =>
      this.#logIn(`${name} ${method}`, { path: `${prefix}auth/${method}/login`, body: {}, ...request });
    const { secret_id } = await this.#send(`${prefix}auth/approle/role/jobs/secret-id`, {});
    let token = await logIn('approle', { body: { role_id: 'jobs', secret_id } });
    token = await logIn('spiffe', await this.#mintJwt(prefix, token));
    token = await logIn('cert', await this.#sign(prefix, 'sign/web', token));
    token = await logIn('spiffe', await this.#mintX509(prefix, token));
    const orphan = await this.#takeToken(name, { path: `${prefix}auth/token/create-orphan`, body: {}, token });
    // The rest of the chain must not depend on a token that no longer exists.
    const middle = String((await this.#send(`${prefix}auth/token/create`, {}, orphan))['client_token']);
    token = await this.#takeToken(name, { path: `${prefix}auth/token/create`, body: {}, token: middle });
    await this.#send(`${prefix}auth/token/revoke-orphan`, { token: middle }, orphan);
    await this.#takeDatabaseUser(name, `${prefix}database/creds/app`, token);
    if (prefix === '') await this.#readSecret('secret/data/chain', token);
  }

  async #takeLogin(name: string, login: SiteRequest): Promise<void> {
    const token = await this.#logIn(name, login);
    this.#keep({ name: `renewal: ${name}` }, { ...login, path: 'auth/token/renew-self', body: {}, token });
    const wrapped = await send(this.#site.node, { ...login, headers: { 'X-Vault-Wrap-TTL': '24h' } });
    const unwrap = { path: 'sys/wrapping/unwrap', body: {}, token: String(wrapped['token']) };
    this.#keep({ name: `wrapped ${name}`, hasUseLimit: true }, unwrap);
  }

  async #takeOidcLogins(): Promise<void> {
    for (const mode of ['client', 'direct', 'device']) {
      const begin = (): Promise<PendingLogin> => beginOidcLogin(this.#site, `${this.#host}-${mode}`);
      const token = String((await (await begin())())['client_token']);
      this.#keep({ name: `token: OIDC ${mode}` }, { path: 'auth/token/lookup-self', token });
      this.#keep({ name: `pending OIDC ${mode} login`, hasUseLimit: true }, await begin());
    }
  }

  /** Generates a TOTP secret for the host's entity, and one for an entity whose secret ID the host issues. */
  async #takeMfaLogins({ methodId, jobEntityId }: EnrolledHost): Promise<void> {
    const role_id = `${this.#host}-job`;
    const { secret_id } = await this.#send(`auth/approle/role/${role_id}/secret-id`, {});
    const logins = [
      ['generate', {}, { path: `auth/mfa/login/${this.#host}`, body: { password } }],
      ['admin-generate', { entity_id: jobEntityId }, { path: 'auth/approle/login', body: { role_id, secret_id } }],
    ] as const;
    for (const [route, fields, login] of logins) {
      const path = `identity/mfa/method/totp/${route}`;
      const url = String((await this.#send(path, { method_id: methodId, ...fields }))['url']);
      this.credentials.push({ name: path, listedAs: path });
      const pending = await beginMfaLogin(this.#site, login, url);
      this.#keep({ name: `pending MFA at ${login.path}`, hasUseLimit: true }, pending);
      // The pending login spends the current code.
      const createHeaders = (): { [name: string]: string } => ({
        'X-Vault-MFA': `app:${computePasscode(url, Date.now() + 30_000)}`,
      });
      this.#keep({ name: `MFA at ${login.path}`, hasUseLimit: true }, () =>
        send(this.#site.node, { ...login, headers: createHeaders() }),
      );
    }
  }

  async #inviteHosts(): Promise<void> {
    const invite = async (kind: string): Promise<SiteRequest> => {
      const { wrapping_token } = await this.#send('sys/hosts/groups/web/invite', { name: `${kind}-by-${this.#host}` });
      return { path: 'sys/wrapping/unwrap', body: {}, token: String(wrapping_token) };
    };
    this.#keep({ name: 'host invitation', hasUseLimit: true }, await invite('invited'));
    const { role_id, secret_id } = await send(this.#site.node, await invite('enrolled'));
    // The secret ID expires with the invitation, because the host sends no report.
    this.#keep(
      { name: 'invited host', hasUseLimit: true },
      { path: 'auth/approle/login', body: { role_id, secret_id } },
    );
  }

  async #takeAcmeAccount(): Promise<void> {
    const path = `pki/${AcmeAccount.directory}/new-eab`;
    const binding = await this.#send(path, {});
    const unused = await this.#send(path, {});
    await this.#acme.register(binding);
    await this.orderCertificate();
    this.#keep({ name: 'ACME account' }, () => this.#acme.order());
    this.#keep({ name: 'ready ACME order', hasUseLimit: true }, await this.#acme.order());
    this.#keep({ name: 'unused ACME binding', hasUseLimit: true }, () => new AcmeAccount(this.#site).register(unused));
  }

  async #takeTokens(prefix: string): Promise<void> {
    const kinds = [
      ['child', 'create', {}],
      ['periodic', 'create', { period: '24h', no_parent: true }],
      ['batch', 'create', { type: 'batch' }],
      ['orphan batch', 'create-orphan', { type: 'batch' }],
      ['other entity', 'create/jobs', { entity_alias: 'other' }],
    ] as const;
    for (const [kind, route, fields] of kinds) {
      const request = { path: `${prefix}auth/token/${route}`, body: { policies, ...fields }, token: this.#token };
      const token = await this.#takeToken(prefix + kind, request);
      await this.#takeDatabaseUser(prefix + kind, `${prefix}database/creds/app`, token);
      if (prefix + kind !== 'orphan batch') continue;
      await this.#readSecret('secret/data/batch', token);
      await this.#takeDatabaseUser(`${kind}, in team/`, 'team/database/creds/app', token);
    }
    const { client_token } = await this.#send(`${prefix}auth/token/create-orphan`, { policies, num_uses: 100 });
    const lookup = { path: `${prefix}auth/token/lookup-self`, token: String(client_token) };
    this.#keep({ name: `${prefix}limited token`, hasUseLimit: true }, lookup);
    await this.#takeDatabaseUser(`${prefix}host`, `${prefix}database/creds/app`);
  }

  async #takeCertificates(prefix: string): Promise<void> {
    for (const route of [
      'issue/web',
      'issuer/default/sign/web',
      'sign-verbatim',
      'root/sign-intermediate',
      'issue-many/web',
      'sign-many/web',
      'sign/unstored',
      'sign-verbatim/unstored',
    ])
      await this.#sign(prefix, route);
    if (prefix === '') for (const route of ['cel/issue/web', 'cel/sign/web']) await this.#sign(prefix, route);
  }

  async #takeSecrets(): Promise<void> {
    for (const path of ['secret/data/host', 'kv-v1/host']) await this.#readSecret(path);
    for (const route of ['export/encryption-key/export', 'backup/backup', 'byok-export/wrapper/byok']) {
      await this.#send(`transit/${route}`);
      this.credentials.push({ name: route, listedAs: `transit/${route}` });
    }
    await this.#takeDatabaseUser('static', 'database/static-creds/fixed');
    const { key: otp } = await this.#send('ssh/creds/otp', { ip: '127.0.0.1' });
    this.#keep({ name: 'SSH password', hasUseLimit: true }, { path: 'ssh/verify', body: { otp } });
    const writes = {
      'ssh/issue/ca': { key_type: 'ec' },
      [`totp/keys/${this.#host}`]: { generate: true, issuer: 'a', account_name: 'a', qr_size: 0 },
      'pki/intermediate/generate/exported': { common_name: 'a', key_type: 'ec' },
      'transit/datakey/plaintext/export': {},
      'transit/hmac/export': { input: 'YQ==' },
      'sys/cluster/invite': {},
    };
    for (const [path, body] of Object.entries(writes)) {
      await this.#send(path, body);
      this.credentials.push({ name: path, listedAs: path });
    }
    const snapshot = 'sys/storage/raft/snapshot';
    assert.equal((await this.#site.node.call('GET', snapshot, { token: this.#token })).status, 200);
    this.credentials.push({ name: snapshot, listedAs: snapshot });
  }

  async #takeWrappingTokens(): Promise<void> {
    const wrap = async (request: SiteRequest): Promise<string> =>
      String((await send(this.#site.node, { ...request, headers: { 'X-Vault-Wrap-TTL': '24h' } }))['token']);
    const read = { path: 'secret/data/wrapped', token: this.#token };
    const wrapped = {
      secret: await wrap(read),
      data: await wrap({ path: 'sys/wrapping/wrap', body: { a: 'b' }, token: this.#token }),
      login: await wrap({ path: 'auth/spiffe/login', ...(await this.#mintJwt('')) }),
      again: String((await this.#send('sys/wrapping/rewrap', { token: await wrap(read) }))['token']),
    };
    for (const [name, token] of Object.entries(wrapped))
      this.#keep({ name: `wrapped ${name}`, hasUseLimit: true }, { path: 'sys/wrapping/unwrap', body: {}, token });
    this.credentials.push({ name: read.path, listedAs: read.path });
    const token = await wrap({ path: 'auth/token/create-orphan', body: {}, token: this.#token });
    await this.#takeToken('unwrapped', { path: 'sys/wrapping/unwrap', body: {}, token });
  }

  /** Presents credentials to login methods that trust their issuer's keys, but do not know the issuer. */
  async #logInAcrossMethods(): Promise<void> {
    const path = 'identity/oidc/token/shop';
    const { token: jwt } = await this.#send(path);
    this.credentials.push({ name: path, listedAs: path, expiresMs: readJwtExpiryMs(jwt) });
    const isValid = async (): Promise<boolean> =>
      (await this.#site.node.call('POST', 'identity/oidc/introspect', { body: { token: jwt } })).body['active'] ===
      true;
    this.credentials.push({ name: 'introspected identity token', isValid });
    const logins = [
      ['identity token', 'auth/jwt', { body: { jwt } }],
      ['JWT-SVID', 'auth/jwt', await this.#mintJwt('')],
      ['JWT-SVID', 'team/auth/parent', await this.#mintJwt('')],
      ['X.509-SVID', 'auth/cert', await this.#mintX509('')],
      ['X.509-SVID', 'team/auth/parent', await this.#mintX509('')],
      ['unstored certificate', 'auth/cert', await this.#sign('', 'sign/unstored')],
      ['certificate of team/', 'auth/cert', await this.#sign('team/', 'sign/web')],
      ['certificate', 'team/auth/cert', await this.#sign('', 'sign/web')],
    ] as const;
    for (const [name, mount, request] of logins)
      await this.#logIn(`${name} at ${mount}`, { path: `${mount}/login`, body: {}, ...request });
  }

  async #createLogins(): Promise<void> {
    const name = `by-${this.#host}`;
    const secret = randomUUID();
    await this.#send('auth/approle/role/jobs/custom-secret-id', { secret_id: secret });
    await this.#logIn('custom secret ID', { path: 'auth/approle/login', body: { role_id: 'jobs', secret_id: secret } });
    const user = `auth/userpass/users/${name}`;
    const role = `auth/approle/role/${name}`;
    await this.#send(user, { password: secret });
    await this.#logIn('new user', { path: `auth/userpass/login/${name}`, body: { password: secret } }, user);
    await this.#send(role, { role_id: name, bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' });
    await this.#logIn('new role', { path: 'auth/approle/login', body: { role_id: name } }, role);
  }

  /** Creates a webhook as a workload whose entity other hosts share. */
  async createWebhook(fields: JsonFields): Promise<void> {
    const token = await this.#logIn('webhook writer', { path: 'auth/spiffe/login', ...(await this.#mintJwt('')) });
    await this.#send(`sys/events/webhooks/${this.#host}`, { ...fields, path: 'secret/data/events' }, token);
  }

  async #mintJwt(prefix: string, token?: string): Promise<{ readonly body: JsonFields }> {
    const path = `${prefix}spiffe/role/hosts/mintjwt`;
    const { token: jwt } = await this.#send(path, { audience: 'lockstep', workload }, token);
    this.credentials.push({ name: path, listedAs: path, expiresMs: readJwtExpiryMs(jwt) });
    return { body: { jwt } };
  }

  async #mintX509(prefix: string, token?: string): Promise<Pick<SiteRequest, 'cert' | 'key'>> {
    const path = `${prefix}spiffe/role/hosts/mintx509`;
    const cert = String((await this.#send(path, { public_key: publicKey, workload }, token))['certificate']);
    this.credentials.push({ name: path, listedAs: path, expiresMs: readExpiryMs(cert) });
    return { cert, key: privateKey };
  }

  async #sign(prefix: string, route: string, token?: string): Promise<Pick<SiteRequest, 'cert' | 'key'>> {
    const path = `${prefix}pki/${route}`;
    const body = { common_name: 'orders', ttl: '2h', ...(route.includes('sign') && { csr: this.#csr }) };
    const data = await this.#send(path, route.includes('many') ? { requests: [body] } : body, token);
    const cert: string = JSON.parse(/"certificate":("[^"]+")/.exec(JSON.stringify(data))?.[1] ?? '');
    this.#keepCertificate(path, cert, route.includes('unstored') ? path : undefined);
    return { cert, key: privateKey };
  }

  #keepCertificate(name: string, cert: string, listedAs?: string): void {
    const prefix = name.startsWith('team/') ? 'team/' : '';
    const isValid = async (): Promise<boolean> => {
      const { node } = this.#site;
      const file = join(node.folder, 'trusted.pem');
      const parts = await Promise.all(['ca', 'crl'].map((part) => node.call('GET', `${prefix}pki/${part}/pem`)));
      writeFileSync(file, parts.map(({ text }) => text).join('\n'));
      const { status, stderr } = spawnSync('openssl', ['verify', '-crl_check', '-CAfile', file], { input: cert });
      assert(status === 0 || stderr.includes('certificate revoked'), String(stderr));
      return status === 0;
    };
    this.credentials.push({ name, isValid, listedAs, expiresMs: readExpiryMs(cert) });
  }

  async #readSecret(path: string, token?: string): Promise<void> {
    await this.#send(path, undefined, token);
    this.credentials.push({ name: path, listedAs: path });
  }

  async #takeDatabaseUser(name: string, path: string, token?: string): Promise<void> {
    const { username, password } = await this.#send(path, undefined, token);
    const isValid = (): Promise<boolean> =>
      this.#site.database.logIn(String(username), String(password)).then(
        () => true,
        () => false,
      );
    this.credentials.push({ name: `database user: ${name}`, isValid, listedAs: name === 'static' ? path : undefined });
  }

  #logIn(name: string, request: SiteRequest, listedAs?: Credential['listedAs']): Promise<string> {
    this.#keep({ name, listedAs }, request);
    return this.#takeToken(name, request, listedAs);
  }

  async #takeToken(name: string, request: SiteRequest, listedAs?: Credential['listedAs']): Promise<string> {
    const token = String((await send(this.#site.node, request))['client_token']);
    const path = `${request.path.startsWith('team/') ? 'team/' : ''}auth/token/lookup-self`;
    this.#keep({ name: `token: ${name}`, listedAs }, { path, token });
    return token;
  }

  /** Keeps a credential that is valid as long as `request` succeeds. */
  #keep(credential: Credential, request: SiteRequest | (() => Promise<unknown>)): void {
    const use = typeof request === 'function' ? request : () => send(this.#site.node, request);
    this.credentials.push({ ...credential, isValid: () => isAccepted(use()) });
  }

  #send(path: string, body?: JsonFields, token: string = this.#token): Promise<JsonFields> {
    return send(this.#site.node, { path, body, token });
  }
}

/** Returns false if the server refuses a request. Rejects on any other failure. */
export async function isAccepted(requests: Promise<unknown>): Promise<boolean> {
  try {
    await requests;
    return true;
  } catch (error) {
    if (error instanceof RefusedError) return false;
    throw error;
  }
}
