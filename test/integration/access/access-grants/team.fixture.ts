import type { ReportedAccessRequest } from '@lockstep/reports/access-requests';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { enrollAppRole, lookUpSelf } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';

export const requestsPath = 'sys/access-requests';

export function allow(...paths: readonly string[]): JsonFields {
  const rule = {
    capabilities: ['create', 'read', 'update', 'delete', 'list', 'sudo', 'subscribe'],
    subscribe_event_types: ['*'],
  };
  return { policy: JSON.stringify({ path: Object.fromEntries(paths.map((path) => [path, rule])) }) };
}

export const decide = (client: TestClient, id: string, action: string): Promise<ReportedAccessRequest> =>
  client.write(`${requestsPath}/${id}/${action}`);

export interface Team {
  /**
   * The name of the granted group, its policy and its secret. `NAME-mia` and `NAME-lee` each name an entity and its
   * group.
   */
  readonly name: string;
  /** The requester, who is also on call. */
  readonly mia: TestClient;
  /** The approver. */
  readonly lee: TestClient;
  readonly writeRule: (changes?: JsonFields) => Promise<unknown>;
  readonly request: (fields?: JsonFields) => Promise<string>;
  /** Requests and approves. */
  readonly grant: (fields?: JsonFields) => Promise<string>;
  readonly canRead: () => Promise<boolean>;
}

/** Needs the mounts of `setUpFleet`. The granted policy allows the team's secret and `paths`. */
export async function createTeam(root: TestClient, ...paths: readonly string[]): Promise<Team> {
  const name = `t${crypto.randomUUID().slice(0, 8)}`;
  const enroll = async (person: string): Promise<TestClient> => {
    const client = await enrollAppRole(root, person, 'default');
    await root.write(`identity/group/name/${person}`, { member_entity_ids: [await lookUpSelf(client, 'entity_id')] });
    return client;
  };
  const mia = await enroll(`${name}-mia`);
  const lee = await enroll(`${name}-lee`);
  await root.write(`secret/data/${name}`, { data: { key: 'value' } });
  await root.write(`sys/policy/${name}`, allow(`secret/data/${name}`, ...paths));
  await root.write(`identity/group/name/${name}`, { policies: [name] });
  const rule = { requesters: `${name}-mia`, emergency: `${name}-mia`, approvers: `${name}-lee`, auth_mount: 'approle' };
  const writeRule: Team['writeRule'] = (changes) => root.write(`sys/access-rules/${name}`, { ...rule, ...changes });
  await writeRule();
  const request: Team['request'] = (fields) =>
    mia.write(requestsPath, { group: name, reason: 'repair', ttl: '5m', ...fields }, 'data.id');
  return {
    name,
    mia,
    lee,
    writeRule,
    request,
    grant: async (fields) => (await decide(lee, await request(fields), 'approve')).id,
    canRead: async () => (await mia.status('GET', `secret/data/${name}`)) === 200,
  };
}
