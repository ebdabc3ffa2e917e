// Invariants: a machine enrolls only in the group whose role accepts it, under its signed name, and within `max_hosts`.
// A removal by hand keeps it out until it is allowed, even across a restore. A new enrollment ends the earlier one.
// A contained machine can neither log in nor enroll, and the status lists its host's uses, even after the removal.
// A silent host is removed, but not within ten minutes of a gap in time or a restore.
// A machine that disappears or reboots during its trial halts a rollout, unless its agent has stopped before the
// timeout and a host has passed.
import type { JsonObject } from '@lockstep/contract/json';
import type { HostCredentials, HostList } from '@lockstep/reports/service-reports';
import type { RolloutAssignment } from '@lockstep/reports/rollout-reports';
import type { RolloutStatus } from '@lockstep/reports/rollout-status';
import { Suspect } from '../suspect.ts';
import { restoreAfter } from '../faults/rollbacks.ts';
import { createJwtIssuer } from '../jwt.ts';
import { allowTeam, enableServiceMounts, removeHosts } from '../service-client.ts';
import type { Workload } from '../workload.ts';
import { allow, anonymous, dayMs, expectSuccess, minuteMs, requireOk } from '../world.ts';

const hostsMax = 3;
const names = ['vm-a', 'vm-b', 'vm-c', 'vm-d', 'vm-e'];

