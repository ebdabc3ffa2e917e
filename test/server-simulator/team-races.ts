// Invariants of the workload `teams`, from docs/reference/teams.md:
// - `team-names`: no name belongs to two environments.
// - `team-hosts`: an environment's host groups run only its services, and it is not deleted while it has services or
//   hosts.
//
// A race is two requests on objects of their own, of which each must be refused once the other has taken effect.
import type { SeededRandom } from '../simulator/random.ts';
import { createPerson } from './approle.ts';
import { type Response, withHeaders } from './client.ts';
import { hasGoneBack } from './model/oracle.ts';
import { sleep } from './platform/virtual-time.ts';
import { allowTeam, removeHosts } from './service-client.ts';
import type { Operations } from './workload.ts';
import { expectSuccess, minuteMs, requireOk, type World } from './world.ts';

type Send = () => Promise<Response>;
/** Prepares a race. All its names start with `team`, which has no hyphen. */
type Race = (team: string, random: SeededRandom) => Promise<readonly [Send, Send]>;

/** The first part of every name that a race creates. */
const prefix = 'race';
/** An unused invitation ends after 15 minutes, and then no longer keeps its environment. */
const raceMsMax = 10 * minuteMs;
const onlyCreate = withHeaders({ 'if-none-match': '*' });
const env = { KEY: 'secret/outside#value' };

/** Needs the mounts `secret/` and `auth/people/`, and those of services. */
export async function createTeamRaces(
  world: World,
): Promise<{ readonly operations: Operations; readonly finish: () => Promise<void> }> {
  const { call, write } = world;
  await write('secret/data/outside', { data: { value: 'a' } });
  await write('sys/policies/acl/outsiders', allowTeam('secret/data/outside'));
  await write('identity/group/name/outsiders', { policies: ['outsiders'] });
  await write('sys/service-owners/outsiders', { runs_on: [{ hosts: [`${prefix}*`] }] });

  const setTeam = (team: string, environments: object): Promise<Response> =>
    call('write', `sys/teams/${team}`, { environments });
  const runOutsider = (team: string, group: string): Promise<Response> =>
    call('write', `sys/services/${team}outsider`, { owner: 'outsiders', runs_on: { hosts: [group] }, env });
  /** Returns a request that adds the environment `qa`, either to a team or with it. */
  const prepareAddition = async (team: string, random: SeededRandom): Promise<Send> => {
    if (random.chance(0.5)) requireOk(await setTeam(team, { dev: {} }), team);
    return () => setTeam(team, { dev: {}, qa: {} });
  };
  /** Creates the environment `qa`. Returns a lead's token, and a request that deletes `qa` alone or with its team. */
  const prepareDeletion = async (team: string, random: SeededRandom): Promise<readonly [string, Send]> => {
    requireOk(await setTeam(team, { dev: {}, qa: {} }), team);
    const { token, entityId } = await createPerson(world, `auth/people/role/${team}`);
    await write(`identity/entity/id/${entityId}`, { name: team });
    await write(`sys/teams/${team}/people/add`, { name: team, lead: true });
    return [token, random.pick([() => setTeam(team, { dev: {} }), () => call('delete', `sys/teams/${team}`)])];
  };

  const names: { readonly [name: string]: Race } = {
    'two-adoptions': async (team) => [
      () => setTeam(`${team}a`, { dev: { services: [`${team}old`] } }),
      () => setTeam(`${team}b`, { dev: { services: [`${team}old`] } }),
    ],
    'adoption-and-addition': async (team, random) => [
      () => setTeam(`${team}a`, { dev: { services: [`${team}-qa-api`] } }),
      await prepareAddition(team, random),
    ],
    'two-creations': async (team) => [
      () => call('write', `sys/teams/${team}`, { environments: { dev: {} } }, onlyCreate),
      () => call('write', `sys/teams/${team}`, { environments: { qa: {} } }, onlyCreate),
    ],
    'group-and-addition': async (team, random) => [
      () => call('write', `identity/group/name/${team}-qa`, { policies: ['outsiders'] }),
      await prepareAddition(team, random),
    ],
  };
  const hosts: { readonly [name: string]: Race } = {
    'foreign-service-and-addition': async (team, random) => {
      if (random.chance(0.5)) requireOk(await runOutsider(team, `${team}elsewhere`), 'a service');
      const group = random.pick([`${team}-qa`, `${team}-qa-web`]);
      return [() => runOutsider(team, group), await prepareAddition(team, random)];
    },
    'service-and-deletion': async (team, random) => {
      const [token, remove] = await prepareDeletion(team, random);
      const definition = { owner: `${team}-qa`, env: { KEY: `secret/${team}/qa/key#value` } };
      const declare = () => call('write', `sys/services/${team}-qa-api`, definition, { token });
      return [declare, remove];
    },
    'invitation-and-deletion': async (team, random) => {
      const [token, remove] = await prepareDeletion(team, random);
      const path = `sys/hosts/groups/${team}-${random.pick(['qa', 'qa-web'])}/invite`;
      return [() => call('write', path, { name: team }, { token }), remove];
    },
  };
  const runOneOf = (invariant: string, races: typeof names) => async (random: SeededRandom, id: number) => {
    const [name, prepare] = random.pick(Object.entries(races));
    await runRace(world, random, `${invariant}/${name}`, () => prepare(`${prefix}${id}x`, random));
  };
  return {
    operations: {
      raceForName: runOneOf('team-names', names),
      raceForHosts: runOneOf('team-hosts', hosts),
      misname: async (random, id) => {
        const team = `${prefix}${id}x`;
        const [name, environment] = random.pick([
          [`${team}-qa`, 'web'],
          [team, 'qa-web'],
          [team, 'QA'],
          [team, 'members'],
          [team, 'leads'],
        ] as const);
        if ((await setTeam(name, { [environment]: {} })).ok) world.fail('team-names/invalid', `${name} ${environment}`);
      },
    },
    finish: () => deleteRaceObjects(world),
  };
}

async function runRace(
  world: World,
  random: SeededRandom,
  violation: string,
  prepare: () => ReturnType<Race>,
): Promise<void> {
  const { wallMs } = world.cluster;
  const sentMs = performance.now();
  const requests = await prepare();
  const spreadMs = random.pick([0, 2, 20, 500]);
  const [first, second] = await Promise.all(requests.map((send) => sleep(random.between(0, spreadMs)).then(send)));
  const isKnown = !hasGoneBack(world, sentMs) && world.cluster.wallMs < wallMs + raceMsMax;
  if (first?.ok === true && second?.ok === true && isKnown) world.fail(violation, `both succeeded, after ${sentMs}`);
  if (first?.ok === false && second !== undefined) requireOk(second, violation);
}

async function deleteRaceObjects(world: World): Promise<void> {
  const { list, remove } = world;
  const listOwn = async (path: string): Promise<readonly string[]> =>
    (await list(path)).filter((name) => name.startsWith(prefix));
  for (const name of await listOwn('sys/services')) await remove(`sys/services/${name}`);
  await removeHosts(world, await listOwn('sys/host-groups'));
  for (const name of await listOwn('sys/teams'))
    await expectSuccess(world, 'deletion-refused/team', () => remove(`sys/teams/${name}`));
}
