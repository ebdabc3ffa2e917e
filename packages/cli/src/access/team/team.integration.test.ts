import { readFileSync } from 'node:fs';
import { openClusterFileHarness } from '../../config/cluster-file/cluster-file.fixture.ts';
import { changeMembers } from '@lockstep/test/integration/access/teams/teams.fixture';
import { logInNewUser } from '@lockstep/test/support/tenants.fixture';
import { afterAll, expect, test } from 'vitest';

const { node, lockstep, close } = await openClusterFileHarness();
afterAll(close);
const root = node.client;
await root.write('sys/auth/userpass', { type: 'userpass' });
await root.write('sys/policies/acl/admin', {
  policy: 'path "*" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }',
});

async function logIn(name: string, policies: readonly string[] = []) {
  const { session, entityId } = await logInNewUser(root, name, policies);
  const run = async (line: string, file?: object): Promise<string> => {
    const { code, out, err } = await lockstep(line, file, session.token);
    return `${code} ${out}${err}`;
  };
  return { run, entityId, token: session.token };
}

const firstLead = await logIn('ada', ['admin']);
const created = await firstLead.run('team create shop');
const lead = await logIn('ann');
const member = await logIn('mia');
await changeMembers(node, root, 'shop-leads', { added: [lead.entityId] });
await changeMembers(node, root, 'shop-members', { added: [member.entityId] });
const readEnvironments = (team = 'shop') => root.read(`sys/teams/${team}`, 'data.environments');

test('creates a team with the mounts that its services and hosts need', async () => {
  expect(created).toContain('Created dev, staging and production (protected).');
  expect(await member.run('kv put secret/shop/staging/orders KEY=value')).toMatch(/^0/);
  const services = {
    'shop-staging-api': {
      owner: 'shop-staging',
      runs_on: { hosts: 'shop-staging' },
      env_from: ['secret/shop/staging/orders'],
    },
  };
  expect(await member.run('apply --yes', { services })).toMatch(/^0/);
  expect(await member.run('host invite --group shop-staging web-1')).toMatch(/^0/);
  const check = await member.run('service check shop-staging-api');
  expect(check).toContain('secret secret/shop/staging/orders');
  expect(check).not.toMatch(/polic|owner|spiffe/i);
  expect(await member.run('service check --verbose shop-staging-api')).toMatch(/ok +owner.*ok +identity spiffe:/s);
  expect(await firstLead.run('team create shop')).toContain('already exists');
  expect(await firstLead.run('team create web --trust-domain example.org')).toContain('is already lockstep.internal');
  expect(await member.run('team list')).toMatch(/shop +member +dev, staging, production \(protected\)/);
});

test("runs a member's commands in an open environment, and names the way into a protected one", async () => {
  await lead.run('kv put secret/shop/production/orders KEY=value');
  const listCommands = (path: string) => [
    `kv put ${path}/a A=b`,
    `kv patch ${path}/a A=c`,
    `kv get ${path}/a`,
    `kv metadata put --rotation-period=720h ${path}/a`,
    `kv move ${path}/a ${path}/b`,
    `kv destroy --versions=1 ${path}/b`,
    `kv metadata delete ${path}/b`,
    `access ${path}/orders`,
  ];
  for (const line of [
    ...listCommands('secret/shop/staging'),
    'kv list secret/shop/production',
    'host list',
    'service list',
  ])
    expect(await member.run(line), line).toMatch(/^0/);
  for (const line of listCommands('secret/shop/production'))
    expect(await member.run(line), line).toMatch(/^[12] .*lockstep access request/s);
  expect(await member.run('host invite --group shop-production web-2')).toContain('the leads manage');
});

test('tells a member that she sees only some hosts', async () => {
  const note = 'This list has only the hosts that you may manage.';
  await lead.run('host invite --group shop-production hidden-1');
  const { out, err } = await lockstep('host list --format=json', undefined, member.token);
  expect([JSON.parse(out), err]).toMatchObject([[{ name: 'web-1' }], `${note}\n`]);
  expect(await member.run('host list')).toContain(note);
  expect(await member.run('host list --group shop-production')).toContain('No hosts that you may manage');
  expect(await firstLead.run('host list')).not.toContain(note);
  for (const name of ['hidden-1', 'unknown'])
    expect(await member.run(`host remove ${name}`)).toContain(`no host "${name}" that you may manage`);

  const page = readFileSync(new URL('../../../../../docs/cluster/troubleshooting.md', import.meta.url), 'utf8');
  const policy = /```hcl\n(.*?)```/s.exec(page)?.[1]?.replace('sys/hosts', 'other');
  await root.write('sys/policies/acl/doctor', { policy });
  const operator = await logIn('otto', ['doctor']);
  await changeMembers(node, root, 'shop-members', { added: [operator.entityId] });
  expect(await operator.run('doctor')).toContain('only the hosts that you may manage were checked');
  expect(await lead.run('host remove hidden-1')).toMatch(/^0/);
});

test("revokes a lease of an open environment's role", async () => {
  expect(await member.run('lease revoke database/creds/shop-staging/id')).toMatch(/^0/);
  expect(await member.run('lease revoke database/creds/shop-production/id')).toContain('lockstep access request');
});