export const workload: Workload = {
  setUp: async (world) => {
    const { call, read, write, fail, settle } = world;
    const issuer = createJwtIssuer(world);
    const writeRule = (group: string, settings: object) =>
      write(`sys/enrollment-rules/${group}`, { auth_mount: 'machines', role: group, ...settings });
    await enableServiceMounts(world);
    await write('sys/auth/machines', { type: 'jwt' });
    await write('auth/machines/config', issuer.config);
    for (const group of ['scaled', 'scripted'])
      await write(`auth/machines/role/${group}`, { ...issuer.role, bound_claims: { group } });
    await writeRule('scaled', { max_hosts: hostsMax });
    await writeRule('scripted', {});
    await write('sys/policies/acl/scale', allowTeam('scale-kv/*'));
    await write('identity/group/name/scale', { policies: ['scale'] });

    const tryEnroll = (group: string, name: string, signedGroup = group) => {
      const login = { jwt: issuer.sign(name, { group: signedGroup }), role: signedGroup };
      return call<HostCredentials>('write', `sys/hosts/groups/${group}/enroll`, { login }, anonymous);
    };
    /** Returns a function that logs in as the host. */
    const enroll = async (group: string, name: string) => {
      const { role_id, secret_id, ...host } = requireOk(await tryEnroll(group, name), 'an enrollment').data;
      world.secrets.add(secret_id);
      if (host.name !== name || host.group !== group) fail('enrollment/name', `${host.group} ${host.name}`);
      return () => call('write', 'auth/approle/login', { role_id, secret_id }, anonymous);
    };
    const listNames = async (group: string) =>
      (await read<HostList>('sys/hosts', { group })).data.hosts.map(({ name }) => name);

    return {
      operations: {
        enrollMachine: (random) => enroll('scaled', random.pick(names)),
        enrollInOtherGroup: async (random) => {
          if ((await tryEnroll('scripted', random.pick(names), 'scaled')).ok) fail('enrollment/other-group');
        },
        replaceMachine: async (random) => {
          const name = random.pick([...(await listNames('scaled')), 'vm-a']);
          await write('sys/hosts/groups/scaled/remove', { name });
          await write('sys/hosts/groups/scaled/allow', { name });
        },
      },
      betweenRounds: {
        barMachine: async (random, id) => {
          const name = `barred${id}`;
          const remove = async (): Promise<void> => {
            const earlier = await enroll('scripted', name);
            await enroll('scripted', name);
            if ((await earlier()).ok) fail('enrollment/earlier-login', name);
            await write('sys/hosts/groups/scripted/remove', { name });
          };
          await (random.chance(0.5) ? restoreAfter(world, random, remove) : remove());
          if ((await tryEnroll('scripted', name)).ok) return fail('enrollment/barred', name);
          await expectSuccess(world, 'enrollment/allow', () => write('sys/hosts/groups/scripted/allow', { name }));
          await enroll('scripted', name);
        },
        containMachine: async (random, id) => {
          const name = `stolen${id}`;
          const jwt = issuer.sign(name, { group: 'scripted' });
          const logInMachine = () => call('write', 'auth/machines/login', { role: 'scripted', jwt }, anonymous);
          const token = requireOk(await (await enroll('scripted', name))()).auth.client_token;
          const suspect = new Suspect(world);
          const path = `sys/policies/acl/${name}`;
          await write(path, allow(path));
          await write(`identity/entity/name/host-${name}`, { policies: [name] });
          await write(path, allow(path), { token });
          suspect.recordUse(path, [name], 'review');
          requireOk(await logInMachine());
          const principal = random.pick([name, `host:${name}`, `login:machines/${name}`]);
          await expectSuccess(world, 'enrollment/contain', () => suspect.contain('machine', name, { principal }));
          if ((await logInMachine()).ok) fail('enrollment/contained-login', name);
          await expectSuccess(world, 'enrollment/remove', () => write('sys/hosts/groups/scripted/remove', { name }));
          await suspect.checkStatus();
          await write('sys/containment/release', { principal: name });
          if ((await tryEnroll('scripted', name)).ok) fail('enrollment/returned-after-release', name);
          await world.remove(path);
        },
        scaleInDuringTrial: async (random, id) => {
          const path = `sys/services/scale-${id}`;
          const definition = { owner: 'scale', runs_on: { hosts: 'scripted' } };
          await write(path, definition);
          const passedCount = random.below(3);
          const ending = random.pick(['stop', 'late-stop', 'reboot', 'silence'] as const);
          const services = [{ name: `scale-${id}`, version: 1, ready: false, error: 'the agent has stopped' }];
          const hosts = [];
          for (let index = 0; index <= passedCount; index++) {
            const token = requireOk(await (await enroll('scripted', `trial${id}-${index}`))()).auth.client_token;
            await write('sys/hosts/self', { agent_version: '1' }, { token });
            const ask = async (body: JsonObject) =>
              (await write<RolloutAssignment>(`${path}/rollout`, body, { token })).data.id;
            hosts.push({ token, ask, revision: await ask({}) });
          }
          await write(path, { ...definition, replace_credentials: true });
          for (const [index, { token, ask, revision }] of hosts.entries()) {
            const trial = await ask({ revision });
            if (index < passedCount) {
              await ask({ revision: trial, trial, result: 'passed' });
              continue;
            }
            if (ending === 'late-stop') await settle(6 * minuteMs);
            if (ending === 'stop' || ending === 'late-stop')
              await write('sys/hosts/self', { agent_version: '1', services }, { token });
            if (ending === 'reboot') await ask({});
          }
          await settle(6 * minuteMs);
          const { state } = (await read<RolloutStatus>(`${path}/rollout`)).data;
          const isExcused = ending === 'stop' && passedCount > 0;
          if ((state === 'halted') === isExcused)
            fail('enrollment/scale-in', `${state} after ${passedCount} passes and a ${ending}`);
          await world.remove(path);
        },
        silenceMachine: async (random, id) => {
          const name = `silent${id}`;
          await writeRule('scripted', { remove_after: '15m' });
          await enroll('scripted', name);
          const logIn = await enroll('scripted', `running${id}`);
          const passMinutes = async (count: number): Promise<void> => {
            for (let minute = 0; minute < count; minute++) {
              const token = requireOk(await logIn()).auth.client_token;
              await write('sys/hosts/self', { agent_version: '1' }, { token });
              await settle(minuteMs);
            }
          };
          await passMinutes(13);
          await (random.chance(0.5)
            ? settle(random.pick([10 * minuteMs, 2 * dayMs]))
            : restoreAfter(world, random, settle));
          await passMinutes(6);
          if (!(await listNames('scripted')).includes(name)) fail('enrollment/removed-early', name);
          await passMinutes(10);
          const left = await listNames('scripted');
          if (left.includes(name) || !left.includes(`running${id}`)) fail('enrollment/silence', left.join());
          await enroll('scripted', name);
          await writeRule('scripted', {});
        },
      },
      check: async () => {
        if ((await listNames('scaled')).length > hostsMax) fail('enrollment/max-hosts');
      },
      // A bar lasts until it is lifted.
      finish: async () => {
        await removeHosts(world, ['scaled', 'scripted']);
        const barred = await call<{ key_info: Record<string, { group: string }> }>('list', 'sys/hosts/barred');
        for (const [name, { group }] of Object.entries(barred.ok ? barred.data.key_info : {}))
          await write(`sys/hosts/groups/${group}/allow`, { name });
        await settle(minuteMs);
      },
    };
  },
};
