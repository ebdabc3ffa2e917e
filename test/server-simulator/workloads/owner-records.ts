// Invariants: under any owner record, a service stays within its policies and places, and its members gain no access.
// `access` lists each member who can declare a service for a secret. See `server/request/services/owner-records.ts`.
import type { PathReport } from '@lockstep/reports/access-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { createLogin, type LogIn } from '../approle.ts';
import { startSequence } from '../model/oracle.ts';
import { isDurable } from '../script.ts';
import { allowTeam, enableJobs, toRunsOn } from '../service-client.ts';
import type { Workload } from '../workload.ts';
import type { World } from '../world.ts';

const places = ['acme/pay@main', 'acme/pay@next'];
/** The group may read `own`, and is denied `denied`. Each secret has a policy that allows it. */
const secrets = ['own', 'live', 'denied'];

interface Site {
  readonly world: World;
  readonly signJob: Awaited<ReturnType<typeof enableJobs>>;
  readonly logIn: LogIn;
}

export const workload: Workload = {
  setUp: async (world) => {
    const { write } = world;
    await write('sys/mounts/pay-kv', { type: 'kv' });
    for (const name of secrets) {
      await write(`pay-kv/${name}`, { name });
      await write(`sys/policies/acl/pay-${name}`, allowTeam(`pay-kv/${name}`));
    }
    const { policy } = allowTeam('sys/services/pay-*', 'pay-kv/own');
    await write('sys/policies/acl/pay-team', { policy: `${policy}\npath "pay-kv/denied" { capabilities = ["deny"] }` });
    const site = {
      world,
      signJob: await enableJobs(world, 'pay-jobs'),
      logIn: await createLogin(world, 'pay-member', 'none'),
    };
    return { operations: { declare: (random, id) => declare(site, random, `pay-${id}`) } };
  },
};

async function declare({ world, signJob, logIn }: Site, random: SeededRandom, team: string): Promise<void> {
  const { call, read, write } = world;
  const expect = startSequence(world, 1_800);
  const passed = secrets.filter(() => random.chance(0.6));
  const approved = places.filter(() => random.chance(0.8));
  const secret = random.pick(secrets);
  const place = random.pick(places);
  const { client_token: token, entity_id: member } = await logIn();
  const { sentMs } = await write(`identity/group/name/${team}`, {
    policies: ['pay-team'],
    member_entity_ids: [member],
  });
  await write(`sys/service-owners/${team}`, {
    policies: passed.map((name) => `pay-${name}`),
    runs_on: approved.map((one) => toRunsOn(one, 'pay-jobs')),
  });
  const path = `pay-kv/${secret}`;
  const isAllowed =
    approved.includes(place) && secret !== 'denied' && (passed.length === 0 ? ['own'] : passed).includes(secret);
  if (isAllowed && secret === 'live') {
    const report = await read<PathReport>('sys/access/path', { path, limit: 1_000 });
    const isListed = report.data.indirect.items.some(({ principal }) => principal.name === team);
    if (!isListed && isDurable(world, { ...report, sentMs })) world.fail('who-can/owner-record', team);
  }
  const definition = { owner: team, runs_on: toRunsOn(place, 'pay-jobs'), env: { A: path } };
  await expect('owner-record', isAllowed, call('write', `sys/services/${team}`, definition, { token }));
  if (!isAllowed) return;
  await expect('member-read', secret === 'own', call('read', path, {}, { token }));
  const { auth } = await expect('job-login', true, signJob(place, `service-${team}`)());
  for (const name of secrets)
    await expect('service-read', name === secret, call('read', `pay-kv/${name}`, {}, { token: auth.client_token }));
}
