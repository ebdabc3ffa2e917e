import type { JsonObject } from '@lockstep/contract/json';
import type { RemovedPerson, TeamExposures } from '@lockstep/reports/team-people';
import type { TestClient } from '../../../support/test-client.ts';

export const password = 'correct horse';

/** Writes the invitation of a team, and returns its secret. */
export function invite(lead: TestClient, name: string, fields: object = {}, team = 'shop'): Promise<string> {
  return lead.write(`sys/teams/${team}/people/add`, { name, ...fields }, 'data.secret');
}

/** Returns the HTTP status of an invitation's acceptance. */
export function accept(client: TestClient, name: string, secret: string): Promise<number> {
  return client.status('POST', `sys/users/${name}/accept`, { token: '', body: { secret, password } });
}

/** Invites a person, who accepts and logs in. */
export async function hire(lead: TestClient, name: string, fields: object = {}, team = 'shop'): Promise<TestClient> {
  const anonymous = lead.with({ token: '' });
  await anonymous.write(`sys/users/${name}/accept`, { secret: await invite(lead, name, fields, team), password });
  return await anonymous.obtainToken(`auth/userpass/login/${name}`, { password });
}

/** Returns the text of the response to a write that must fail. */
export async function readRefusal(client: TestClient, path: string, body: JsonObject): Promise<string> {
  const { status, text } = await client.call('POST', path, { body });
  return status < 400 ? 'accepted' : text;
}

/** Removes a person from the team `shop`, and reads her exposures. */
export async function remove(lead: TestClient, name: string): Promise<RemovedPerson & TeamExposures> {
  const removed = await lead.write<RemovedPerson>('sys/teams/shop/people/remove', { name });
  return { ...removed, ...(await lead.read<TeamExposures>(`sys/teams/shop/people/exposures?id=${removed.id}`)) };
}

/** Writes a PKI role whose certificates have leases. */
export async function writeLeasingRole(admin: TestClient, name: string): Promise<void> {
  await admin.write(`pki/roles/${name}`, { allow_any_name: true, key_type: 'ec', ttl: '1h', generate_lease: true });
}
