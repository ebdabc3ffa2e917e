import { generateKeyPairSync, sign } from 'node:crypto';
import type { EnrolledHost } from '@lockstep/reports/service-reports';
import type { JsonFields, TestClient, TestResponse } from '../../../support/test-client.ts';

/** A platform that signs a JWT for each of its machines. */
export class Platform {
  readonly #keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });

  /** Enables a JWT mount that trusts this platform. Its role `POOL` accepts the machines of each of `pools`. */
  async enable(admin: TestClient, mount: string, pools: readonly string[]): Promise<void> {
    const key = this.#keys.publicKey.export({ type: 'spki', format: 'pem' });
    await admin.write(`sys/auth/${mount}`, { type: 'jwt' });
    await admin.write(`auth/${mount}/config`, { jwt_validation_pubkeys: [key], jwt_supported_algs: 'ES256' });
    for (const pool of pools)
      await admin.write(`auth/${mount}/role/${pool}`, {
        role_type: 'jwt',
        user_claim: 'instance',
        bound_audiences: 'lockstep',
        bound_claims: { pool },
      });
  }

  /** Returns a JWT that is valid for a year. */
  sign(instance: string, pool = 'web', claims: JsonFields = {}): string {
    const iat = Math.floor(Date.now() / 1_000);
    const payload = { sub: pool, aud: 'lockstep', iat, exp: iat + 365 * 86_400, instance, pool, ...claims };
    const body = [{ alg: 'ES256' }, payload]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    const signature = sign('sha256', Buffer.from(body), { key: this.#keys.privateKey, dsaEncoding: 'ieee-p1363' });
    return `${body}.${signature.toString('base64url')}`;
  }
}

export function tryEnroll(client: TestClient, group: string, login: JsonFields = {}): Promise<TestResponse> {
  return client.call('POST', `sys/hosts/groups/${group}/enroll`, { token: '', body: { login } });
}

export interface SelfEnrolledHost {
  readonly name: string;
  /** Has the token of the first login. */
  readonly client: TestClient;
  /** Logs in and reports, as a running agent does. */
  readonly report: () => Promise<unknown>;
  readonly canLogIn: () => Promise<boolean>;
}

export async function enroll(client: TestClient, group: string, login: JsonFields = {}): Promise<SelfEnrolledHost> {
  const anonymous = client.with({ token: '' });
  const { name, role_id, secret_id } = await anonymous.write(`sys/hosts/groups/${group}/enroll`, { login });
  const logIn = (): Promise<TestClient> => anonymous.obtainToken('auth/approle/login', { role_id, secret_id });
  return {
    name: String(name),
    client: await logIn(),
    report: async () => (await logIn()).write('sys/hosts/self', { agent_version: '1' }),
    canLogIn: async () =>
      (await anonymous.status('POST', 'auth/approle/login', { body: { role_id, secret_id } })) === 200,
  };
}

export function listHosts(admin: TestClient): Promise<readonly EnrolledHost[]> {
  return admin.read('sys/hosts', 'data.hosts');
}

export async function listHostNames(admin: TestClient): Promise<readonly string[]> {
  return (await listHosts(admin)).map(({ name }) => name);
}