test('reports an outdated object in doctor, and repairs it', async () => {
  const membersId = String(await root.read('identity/group/name/shop-members', 'data.id'));
  await changeMembers(node, root, 'shop-dev', { removed: [membersId] });
  const finding = 'the team "shop" has outdated objects: identity/group/name/shop-dev';
  expect((await lockstep('doctor')).out).toContain(finding);
  expect(await lead.run('team set shop')).toMatch(/^0/);
  expect((await lockstep('doctor')).out).not.toContain(finding);
});

test('adds, changes and deletes an environment', async () => {
  expect(await lead.run('team set shop qa --open')).toContain('lockstep team set shop qa --add');
  expect(await lead.run('team set shop qa --add --github acme/shop@main --kubernetes qa')).toBe(
    '0 Success! shop-qa is protected.\n',
  );
  expect(await lead.run('team set shop qa --open --remove --kubernetes qa --hosts shop-qa-*')).toMatch(/^0/);
  for (const place of ['--hosts web', '--kubernetes qa --mount eu'])
    expect(await lead.run(`team set shop qa ${place}`)).toContain('needs sudo');
  expect(
    await firstLead.run('team set shop qa --token-max-ttl 1h --policy admin --service a --token-bound-cidr 10.0.0.0/8'),
  ).toMatch(/^0/);
  expect(await readEnvironments()).toHaveProperty('qa', {
    open: true,
    runs_on: [{ hosts: 'shop-qa' }, { github: { repository: 'acme/shop', branch: 'main' } }],
    policies: ['admin'],
    services: ['a'],
    token_bound_cidrs: ['10.0.0.0/8'],
    token_max_ttl: 3_600,
  });
  expect(await firstLead.run('team set shop qa --delete')).toMatch(/^0/);
  expect(await readEnvironments()).not.toHaveProperty('qa');
});

test('lists what members have read, and the hosts, when it protects an environment', async () => {
  await member.run('kv get secret/shop/staging/orders');
  const output = await lead.run('team set shop staging --protect');
  expect(output).toContain('secret/shop/staging/orders\n');
  expect(output).toContain('Review   host web-1, which a member invited');
  await lead.run('team set shop staging --open');
});

test('shows the people, the open requests and the other readers', async () => {
  await member.run('access request --reason=Repair shop-production');
  const output = await lead.run('team show shop');
  for (const row of [
    /production +protected/,
    /mia +member/,
    /mia +shop-production +pending +Repair/,
    /production +ada +admin/,
  ])
    expect(output).toMatch(row);
  expect(await member.run('team show shop')).toMatch(/^0 (?!.*Also readable).*ann +lead/s);
});

test('applies a team in a cluster file, and resets what the file omits', async () => {
  const declare = (environments: object) => ({ objects: { 'sys/teams/mail': { environments } } });
  const steps = [
    { dev: { open: true, token_max_ttl: 60 }, production: { open: true } },
    { dev: { open: true, token_max_ttl: 60 }, production: {} },
    { dev: { open: true }, production: {} },
    { dev: { open: true }, production: {}, qa: {} },
    { production: {} },
  ];
  for (const environments of steps) {
    expect(await firstLead.run('apply --yes', declare(environments))).toMatch(/^0/);
    expect(await readEnvironments('mail')).toEqual(environments);
    expect(await firstLead.run('drift', declare(environments))).toMatch(/^0/);
  }
  expect(await root.read('identity/group/name/mail-leads', 'data.member_entity_ids')).toBeNull();
  expect(await firstLead.run('team delete mail')).toMatch(/^0/);
  expect(await firstLead.run('team delete mail')).toContain('does not exist');
});

test('shows whom the deletion of a team would deny', async () => {
  await member.run('kv put secret/shop/dev/used KEY=value');
  expect(await member.run('kv get secret/shop/dev/used')).toMatch(/^0/);
  expect(await firstLead.run('team delete shop --dry-run')).toMatch(/^2 .*mia/s);
  expect(await readEnvironments()).toHaveProperty('dev');
});

test('exports a team without its derived objects, and prunes neither those nor its people', async () => {
  const { out: exported } = await lockstep('export');
  expect(exported).toContain('sys/teams/shop:');
  expect(exported).not.toMatch(/shop-leads|team\/shop|service-owners|access-rules/);
  expect(await lockstep('drift', exported)).toMatchObject({ code: 0 });

  await root.write('auth/userpass/users/mia', { invited: true });
  await root.write(`identity/entity/id/${member.entityId}`, { name: 'mia' });
  const file = {
    auth: { userpass: { type: 'userpass' } },
    policies: { other: '# none' },
    identity: { 'groups/other': {} },
    objects: { 'sys/service-owners/other': { runs_on: [] } },
  };
  const { out: plan } = await lockstep('plan --prune', file);
  expect(plan).toContain('auth/userpass/users/ann');
  expect(plan).not.toMatch(/users\/mia|(?:name|team|owners|rules)\/shop-/);
  const { err } = await lockstep('plan', { identity: { 'groups/shop-leads': { members: ['mia'] } } });
  expect(err).toContain('is derived from the team "shop"');
});
